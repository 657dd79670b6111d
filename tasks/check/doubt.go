package check

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// addDoubts marks the machines whose member or data must not be given up before a person has looked.
func (j *judge) addDoubts(s recovery.State) {
	empty, wentBack := j.listWithoutLog(), slices.ContainsFunc(s.Machines, s.IsAhead)
	j.doubts = map[string]*obstacle{}
	for i, h := range j.Hosts {
		good, _ := j.listGoodSetups(&h)
		isOdd := len(empty) >= min(2, len(j.Hosts)) || h.details().setup.HasOtherMount(good)
		j.doubts[h.Host] = j.findDoubt(&j.Hosts[i], wentBack || slices.Contains(empty, h.Host) && isOdd)
	}
	for _, m := range s.Machines {
		m.Doubted = j.doubts[m.Member.Host] != nil
		if host := j.findSuccessor(m.Member); host != "" {
			next := findMachine(s, world.Member{Host: host})
			m.Doubted = j.doubts[host] != nil || next.Host != recovery.Usable || next.Data == recovery.NotRead
		}
	}
}

// findDoubt says why the true data may be elsewhere on a host, or why no new member would run there; nil if nothing
// suggests that. Unlike findObstacle, it keeps nobody from trying a start.
//
// isOdd says that the host is not the only one that has lost data, or also has other mounts than the rest. That
// hardly happens by chance. Otherwise another log or disk is mostly somebody's copy.
func (j *judge) findDoubt(h *HostFacts, isOdd bool) *obstacle {
	d := h.details()
	logs := lists.Filter(d.otherLogs, func(dir string) bool {
		return isOdd || dir == path.Join(h.DataDir, "member/wal") ||
			slices.ContainsFunc(j.Hosts, func(other HostFacts) bool { return other.details().logDir == dir })
	})
	switch {
	case d.unmounted.Dir != "":
		return describeUnmounted(h)
	case len(logs) > 0:
		return &obstacle{
			need: NeedSettings, why: fmt.Sprintf("etcd looks for its log in %s, but there is one in %s", d.logDir, list(logs)),
			cure: "If that is the member's data, correct data-dir, wal-dir and the mounts, or move it back.",
		}
	case len(d.strayLogs) > 0:
		return &obstacle{
			need: NeedDisk, why: "etcd takes " + list(d.strayLogs) + " for a part of its log, but has not written that",
			cure: "Move it out of that folder.",
		}
	case isOdd && len(d.idleDisks) > 0:
		return &obstacle{need: NeedDisk, why: "nothing has mounted " + strings.Join(d.idleDisks, " or "), cure: "Look whether the data is there, and mount it."}
	case d.failedTrial != "":
		return &obstacle{need: NeedSettings, why: "no new member would start: " + d.failedTrial, cure: "Correct the unit first."}
	}
	return nil
}

func describeUnmounted(h *HostFacts) *obstacle {
	m := h.details().unmounted
	return &obstacle{
		need: NeedDisk, why: fmt.Sprintf("%s is not mounted, although %s names it", m.Dir, m.At),
		cure: "The true data may be on that disk: stop etcd there, and mount it. If the disk is gone for good, remove that entry.",
	}
}

// listWithoutLog returns the hosts that have no log of a member.
func (j *judge) listWithoutLog() (hosts []string) {
	for _, h := range j.Hosts {
		if d := h.evidence().Data; h.NoData || d != nil && d.Member == "" {
			hosts = append(hosts, h.Host)
		}
	}
	return hosts
}
