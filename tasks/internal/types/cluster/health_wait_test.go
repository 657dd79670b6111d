package cluster

import (
	"errors"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// healthOfStates has the members a, b, c and so on. Each is healthy (+), is down (-), has an alarm (A), has
// lost writes (L), or has other data (D).
func healthOfStates(states string) HealthResults {
	r := HealthResults{OK: !strings.ContainsAny(states, "-AL"), HashEqual: new(!strings.ContainsAny(states, "DL")), ClusterID: "c1", Version: "3.5.0"}
	for i, state := range states {
		id := string(rune('a' + i))
		r.Members = append(r.Members, examine.MemberHealth{ID: id, Name: id, Host: "host-" + id, Serves: state != '-', Healthy: state == '+' || state == 'D', Version: "3.6.16"})
		switch state {
		case 'A':
			r.Alarms, r.Agreeing = append(r.Alarms, id+": NOSPACE"), append(r.Agreeing, id)
		case 'L':
			r.Lacking = append(r.Lacking, id)
		case '+':
			r.Agreeing = append(r.Agreeing, id)
		}
	}
	return r
}

func TestAwaitHealth(t *testing.T) {
	healthy, serving := new("healthy"), new("serving")
	joined := func(before, id string) HealthArgs {
		return HealthArgs{WaitFor: serving, Hash: new(true), AsBefore: healthOfStates(before).Members, Members: []string{id}}
	}
	for i, c := range []struct {
		args               HealthArgs
		done, waits, stops string
	}{
		{HealthArgs{WaitFor: healthy}, "+++", "++- ++D +AD", "++A ++L"},
		{HealthArgs{WaitFor: healthy, AllowAlarms: true}, "+++ ++A", "+-A +AD", "+AL"},
		{HealthArgs{WaitFor: healthy, Members: []string{"host-a", "0B"}}, "++", "+ +++", ""},
		{HealthArgs{WaitFor: healthy, ClusterID: new("c2")}, "", "", "+++ ++-"},
		{HealthArgs{WaitFor: serving}, "+++ AAA", "++- ++D", ""},
		{HealthArgs{WaitFor: serving, Members: []string{"b"}, Version: new("3.6.16")}, "-+- +A+", "+-+ +", ""},
		{HealthArgs{WaitFor: serving, Version: new("3.6.17")}, "", "+++", ""},
		{HealthArgs{WaitFor: serving, Release: new("3.6")}, "", "+++", ""},
		{HealthArgs{WaitFor: serving, AsBefore: healthOfStates("++-").Members}, "++- +A- ++", "+-+", ""},
		{joined("++", "c"), "+++", "++- +-+ ++D +D+ ++A", "+L+ ++L"},
		{joined("+++", "c"), "+++", "+D+", ""}, // a resumed run has seen the new member
		{joined("++-+", "e"), "++-++ ++-D+", "+D-D+", ""},
		{joined("+LA+", "e"), "+LA++", "+LA+D", "LLA++"},
		{joined("+", "a"), "+", "-", ""},
	} {
		for want, all := range map[string]string{"done": c.done, "waits": c.waits, "stops": c.stops} {
			for states := range strings.FieldsSeq(all) {
				if err := awaitHealth(c.args, healthOfStates(states)); (err == nil) != (want == "done") || errors.Is(err, engine.ErrStop) != (want == "stops") {
					t.Errorf("case %d with %s: got %v, want that it %s", i, states, err, want)
				}
			}
		}
	}
	behind := healthOfStates("+++")
	if behind.Lag = 1001; awaitHealth(HealthArgs{WaitFor: serving}, behind) == nil {
		t.Error("a member that is far behind is not waited for")
	}
}
