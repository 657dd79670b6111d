package systemd

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestMemberAction holds what the top of a plan says about a member's unit. A member that
// ends again and again may be seen while it starts, and must not make two plans differ.
func TestMemberAction(t *testing.T) {
	for _, c := range []struct {
		state, active, sub string
		want               engine.Action
	}{
		{"masked", "active", "running", engine.Action{Do: "stop etcd on", Whom: "a"}},
		{"masked", "activating", "start", engine.Action{}},
		{"masked", "activating", "auto-restart", engine.Action{}},
		{"started", "inactive", "dead", engine.Action{Do: "start etcd on", Whom: "a"}},
		{"restarted", "active", "running", engine.Action{Do: "restart etcd on", Whom: "a"}},
	} {
		if got := memberAction(unitArgs{State: c.state}, unitState{Active: c.active, Sub: c.sub}, "a"); got != c.want {
			t.Errorf("%s, %s (%s): got %+v, want %+v", c.state, c.active, c.sub, got, c.want)
		}
	}
}
