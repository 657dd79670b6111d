package world

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// The rules of disaster recovery. They guard the replacement of one cluster by
// another, which etcd cannot undo.

// MaskDropin is the name of the drop-in by which systemd_unit keeps a unit from
// being started.
const MaskDropin = "zz-etcdplay-masked.conf"

// HostEvidence is what is known of one host of the cluster at the moment in which the
// cluster's data is replaced: whether a member of the old cluster runs there, or
// could be started.
type HostEvidence struct {
	Host    string `json:"host"`
	Looked  bool   `json:"looked"`            // the host was reached and its unit was read
	Why     string `json:"why,omitempty"`     // when not: the reason, in one line
	Refused bool   `json:"refused,omitempty"` // when not: the host answered, so it is not gone
	Running bool   `json:"running"`           // its unit runs or is starting
	Masked  bool   `json:"masked"`            // nothing can start its unit
	Answers string `json:"answers,omitempty"` // the address at which a member answers; "" if none does
	Ours    bool   `json:"ours"`              // this run has already replaced its data
	Dead    bool   `json:"dead"`              // the user has named the host as lost, that is, gone for good

	Starting bool `json:"starting,omitempty"` // its unit was started but is not ready yet
	Stalled  bool `json:"stalled,omitempty"`  // its etcd runs, but its data shows that it accepts no write
	Failing  bool `json:"failing,omitempty"`  // its etcd exits by itself, and systemd restarts it each time
	Mute     bool `json:"mute,omitempty"`     // connections to its peer URLs timed out instead of being refused
	Frozen   bool `json:"frozen,omitempty"`   // its etcd was stopped by a signal, such as SIGSTOP
	Other    bool `json:"other,omitempty"`    // it has the data of another cluster, which the user lets be replaced

	// StaleMask says that only a drop-in masks the unit, and that the unit's files have changed since systemd read them.
	StaleMask bool `json:"stale_mask,omitempty"`
}

// MayReplace is Q12: the verdict on replacing the data of the cluster. Nothing may
// be left that could continue the old cluster: it has no quorum, or the user
// consents to losing it, and on none of its hosts does a member run or could be
// started. hosts are those of all members, including the one whose data is replaced
// now.
func (c *Cluster) MayReplace(hosts []HostEvidence, consent bool) Verdict {
	b := c.Budget()
	q := Check{ID: "Q12", Holds: true, Text: "the old cluster has no quorum"}
	switch {
	case c.hasHealthyQuorum():
		q.Holds = consent
		q.Text = fmt.Sprintf("the cluster has a quorum: %s", b.String())
		q.Help = "a cluster with a quorum needs no restore: replace the individual members that are down (replace-member), or confirm that this cluster may be lost"
		if consent {
			q.Text, q.Help = q.Text+"; its loss was confirmed", ""
		}
	case len(hosts) == 0:
		q.Holds, q.Text = false, "the inventory names no members"
		q.Help = "name the hosts of all members in the inventory"
	}
	return Verdict{Checks: append([]Check{q}, lists.Map(hosts, HostEvidence.checkAtRest)...)}
}

// checkAtRest is Q12 for one host: no member of the old cluster runs there or could
// be started.
func (h HostEvidence) checkAtRest() Check {
	q := Check{ID: "Q12"}
	switch {
	case h.Ours:
		q.Holds, q.Text = true, h.Host+" already has the new data"
	case h.Dead && h.Answers != "":
		q.Text = fmt.Sprintf("%s is named as lost, but a member answers at %s", h.Host, h.Answers)
		q.Help = "the host is not lost: stop its etcd, and remove the host from the list of lost hosts; " +
			"otherwise it would keep the old cluster running alongside the new one (split brain)"
	case h.Dead && h.Looked && h.Running:
		q.Text = fmt.Sprintf("%s is named as lost, but its etcd runs", h.Host)
		q.Help = "the host is not lost: stop its etcd, and remove the host from the list of lost hosts"
	case h.Dead:
		q.Holds, q.Text = true, h.Host+" is named as lost"
	case !h.Looked:
		q.Text = fmt.Sprintf("cannot determine whether etcd runs on %s: %s", h.Host, h.Why)
		q.Help = "make the host reachable; if it is permanently gone, start a new run and name the host as lost"
		if h.Refused {
			q.Help = "the host answers, so it is not lost: correct its connection in the inventory, then continue"
		}
	case h.Running:
		q.Text = "etcd runs on " + h.Host
		q.Help = "stop and mask its unit there, then continue"
	case h.Answers != "":
		q.Text = fmt.Sprintf("the unit on %s is stopped, but a member answers at %s", h.Host, h.Answers)
		q.Help = "find the process that runs etcd outside of the unit (ss -tlnp), and stop it"
	case !h.Masked:
		q.Text = fmt.Sprintf("etcd is stopped on %s, but its unit is not masked and could be started", h.Host)
		q.Help = "mask its unit there with a systemd_unit task, then continue"
	case h.StaleMask:
		q.Text = fmt.Sprintf("etcd is stopped on %s, but systemd has not read the changed files of its unit, so the mask may not hold", h.Host)
		q.Help = "run `systemctl daemon-reload` there, then continue"
	default:
		q.Holds, q.Text = true, "etcd is stopped and masked on "+h.Host
	}
	return q
}

// Remains is what the data directory of a stopped member still holds.
type Remains struct {
	Host     string
	Readable bool   // its data can be used: with a Revision its database, else its log
	Why      string // when not: the reason
	Term     uint64 // of the last entry of its log
	Index    uint64 // of that entry
	Removed  bool   // by its own data, the member was removed from its cluster
	Learner  bool   // the member had no vote

	// Of its database, if that is what the cluster continues with; else zero.
	Revision int64
	Applied  uint64 // the last index of the log that it includes
	KeysHash string // of its keys and values; "" if unknown
	Cluster  string // the ID of its cluster; "" if unknown
}

// MaySurvive is Q13: the verdict on continuing the cluster with the data of the
// host chosen. Of all readable data, its own has to go furthest, so that the least
// is lost. A learner needs the best database, or a better WAL than all voters. With consent, any learner or
// less data is allowed.
func MaySurvive(chosen string, all []Remains, consent bool) Verdict {
	i := slices.IndexFunc(all, func(r Remains) bool { return r.Host == chosen })
	q := Check{ID: "Q13"}
	if i < 0 || !all[i].Readable {
		q.Text = "the data of " + chosen + " cannot be read"
		if i >= 0 && all[i].Why != "" {
			q.Text += ": " + all[i].Why
		}
		q.Help = "choose another host, or restore from a snapshot"
		return Verdict{Checks: []Check{q}}
	}
	c := all[i]
	hasVoter := slices.ContainsFunc(all, func(r Remains) bool { return r.Readable && !r.Removed && !r.Learner })
	hasDatabase := c.Revision > 0 // a WAL alone would be forced, which needs a voter
	isLearnerBest := (hasVoter || hasDatabase) && all[max(BestRemains(all), 0)].Learner
	switch {
	case c.Removed:
		q.Text = fmt.Sprintf("the member on %s was removed from its cluster", chosen)
		q.Help = "choose another host: this member's data lacks everything that was written after its removal"
		return Verdict{Checks: []Check{q}}
	case c.Learner && !consent && !isLearnerBest:
		q.Text = fmt.Sprintf("the member on %s was not a voter, so its data may lack committed entries", chosen)
		q.Help = "choose a host whose member was a voter"
		return Verdict{Checks: []Check{q}}
	}
	b := all[BestRemains(all)]
	q.Holds = true
	switch {
	case c.Revision > 0 && b.Revision > c.Revision:
		q.Text = fmt.Sprintf("the database of %s ends at revision %d, but the database of %s is newer, at revision %d", chosen, c.Revision, b.Host, b.Revision)
		if c.Applied >= b.Applied {
			q.Text = fmt.Sprintf("%s has lost writes: it has revision %d at index %d, but %s has revision %d at index %d", chosen, c.Revision, c.Applied, b.Host, b.Revision, b.Applied)
		}
		q.Holds, q.Help = consent, "choose "+b.Host
	case c.Revision > 0 && agreeing(b, all) > agreeing(c, all) && b.Revision == c.Revision:
		q.Text = fmt.Sprintf("%s has different keys or values at revision %d than most members", chosen, c.Revision)
		q.Holds, q.Help = consent, "choose "+b.Host
	case c.Revision > 0:
		q.Text = fmt.Sprintf("the database of %s is intact and ends at revision %d, and no other database is newer", chosen, c.Revision)
	case b.HasLongerLog(c):
		q.Text = fmt.Sprintf("the WAL of %s ends at term %d, index %d, but the WAL of %s is newer, at term %d, index %d", chosen, c.Term, c.Index, b.Host, b.Term, b.Index)
		q.Holds, q.Help = consent, "choose "+b.Host
	default:
		q.Text = fmt.Sprintf("the WAL of %s ends at term %d, index %d, and no other WAL is newer", chosen, c.Term, c.Index)
	}
	return Verdict{Checks: []Check{q}}
}

// Rival returns data of which only a person can say whether they are better than r: those of
// another cluster, or those that have other data at the same revision and no fewer members that
// agree. why is "" if there are none.
func (r Remains) Rival(all []Remains) (host, why string) {
	for _, o := range all {
		switch {
		case !o.Readable || o.Removed:
		case o.Cluster != r.Cluster && o.Cluster != "" && r.Cluster != "":
			return o.Host, fmt.Sprintf("%s has data of cluster %s, but %s has data of cluster %s", r.Host, r.Cluster, o.Host, o.Cluster)
		case o.Revision == r.Revision && o.KeysHash != r.KeysHash && agreeing(o, all) >= agreeing(r, all):
			return o.Host, fmt.Sprintf("%s and %s have different keys or values at the same revision, %d", r.Host, o.Host, r.Revision)
		}
	}
	return "", ""
}

// agreeing counts the members with the same data as r.
func agreeing(r Remains, all []Remains) int {
	return lists.Count(all, func(o Remains) bool { return o.Readable && o.Revision == r.Revision && o.KeysHash == r.KeysHash })
}

// BestRemains returns the index of the copy of the data with which the least is lost, -1 if none can
// be used. The revision counts first, then how many members agree, then the vote, then the log. Of
// equals it is the first, so that the choice is always the same.
//
// A learner's database has only committed writes too, and the mark of a learner can be out of date.
// Revisions of different histories cannot be compared: see Rival.
func BestRemains(all []Remains) int {
	isBetter := func(a, b Remains) bool {
		if a.Revision != b.Revision {
			return a.Revision > b.Revision
		}
		if agreeing(a, all) != agreeing(b, all) {
			return agreeing(a, all) > agreeing(b, all)
		}
		if a.Learner != b.Learner {
			return b.Learner
		}
		return a.HasLongerLog(b)
	}
	best := -1
	for i, r := range all {
		if !r.Readable || r.Removed {
			continue
		}
		if best < 0 || isBetter(r, all[best]) {
			best = i
		}
	}
	return best
}

// HasLongerLog reports whether the log of r goes further than that of other. Raft elects
// leaders by this order, so the log that goes furthest has every committed entry.
func (r Remains) HasLongerLog(other Remains) bool {
	return WALEnd{Term: r.Term, Index: r.Index}.IsAfter(WALEnd{Term: other.Term, Index: other.Index})
}

// Replacing describes the data directory of one host and what is to replace it.
type Replacing struct {
	Host     string
	Data     bool // there is a data directory
	Mount    bool // the data directory is a mount point
	Aside    bool // the path to which the old data would be moved exists already
	OneFS    bool // the data directory, the new data and that path are on one file system
	Restored bool // the new data is there and complete
}

// MaySwap is Q14: the old data is kept, by a rename that cannot lose it, and the new
// data is complete before anything is moved.
func MaySwap(r Replacing) Verdict {
	q := Check{ID: "Q14", Holds: true, Text: fmt.Sprintf("the old data of %s is moved aside and kept", r.Host)}
	fail := func(help, format string, args ...any) {
		q.Holds, q.Text, q.Help = false, fmt.Sprintf(format, args...), help
	}
	switch {
	case !r.Restored:
		fail("restore the snapshot there first (etcd_snapshot_restore)", "the new data of %s is missing or incomplete", r.Host)
	case r.Mount:
		fail("a mount point cannot be renamed: restore the snapshot to DATA_DIR/member.NAME, so that only DATA_DIR/member is replaced", "the data directory of %s is a mount point", r.Host)
	case r.Data && r.Aside:
		fail("move the existing file or directory away; etcdplay never overwrites it", "the path to which the old data of %s would be moved exists already", r.Host)
	case !r.OneFS:
		fail("choose paths next to the data directory", "the old and the new data of %s would be on different file systems", r.Host)
	case !r.Data:
		q.Text = r.Host + " has no old data"
	}
	return Verdict{Checks: []Check{q}}
}

// Restoring says what one host is restored from, and as a member of which cluster.
type Restoring struct {
	Host           string
	Sum            string // SHA-256 of the snapshot
	Token          string
	InitialCluster string
	Digest         string `json:",omitempty"` // of the restored data; "" if none was computed
}

// SameRestore is Q15: all members of the new cluster are restored from the same
// snapshot, with the same initial cluster and the same token, which was never used
// before. Their data has the same digest.
func SameRestore(all []Restoring, used []string) Verdict {
	q := Check{ID: "Q15", Holds: true}
	if len(all) == 0 {
		return Verdict{Checks: []Check{{ID: "Q15", Text: "nothing is restored", Help: "name the hosts to restore on"}}}
	}
	first := all[0]
	q.Text = fmt.Sprintf("%s restored from one snapshot, with the new token %s", prose.Count(len(all), "member"), first.Token)
	for _, r := range all {
		what := ""
		switch {
		case r.Sum != first.Sum:
			what = "a different snapshot"
		case r.Token != first.Token:
			what = "a different token"
		case r.InitialCluster != first.InitialCluster:
			what = "a different initial cluster"
		case r.Token == "" || slices.Contains(used, r.Token):
			what = "a token that was used before"
		default:
			continue
		}
		q.Holds = false
		q.Text = fmt.Sprintf("%s is restored with %s", r.Host, what)
		q.Help = "restore all members from the same snapshot, with the same initial cluster and the same new token; otherwise they do not form one cluster, or mix with the old one"
		return Verdict{Checks: []Check{q}}
	}
	digested := lists.Filter(all, func(r Restoring) bool { return r.Digest != "" })
	if other := lists.Find(digested, func(r Restoring) bool { return r.Digest != digested[0].Digest }); other != nil {
		q.Holds, q.Text = false, fmt.Sprintf("the restored data on %s differs from that on %s, although both had the same snapshot", other.Host, digested[0].Host)
		q.Help = "unless the password or the users have changed during the run, check the disks and the memory of these hosts. Then close this run with " + advice.Inline("abort", "RUN") + ", and restore again"
	}
	return Verdict{Checks: []Check{q}}
}
