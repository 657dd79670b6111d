package world

import (
	"strings"
	"testing"
)

func TestJudgeQuorum(t *testing.T) {
	for _, c := range []struct {
		voters string // one letter each: s serves, l has no leader, d is down, ? may serve
		want   QuorumState
	}{
		{"", QuorumUnknown},
		{"sss", QuorumServes},
		{"s??", QuorumServes}, // it could not serve alone
		{"???", QuorumUnknown},
		{"l??", QuorumUnknown},
		{"ld?", QuorumUnknown}, // one that hangs would make a quorum of two as soon as it goes on
		{"?dd", QuorumLost},    // whatever the third one does
		{"ldd", QuorumLost},
		{"ddd", QuorumLost},
		{"lll", NoLeader},
		{"lld", NoLeader},
		{"d", QuorumLost},
		{"l", NoLeader},
		{"?d", QuorumLost},
		{"??ddd", QuorumLost},
		{"??dd?", QuorumUnknown},
	} {
		var voters []Voter
		for _, letter := range c.voters {
			standing := map[rune]Standing{'s': Serves, 'l': Leaderless, 'd': Down, '?': MayServe}[letter]
			voters = append(voters, Voter{Standing: standing})
		}
		if got := JudgeQuorum(voters); got != c.want {
			t.Errorf("%s: got %d, want %d", c.voters, got, c.want)
		}
	}
}

// TestVoters holds what counts as proof that a member is down.
func TestVoters(t *testing.T) {
	for name, c := range map[string]struct {
		host HostEvidence
		want Standing
		why  string
	}{
		"named as lost":                  {HostEvidence{Dead: true}, Down, ""},
		"named as lost, and there":       {HostEvidence{Dead: true, Answers: "h:2380"}, MayServe, "a member answers"},
		"not reached":                    {HostEvidence{Why: "no route to host"}, MayServe, "no route"},
		"stopped":                        {HostEvidence{Looked: true}, Down, ""},
		"stopped, and something listens": {HostEvidence{Looked: true, Answers: "h:2380"}, MayServe, "listens at h:2380"},
		"stopped, and the port is mute":  {HostEvidence{Looked: true, Mute: true}, MayServe, "timed out"},
		"running":                        {HostEvidence{Looked: true, Running: true}, MayServe, "its etcd runs"},
		"starting":                       {HostEvidence{Looked: true, Running: true, Starting: true}, Leaderless, ""},
		"stalled":                        {HostEvidence{Looked: true, Running: true, Stalled: true}, Leaderless, ""},
		"ends again and again":           {HostEvidence{Looked: true, Running: true, Starting: true, Failing: true}, Down, ""},
		"waits for a quorum again":       {HostEvidence{Looked: true, Running: true, Starting: true, Failing: true, Answers: "h:2380"}, Leaderless, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c.host.Host = "h"
			cluster := &Cluster{Known: true, Members: []Member{{Name: "m", Host: "h"}, {Name: "l", Learner: true}}}
			for _, cluster := range []*Cluster{{}, cluster} {
				voters := cluster.Voters([]HostEvidence{c.host})
				if len(voters) != 1 || voters[0].Standing != c.want || !strings.Contains(voters[0].Why, c.why) {
					t.Errorf("got %+v, want %d because of %q", voters, c.want, c.why)
				}
			}
			cluster.Members[0].Standing = Serves
			if v := cluster.Voters([]HostEvidence{c.host})[0]; v.Standing != Serves {
				t.Errorf("the member itself serves: got %+v", v)
			}
		})
	}
	away := &Cluster{Known: true, Members: []Member{{Name: "m", Why: "does not answer"}}}
	if v := away.Voters(nil)[0]; v.Standing != MayServe || !strings.Contains(v.Why, "no host of the inventory") {
		t.Errorf("on no host of the inventory: got %+v", v)
	}
}
