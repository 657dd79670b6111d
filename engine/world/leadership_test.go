package world

import (
	"strings"
	"testing"
)

func TestNextLeader(t *testing.T) {
	for _, c := range []struct {
		name  string
		kinds []kind
		moved func(c *Cluster)
		want  string
	}{
		{"the furthest", []kind{up, up, up}, func(c *Cluster) { c.Members[2].Applied = 9 }, "a2"},
		{"not the leader", []kind{up, up, up}, func(c *Cluster) { c.Members[0].Applied = 9 }, "a1"},
		{"not a dead one", []kind{up, up, down}, func(c *Cluster) { c.Members[2].Applied = 9 }, "a1"},
		{"not a learner", []kind{up, learnerUp, up}, func(c *Cluster) { c.Members[1].Applied = 9 }, "a2"},
		{"with an alarm for space", []kind{up, up}, func(c *Cluster) { c.Alarms = []Alarm{{"a1", NoSpace}} }, "a1"},
		{"not one with damaged data", []kind{up, up, up}, func(c *Cluster) { c.Alarms = []Alarm{{"a1", Corrupt}} }, "a2"},
		{"nobody else", []kind{up, learnerUp}, func(*Cluster) {}, ""},
	} {
		cluster := clusterOf(c.kinds)
		cluster.Leader = "a0"
		c.moved(cluster)
		got := ""
		if m := cluster.NextLeader(); m != nil {
			got = m.ID
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// verdictCase is a verdict with the text of its refusal; "" means allowed.
type verdictCase struct {
	name string
	v    Verdict
	text string
}

func (c verdictCase) check(t *testing.T) {
	t.Helper()
	err := c.v.Err()
	if c.text == "" && err != nil || c.text != "" && (err == nil || !strings.Contains(err.Error(), c.text)) {
		t.Errorf("%s: got %v, want %q", c.name, err, c.text)
	}
	for _, q := range c.v.Checks {
		if q.Holds == (q.Help != "") {
			t.Errorf("%s: %s holds: %v, with the help %q", c.name, q.ID, q.Holds, q.Help)
		}
	}
}

func TestMayMoveLeader(t *testing.T) {
	led := func(kinds ...kind) *Cluster {
		c := clusterOf(kinds)
		c.Leader = "a0"
		return c
	}
	for _, c := range []verdictCase{
		{"of three", led(up, up, up).MayMoveLeader(""), ""},
		{"one is down", led(up, up, down).MayMoveLeader(""), ""},
		{"to a voter", led(up, up, up).MayMoveLeader("a2"), ""},
		{"to a dead one", led(up, up, down).MayMoveLeader("a2"), "member-serves: m2 does not serve"},
		{"to a learner", led(up, up, learnerUp).MayMoveLeader("a2"), "new-leader: m2 is a learner"},
		{"to nobody", led(up, up, up).MayMoveLeader("ff"), "member-serves: there is no member ff"},
		{"one alone", led(up, learnerUp).MayMoveLeader(""), "new-leader: no other voter"},
		{"without a quorum", led(up, down, down).MayMoveLeader(""), "Q1: 1 of 3 voters serve"},
		{"unknown", (&Cluster{}).MayMoveLeader(""), "Q0: "},
	} {
		c.check(t)
	}
}

func TestMayDefragment(t *testing.T) {
	for _, c := range []verdictCase{
		{"of three", clusterOf([]kind{up, up, up}).MayDefragment("a0", false), ""},
		{"one is down", clusterOf([]kind{up, up, down}).MayDefragment("a0", false), "Q8: if m0 fails while it is defragmented, 1 of 3 voters still serve, quorum 2"},
		{"one is down, allowed", clusterOf([]kind{up, up, down}).MayDefragment("a0", true), ""},
		{"of two", clusterOf([]kind{up, up}).MayDefragment("a0", false), "Q8: "},
		{"one alone", clusterOf([]kind{up}).MayDefragment("a0", false), "Q8: m0 is the only voter: the cluster serves no clients while it is defragmented"},
		{"one alone, allowed", clusterOf([]kind{up}).MayDefragment("a0", true), ""},
		{"a dead one", clusterOf([]kind{up, up, down}).MayDefragment("a2", true), "member-serves: m2 does not serve"},
		{"a learner beside a single voter", clusterOf([]kind{up, learnerUp}).MayDefragment("a1", false), ""},
		{"nobody", clusterOf([]kind{up}).MayDefragment("ff", true), "member-serves: there is no member ff"},
		{"unknown", (&Cluster{}).MayDefragment("a0", true), "Q0: "},
	} {
		c.check(t)
	}
	c := clusterOf([]kind{up, up, up})
	c.Leader = "a0"
	if v := c.MayDefragment("a0", false); v.Checks[len(v.Checks)-1].ID != "Q18" {
		t.Errorf("the leader: got no note in %+v", v)
	}
}
