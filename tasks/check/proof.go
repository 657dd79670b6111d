package check

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// A remedy that removes a member, sets data aside or makes a new cluster cannot be undone. Whichever finding
// offers it, the program chooses it only if the data is shown to be of no use, and nothing that was tried shows
// that the host cannot run a new member. That a start fails is no such proof: its cause may be one that nobody
// has thought of.

// requireProof leaves each remedy without that proof to a person, and says why.
func (j *judge) requireProof(f *Finding) {
	for i, r := range f.Remedies {
		hosts := j.listGivenUp(r)
		if r.Manual || len(hosts) == 0 {
			continue
		}
		if !j.isShownUseless(r, hosts[0]) {
			f.Remedies[i].Manual = true
			f.Remedies[i].Cost = "Only if the data is the cause, which nothing shows: it is set aside, and a new member may not start either."
			if r.Playbook != "replace-member" {
				f.Remedies[i].Cost += " " + r.Cost
			}
			continue
		}
		empty := j.listWithoutLog()
		for _, h := range hosts {
			o := j.findDoubt(h, f.Code == "data-went-back" || slices.Contains(empty, h.Host) && len(empty) >= min(2, len(j.Hosts)))
			if o == nil {
				continue
			}
			f.Remedies[i].Manual, f.Remedies[i].Cost = true, "Only if that is as it should be. "+r.Cost
			if !slices.Contains(f.Hosts, h.Host) {
				f.Cause, f.Cure = fmt.Sprintf("%s On %s, %s.", f.Cause, h.Host, o.why), o.cure
				f.require(o.need, append(f.Hosts, h.Host)...)
			}
		}
		if len(hosts) > 1 && len(empty) > 1 && i == 0 {
			f.Remedies[i].Cost += " Find out first why " + list(empty) + " have lost their data at once."
		}
	}
}

// listGivenUp returns the hosts whose member or data a remedy gives up for a new one.
func (j *judge) listGivenUp(r Remedy) (hosts []*HostFacts) {
	for i, h := range j.Hosts {
		givesUp := map[string]bool{
			"replace-member": slices.Contains(r.Vars, "failed="+h.Host), "join-member": slices.Contains(r.Vars, "new="+h.Host),
			"remove-member": slices.Contains(r.Rejoins, h.Host), "recover-quorum-v3": true, "restore-v3": true,
		}
		if r.Verb == "run" && givesUp[r.Playbook] {
			hosts = append(hosts, &j.Hosts[i])
		}
	}
	return hosts
}

// isShownUseless reports whether the member on a host, or for a new cluster a quorum, cannot go on with its data.
func (j *judge) isShownUseless(r Remedy, h *HostFacts) bool {
	if slices.Contains(r.Vars, "even_if_healthy=true") { // the finding comes from a comparison of the data
		return true
	}
	if r.Playbook == "recover-quorum-v3" || r.Playbook == "restore-v3" {
		o := j.sortVoters()
		return len(o.running)+len(j.chooseStarts(o))+len(o.blocked) < o.quorum
	}
	m := j.memberOn(h.Host)
	return m == nil || j.isUnborn(*m) && !h.runs() || m.Lacks > 0 || j.whyUnusable(*m) != ""
}

// findDoubt says why the true data may be elsewhere on a host, or why no new member would run there; nil if nothing
// suggests that. Unlike findObstacle, it keeps nobody from trying a start.
//
// together says that the host is not the only one that has lost data, which hardly happens by chance. Otherwise
// another log or disk is mostly somebody's copy.
func (j *judge) findDoubt(h *HostFacts, together bool) *obstacle {
	d := h.details()
	logs := lists.Filter(d.otherLogs, func(dir string) bool {
		return together || dir == path.Join(h.DataDir, "member/wal") ||
			slices.ContainsFunc(j.Hosts, func(other HostFacts) bool { return other.details().logDir == dir })
	})
	switch {
	case d.unmounted.Dir != "":
		return describeUnmounted(h)
	case len(logs) > 0:
		return &obstacle{
			need: NeedSettings, why: fmt.Sprintf("etcd looks for its log in %s, but there is one in %s", d.logDir, list(logs)),
			cure: "If that is the member's data, correct data-dir and wal-dir, or move it back.",
		}
	case together && len(d.idleDisks) > 0:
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
