package systemd

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/plantest"
)

const (
	service = "[Service]\nType=oneshot\nExecStart=/bin/true\n"
	timer   = "[Timer]\nOnCalendar=daily\n\n[Install]\nWantedBy=timers.target\n"
)

func timerOf(service, timer string) timerArgs {
	return timerArgs{Name: "nightly", Service: &service, Timer: &timer}
}

func TestTimerCheck(t *testing.T) {
	absent := "absent"
	for _, test := range []struct {
		args timerArgs
		want string
	}{
		{timerOf(service, timer), ""},
		{timerArgs{Name: "nightly", State: &absent}, ""},
		{timerArgs{Name: "nightly"}, "Set the content"},
		{timerOf("ExecStart=/bin/true\n", timer), "section"},
		{timerOf(service, "[Unit]\n"), "no section [Timer]"},
		{timerOf(service, "[Timer]\nOnCalendar=daily\n"), "would not start at boot"},
	} {
		got := ""
		if err := checkTimer(test.args); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

func TestTimerPlan(t *testing.T) {
	args, absent := timerOf(service, timer), "absent"
	gone := timerArgs{Name: "nightly", State: &absent}
	written := [2]timerFile{{Exists: true, SHA256: conn.HashText(service)}, {Exists: true, SHA256: conn.HashText(timer)}}
	installed := timerState{Files: written, Enabled: true, Active: true}
	changed := installed
	changed.Files[1].SHA256 = "other"
	for name, test := range map[string]struct {
		args  timerArgs
		state timerState
		diffs int // -1 if there is nothing to do
	}{
		"new":           {args, timerState{}, 2},
		"up to date":    {args, installed, -1},
		"another time":  {args, changed, 1},
		"not enabled":   {args, timerState{Files: written, Active: true}, 0},
		"not reloaded":  {args, timerState{Files: written, Enabled: true, Active: true, Reload: true}, 0},
		"remove":        {gone, installed, 2},
		"removed":       {gone, timerState{}, -1},
		"a stamp stays": {gone, timerState{Left: []string{"stamp"}}, 0},
	} {
		planned, r := planTimer(plantest.Planning(&world.World{}), test.args, test.state)
		if needed := test.diffs >= 0; planned.Needed != needed || r.Changed != needed || len(planned.Diffs) != max(test.diffs, 0) {
			t.Errorf("%s: got %+v, want %d files", name, planned, test.diffs)
		}
	}
	running := installed
	running.Running = true
	if guardTimer("", gone, running, nil).Err() == nil || guardTimer("", args, running, nil).Err() != nil {
		t.Error("a timer whose service runs can be changed, and not removed")
	}
}
