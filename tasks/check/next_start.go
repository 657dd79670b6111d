package check

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/configure"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// readStart reads what the next start of the unit depends on: its files for TLS, its mounts, and, if it runs,
// what has changed since its last start.
func (h *HostFacts) readStart(ctx context.Context, r conn.Reader, start etcdunit.Start, u conn.Unit) {
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { h.details().certificates.files = etcd.ReadCertificateFiles(ctx, r, start) })
	p := h.newProbe(r)
	reading.Go(func() { h.details().logDir, h.details().unmounted = p.LogDir(), p.FindMissingMount(ctx) })
	if u.ActiveState != "active" {
		return
	}
	// r remembers these answers, and whoever needs them gets their errors.
	reading.Go(func() { _, _ = start.FindObstacles(ctx, r) })
	reading.Go(func() { _, _, _ = start.Version(ctx, r, nil) })
	if next, err := configure.ReadNextStart(ctx, r, start, u.MainPID); err == nil { // else the other observations still count
		h.Next = &next
	}
}

// judgeNextStart is for members that serve, and would start otherwise than they run.
func (j *judge) judgeNextStart() {
	for _, h := range j.Hosts {
		m := j.Cluster.OnHost(h.Host)
		if h.Next == nil || m == nil || m.Health != world.Healthy {
			continue
		}
		if len(h.pod().Rivals) > 0 { // that has a finding, and hides which manifest counts
			continue
		}
		if len(h.Next.Problems) > 0 {
			need := NeedSettings
			if h.Next.ProgramFails {
				need = NeedProgram
			}
			j.add(Warning, "next-start-fails", h.Host, fmt.Sprintf("After a restart, etcd on %s would not come back: %s.", h.Host, strings.Join(h.Next.Problems, "; ")),
				"Correct that before the host reboots.").require(need, h.Host)
			continue
		}
		restart := j.upkeep("restart-member", "member="+h.Host)
		if next := h.Next.Version; next != "" && m.Version != "" && next != m.Version {
			cause := fmt.Sprintf("%s runs etcd %s, but would start %s", h.Host, m.Version, next)
			back := j.upkeep("upgrade-member", "member="+h.Host, "to="+m.Version)
			switch {
			case !j.Cluster.MayInstall(next).OK():
				j.add(Warning, "next-start-fails", h.Host, cause+", which is incompatible with this cluster.", "Reinstall the running version before the host reboots.", back.Command).offer(back).require(NeedProgram, h.Host)
			case world.Release(next) != world.Release(m.Version):
				j.add(Warning, "next-start-differs", h.Host, cause+". A reboot would change its etcd version without any check.",
					"Reinstall the running version, or change all members with the playbook upgrade.", back.Command).offer(back).require(NeedProgram, h.Host)
			default:
				j.add(Note, "next-start-differs", h.Host, cause+".", "If the change is intended, restart the member.").offer(restart)
			}
		} else if len(h.Next.Settings) > 0 {
			j.add(Note, "next-start-differs", h.Host, fmt.Sprintf("A restart would change the settings of etcd on %s: %s.", h.Host, h.describeChanges(h.Next.Settings)),
				"If the change is intended, restart the member.").offer(restart)
		}
	}
}
