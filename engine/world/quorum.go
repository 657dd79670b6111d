package world

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// A cluster that has lost its quorum may go through disaster recovery, which cannot
// be undone. So the loss has to be proved: a voter of which nothing is known may
// serve. The observations come from the members themselves (Member.Standing) and from
// their hosts (HostEvidence).

// Standing is what is known of a voter's part in the quorum of its cluster.
type Standing int

const (
	MayServe   Standing = iota // it is not proved that it serves, nor that it does not
	Serves                     // it answered a linearizable read, which requires a quorum
	Leaderless                 // it runs but has no leader
	Down                       // it is proved not to run
)

// Voter is one voter, for the question whether its cluster has a quorum.
type Voter struct {
	Name     string
	Host     string // the inventory's; "" if it has none
	Standing Standing
	Why      string // for MayServe: why its state cannot be determined
}

// QuorumState is the answer to the question whether a cluster has a quorum.
type QuorumState int

const (
	QuorumUnknown QuorumState = iota // too many voters may serve
	QuorumServes                     // a voter serves, which requires a quorum
	NoLeader                         // enough voters run, but none of them has a leader at this moment
	QuorumLost                       // too many voters are proved to be down
)

// JudgeQuorum says whether voters have a quorum. A voter without a leader may get
// one as soon as others answer again, so it counts towards a possible quorum.
func JudgeQuorum(voters []Voter) QuorumState {
	var unknown, down int
	for _, v := range voters {
		switch v.Standing {
		case Serves:
			return QuorumServes
		case MayServe:
			unknown++
		case Down:
			down++
		}
	}
	switch {
	case len(voters) == 0:
		return QuorumUnknown
	case len(voters)-down < Quorum(len(voters)):
		return QuorumLost
	case unknown > 0:
		return QuorumUnknown
	}
	return NoLeader
}

// Voters lists the voters of the cluster. The Standing of each is taken from its own
// answer, or else from the state of its host. If no member answered, the voters are
// those of the inventory, one on each host.
func (c *Cluster) Voters(hosts []HostEvidence) []Voter {
	if !c.Known {
		return lists.Map(hosts, HostEvidence.judgeVoter)
	}
	var voters []Voter
	for _, m := range c.Members {
		if m.Learner {
			continue
		}
		v := Voter{Name: m.Label(), Host: m.Host, Standing: m.Standing, Why: m.Why}
		at := slices.IndexFunc(hosts, func(h HostEvidence) bool { return m.Host != "" && h.Host == m.Host })
		switch {
		case v.Standing != MayServe:
		case at < 0:
			v.Why = joinReasons(m.Why, "no host of the inventory has its peer URLs; add its host to the inventory, so that the host can be checked or named as lost")
		default:
			seen := hosts[at].judgeVoter()
			v.Standing, v.Why = seen.Standing, joinReasons(m.Why, seen.Why)
		}
		voters = append(voters, v)
	}
	return voters
}

// judgeVoter says what the state of the host proves of its member.
func (h HostEvidence) judgeVoter() Voter {
	v := Voter{Name: h.Host, Host: h.Host}
	switch {
	case h.Dead && h.Answers != "":
		v.Why = "it is named as lost, but a member answers at " + h.Answers
	case h.Dead:
		v.Standing = Down
	case !h.Looked:
		v.Why = "its host cannot be checked: " + h.Why
		if !h.Refused {
			v.Why += " (if the host is permanently gone, name it as lost)"
		}
	case h.Failing && h.Answers == "", h.Frozen, h.Other:
		v.Standing = Down
	case h.Starting, h.Stalled:
		v.Standing = Leaderless
	case h.Running:
		v.Why = "its etcd runs"
	case h.Answers != "":
		v.Why = "its unit is stopped, but something listens at " + h.Answers
	case h.Mute:
		v.Why = "its unit is stopped, but connections to its peer URLs timed out, so something may still listen there"
	default:
		v.Standing = Down
	}
	return v
}

// StillLost is Q12 for stopping a member because the quorum was lost: since that
// decision, members may have come back.
func (c *Cluster) StillLost() Check {
	b := c.Budget()
	q := Check{ID: "Q12", Holds: true, Text: "the cluster has no quorum"}
	switch {
	case c.Refused:
		q.Holds = false
		q.Text = "cannot determine whether the cluster has a quorum again: " + c.Why
		q.Help = "fix the cause, then continue"
	case c.hasHealthyQuorum():
		q.Holds = false
		q.NeedsAbort = true
		q.Text = "the cluster has a quorum again: " + b.String()
		q.Help = "the cluster needs no recovery: replace the individual members that are down (replace-member)"
	}
	return q
}

// hasHealthyQuorum reports whether a majority of the voters is known to be healthy.
func (c *Cluster) hasHealthyQuorum() bool {
	b := c.Budget()
	return c.Known && b.Voters > 0 && b.Healthy >= b.Quorum
}

func joinReasons(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + ", and " + b
}
