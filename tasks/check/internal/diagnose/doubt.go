package diagnose

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// addDoubts marks the machines whose member or data must not be given up before a person has looked.
func (j *judge) addDoubts(s recovery.State) {
	wentBack := slices.ContainsFunc(s.Machines, s.IsAhead)
	j.doubts = map[string]*Obstacle{}
	for _, h := range j.Hosts {
		j.doubts[h.Name] = cmp.Or(j.findDoubt(h, wentBack || j.hasSuspiciousLoss(h)), j.findOldBinary(s, h))
	}
	for _, m := range s.Machines {
		m.NeedsInspection = j.doubts[m.Member.Host] != nil || j.Host(m.Member.Host).LeftData
		if host := j.findSuccessor(m.Member); host != "" {
			next := findMachine(s, world.Member{Host: host})
			m.NeedsInspection = j.doubts[host] != nil || next.Host != recovery.Usable || next.Data == recovery.NotRead
		}
	}
}

// lacksWAL reports whether the host has no WAL of a member, or the empty one of a first start.
func lacksWAL(h *facts.Host) bool {
	return h.NoData || (h.Data != nil && (h.Data.Member == "" || h.Data.Index == 0))
}

// hasSuspiciousLoss reports whether the host has lost its data together with others, or also looks for it elsewhere
// than the rest. That hardly happens by chance.
func (j *judge) hasSuspiciousLoss(h *facts.Host) bool {
	good, _ := j.listGoodSetups(h)
	isWidespread := lists.Count(j.Hosts, lacksWAL) >= min(2, len(j.Hosts))
	if h.Unconfigured || j.isReinstalled(h) { // a new system does not know the old data disk
		return true
	}
	return lacksWAL(h) && (isWidespread || h.Setup.HasOtherPlace(good))
}

// findDoubt says why the true data may be elsewhere on a host, or why no new member would run there; nil if nothing
// suggests that. Unless the loss is suspicious, another WAL or disk is mostly somebody's copy.
func (j *judge) findDoubt(h *facts.Host, isSuspicious bool) *Obstacle {
	otherWALs := lists.Filter(h.OtherWALs, func(dir string) bool {
		isDefault := dir == rawformat.DefaultDirs(h.DataDir).WAL
		return isSuspicious || isDefault || j.anyHost(func(other *facts.Host) bool { return other.WALDir == dir })
	})
	cut := j.findCutHosts(h)
	hasLeader := func(host string) bool { return j.HasQuorum() && j.memberOn(host).ID == j.Cluster.Leader }
	untested := j.listUntested(h)
	switch {
	case h.Unmounted.Dir != "":
		return newObstacle(h, DiskUnmounted, NeedDisk)
	case h.Displaced:
		return newObstacle(h, DataDisplaced, NeedDisk)
	case h.IsMoved:
		return newObstacle(h, DataMoved, NeedSettings)
	case len(otherWALs) > 0:
		return newObstacle(h, WALElsewhere, NeedSettings, otherWALs...)
	case len(h.StrayWALFiles) > 0:
		return newObstacle(h, StrayWALFiles, NeedDisk)
	case isSuspicious && len(h.IdleDisks) > 0:
		return newObstacle(h, IdleDisks, NeedDisk)
	case h.Confined != "":
		return newObstacle(h, UnitConfined, NeedSettings)
	case h.MayDial && slices.ContainsFunc(cut, hasLeader):
		return newObstacle(h, LeaderUnreached, NeedNetwork, cut...)
	case h.BrokenCommand != "":
		return newObstacle(h, CommandBroken, NeedProgram)
	case h.IsCutShort():
		return newObstacle(h, ProbesCutShort, NeedHost)
	case len(untested) > 0:
		return newObstacle(h, UnitUntested, NeedSettings, untested...)
	}
	return nil
}

// listUntested returns what has changed on a host since etcd served there, and is on no host that serves. An etcd that
// runs, or has exited by itself, has tested the unit. Its own flags are checked elsewhere, so they count only if it
// has refused one.
func (j *judge) listUntested(h *facts.Host) []string {
	isRefused := suspectNeed(h) == NeedSettings || j.blameSettings(h).mention >= byValue
	hasRun := h.Process != nil || h.ExitCode == 1 || h.ExitCode == 2
	if hasRun && !isRefused {
		return nil
	}
	changed := maps.Clone(h.Setup)
	maps.DeleteFunc(changed, func(name string, item facts.Item) bool {
		isMask := path.Base(item.File) == world.MaskDropin // which a run lifts
		isAcceptedFlag := strings.HasPrefix(name, "--") && !isRefused
		return isMask || isAcceptedFlag || !slices.Contains(h.Journal.Changed, item.File)
	})
	good, _ := j.listGoodSetups(h)
	untested, _ := changed.Compare(good)
	return untested
}

// findOldBinary is findDoubt for a host whose etcd would refuse the data that a new cluster has to be made of. Data
// has a storage version from etcd 3.6 on.
func (j *judge) findOldBinary(s recovery.State, h *facts.Host) *Obstacle {
	installed := h.Version
	if h.Next != nil {
		installed = cmp.Or(installed, h.Next.Version)
	}
	needed := world.Release(j.findVersionOfNewestCopy(s))
	isTooOld := releases.IsAtLeast(needed, "3.6") && releases.IsBefore(world.Release(installed), needed)
	if !isTooOld {
		return nil
	}
	return &Obstacle{Kind: BinaryTooOld, Need: NeedProgram, Host: h, Installed: installed, Required: needed}
}

// findVersionOfNewestCopy returns that of the database or backup from which a new cluster would be made; "" if none would.
func (j *judge) findVersionOfNewestCopy(s recovery.State) (stored string) {
	revision := int64(-1)
	for _, m := range s.Machines {
		isCandidate := m.Copy.Readable && (!j.HasQuorum() || s.IsAhead(m))
		if !isCandidate || m.Copy.Revision <= revision {
			continue
		}
		if m.Role == recovery.Backup {
			stored, revision = m.Source.Version, m.Copy.Revision
		} else if o := j.Host(m.Member.Host).Outline(); o != nil {
			stored, revision = o.Version, m.Copy.Revision
		}
	}
	return stored
}

// noteDoubts gives a finding the doubts that keep a step from being automatic. A finding has one Need, so that is the
// need of the first doubt, and Hosts has only the hosts that share it.
func (j *judge) noteDoubts(f *Finding, s recovery.Step) {
	for _, h := range j.Hosts {
		doubt := j.doubts[h.Name]
		isGivenUp := s.Action.MakesCluster() || h.Name == s.On[0].Member.Host
		isNamed := slices.Contains(f.Hosts, h.Name) || slices.Contains(f.Doubts, doubt)
		if doubt == nil || !isGivenUp || isNamed {
			continue
		}
		if doubt.Need == f.Need {
			f.Hosts = append(f.Hosts, h.Name)
		} else if len(f.Doubts) == 0 {
			f.require(doubt.Need, h.Name)
		}
		f.Doubts = append(f.Doubts, doubt)
	}
}
