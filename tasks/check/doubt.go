package check

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// addDoubts marks the machines whose member or data must not be given up before a person has looked.
func (j *judge) addDoubts(s recovery.State) {
	empty, wentBack := j.listWithoutLog(), slices.ContainsFunc(s.Machines, s.IsAhead)
	j.doubts = map[string]*obstacle{}
	for i, h := range j.Hosts {
		good, _ := j.listGoodSetups(&h)
		isOdd := len(empty) >= min(2, len(j.Hosts)) || h.details().setup.HasOtherPlace(good)
		j.doubts[h.Host] = cmp.Or(j.findDoubt(&j.Hosts[i], wentBack || slices.Contains(empty, h.Host) && isOdd), j.findOldProgram(s, &h))
	}
	for _, m := range s.Machines {
		h := j.observedHost(m.Member.Host)
		m.Doubted = j.doubts[m.Member.Host] != nil || h != nil && h.leftData
		if host := j.findSuccessor(m.Member); host != "" {
			next := findMachine(s, world.Member{Host: host})
			m.Doubted = j.doubts[host] != nil || next.Host != recovery.Usable || next.Data == recovery.NotRead
		}
	}
}

// findDoubt says why the true data may be elsewhere on a host, or why no new member would run there; nil if nothing
// suggests that. Unlike findObstacle, it keeps nobody from trying a start.
//
// isOdd says that the host is not the only one that has lost data, or also looks for it elsewhere than the rest. That
// hardly happens by chance. Otherwise another log or disk is mostly somebody's copy.
func (j *judge) findDoubt(h *HostFacts, isOdd bool) *obstacle {
	d := h.details()
	logs := lists.Filter(d.otherLogs, func(dir string) bool {
		return isOdd || dir == path.Join(h.DataDir, "member/wal") ||
			slices.ContainsFunc(j.Hosts, func(other HostFacts) bool { return other.details().logDir == dir })
	})
	switch untried := j.listUntried(h); {
	case d.unmounted.Dir != "":
		return describeUnmounted(h)
	case h.seen().Displaced:
		return &obstacle{
			need: NeedDisk, why: "etcd has different data files open than its next start would find, and either set may be the right one",
			cure: "If the files that etcd has open are right, put them back. Otherwise stop etcd on all affected hosts, and check again.",
		}
	case len(logs) > 0:
		return &obstacle{
			need: NeedSettings, why: fmt.Sprintf("etcd looks for its WAL in %s, but there is a WAL in %s", d.logDir, prose.List(logs)),
			cure: "If that WAL belongs to the member, stop etcd on that host. Then correct data-dir, wal-dir and the mounts, or move the data back.",
		}
	case len(d.strayLogs) > 0:
		return &obstacle{
			need: NeedDisk, why: "etcd treats " + prose.List(d.strayLogs) + " as part of its WAL, but did not write it",
			cure: "Move it out of the WAL directory.",
		}
	case isOdd && len(d.idleDisks) > 0:
		return &obstacle{need: NeedDisk, why: "nothing has mounted " + strings.Join(d.idleDisks, " or "), cure: "Check whether etcd's data is on that disk. If so, mount it."}
	case d.failedTrial != "":
		return &obstacle{need: NeedSettings, why: "no new member would start: " + d.failedTrial, cure: "Correct the unit first."}
	case d.mayDial && slices.ContainsFunc(j.findCutHosts(h), func(host string) bool { return j.hasQuorum() && j.memberOn(host).ID == j.Cluster.Leader }):
		return &obstacle{
			need: NeedNetwork, why: "a new member could not connect to the peer URLs of " + prose.List(j.findCutHosts(h)),
			cure: "Check the network and the firewalls between these hosts.",
		}
	case d.brokenCommand != "":
		return &obstacle{need: NeedProgram, why: d.brokenCommand + " cannot be run", cure: "Reinstall it."}
	case d.cutShort:
		return &obstacle{need: NeedHost, why: "the etcd binary, settings and disks could not be checked in time", cure: "Check again when that host is less busy, and its connection is stable."}
	case len(untried) > 0:
		return &obstacle{
			need: NeedSettings, why: "a new member may not start either, because etcd has not yet run with " + strings.Join(untried, "; "),
			cure: "Correct that change. If it is intended, start the unit once, to show that etcd gets as far as reading its data.",
		}
	}
	return nil
}

// listUntried returns what has changed on a host since etcd served there, and is on no host that serves. An etcd that
// runs, or has ended by itself, has tried the unit. Its own settings are checked elsewhere, so they count only if it
// has refused one.
func (j *judge) listUntried(h *HostFacts) []string {
	isRefused := h.suspectNeed() == NeedSettings
	if !isRefused && (h.seen().Process != nil || h.exitCode == 1 || h.exitCode == 2) {
		return nil
	}
	changed := maps.Clone(h.details().setup)
	maps.DeleteFunc(changed, func(name string, item probe.Item) bool {
		isMask := path.Base(item.File) == world.MaskDropin // which a run lifts
		return isMask || !slices.Contains(h.details().history.Changed, item.File) || strings.HasPrefix(name, "--") && !isRefused
	})
	good, _ := j.listGoodSetups(h)
	untried, _ := changed.Compare(good)
	return untried
}

// findOldProgram is findDoubt for a host whose etcd would refuse the data that a new cluster has to be made of. Data
// has a storage version from etcd 3.6 on.
func (j *judge) findOldProgram(s recovery.State, h *HostFacts) *obstacle {
	program, stored, revision := h.observation().Version, "", int64(-1)
	if h.Next != nil {
		program = cmp.Or(program, h.Next.Version)
	}
	for _, m := range s.Machines {
		switch o := j.observedHost(m.Member.Host).outline(); {
		case !m.Copy.Readable || m.Copy.Revision <= revision || j.hasQuorum() && !s.IsAhead(m):
		case m.Role == recovery.Backup:
			stored, revision = j.findBackup().Version, m.Copy.Revision
		case o != nil:
			stored, revision = o.Version, m.Copy.Revision
		}
	}
	has, _ := version.NewVersion(world.Release(program)) // nil if it is not known
	needed, _ := version.NewVersion(world.Release(stored))
	if has == nil || needed == nil || needed.Segments()[1] < 6 || !has.LessThan(needed) {
		return nil
	}
	return &obstacle{need: NeedProgram, why: fmt.Sprintf("etcd %s would not accept the newest data, which is from etcd %s", program, strings.TrimSuffix(needed.String(), ".0")), cure: "Install that etcd version on the host first."}
}

func describeUnmounted(h *HostFacts) *obstacle {
	m := h.details().unmounted
	return &obstacle{
		need: NeedDisk, why: fmt.Sprintf("%s is not mounted, although %s lists it", m.Dir, m.At),
		cure: "The member's real data may be on that disk: stop etcd on the host, and mount the disk. If the disk is permanently lost, remove that entry.",
	}
}

// listWithoutLog returns the hosts that have no log of a member, or the empty one of a first start.
func (j *judge) listWithoutLog() (hosts []string) {
	for _, h := range j.Hosts {
		if d := h.observation().Data; h.NoData || d != nil && (d.Member == "" || d.Index == 0) {
			hosts = append(hosts, h.Host)
		}
	}
	return hosts
}
