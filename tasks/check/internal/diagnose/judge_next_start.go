package diagnose

import (
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// judgeNextStart is for members that serve, and would start otherwise than they run.
func (j *judge) judgeNextStart() {
	for _, h := range j.Hosts {
		m := j.ServingOn(h.Name)
		switch {
		case h.Next == nil || m == nil:
		case len(h.Pod.Rivals) > 0: // that has a finding, and hides which manifest counts
		case failsNextStart(h) && h.Next.ProgramFails:
			j.addOn(Warning, "next-start-fails", h, NextStartFails{}).require(NeedProgram, h.Name)
		case failsNextStart(h):
			j.addOn(Warning, "next-start-fails", h, NextStartFails{}).require(NeedSettings, h.Name)
		case h.Next.Version != "" && m.Version != "" && h.Next.Version != m.Version:
			j.judgeNextVersion(h, m.Version)
		case len(h.Next.Settings) > 0:
			j.addOn(Note, "next-start-differs", h, NextSettingsDiffer{}).offer(j.upkeep("restart-member", "member="+h.Name))
		}
	}
}

func failsNextStart(h *facts.Host) bool { return h.Next != nil && len(h.Next.Problems) > 0 }

func (j *judge) judgeNextVersion(h *facts.Host, running string) {
	p := NextVersionDiffers{
		Running:      running,
		Incompatible: !j.Cluster.MayInstall(h.Next.Version).OK(),
		OtherMinor:   world.Release(h.Next.Version) != world.Release(running),
	}
	reinstall := j.upkeep("upgrade-member", "member="+h.Name, "to="+running)
	switch {
	case p.Incompatible:
		j.addOn(Warning, "next-start-fails", h, p).require(NeedProgram, h.Name).offerAndShow(reinstall)
	case p.OtherMinor:
		j.addOn(Warning, "next-start-differs", h, p).require(NeedProgram, h.Name).offerAndShow(reinstall)
	default:
		j.addOn(Note, "next-start-differs", h, p).offer(j.upkeep("restart-member", "member="+h.Name))
	}
}

// judgeIneffective comes after the faults, since a setting without effect may be their cause.
func (j *judge) judgeIneffective() {
	hosts := j.hostsThat(func(h *facts.Host) bool { return len(h.Ineffective) > 0 })
	if len(hosts) == 0 {
		return
	}
	level := Note
	if j.isBroken() {
		level = Warning
	}
	j.addShared(level, "setting-ignored", hosts, SettingsIneffective{})
}
