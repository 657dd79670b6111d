package systemd

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// shellHost has a container that has got ETCD_MAX_WALS from a shell, and also the mount of /srv if hasMount.
type shellHost struct {
	conn.Reader
	hasMount bool
}

func (shellHost) Name() string                                     { return "a" }
func (shellHost) ReadFile(context.Context, string) ([]byte, error) { return []byte("$DATA"), nil }

func (h shellHost) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	said, data, wals := "", "/other", "null"
	for _, word := range c.Argv {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "DATA":
			data = value
		case "ETCD_MAX_WALS":
			wals = value
		}
	}
	if !h.hasMount {
		data = "/srv"
	}
	switch {
	case slices.Contains(c.Argv, "ps"):
		said = "id"
	case slices.Contains(c.Argv, "container"):
		said = `[{"Config": {"Env": ["ETCD_MAX_WALS=9"], "Labels": {"com.docker.compose.project": "p"}}, "Mounts": [{"Source": "/srv", "Destination": "/d", "RW": true}]}]`
	case slices.Contains(c.Argv, "config"):
		said = "services: {etcd: {volumes: ['" + data + ":/d'], environment: {ETCD_MAX_WALS: " + wals + "}}}"
	}
	return conn.Result{Stdout: []byte(said)}, nil
}

func TestNextContainer(t *testing.T) {
	const unit = "compose:/s/compose.yaml?project=p#etcd"
	edit := func(flag string) engine.Step {
		results := cty.ObjectVal(map[string]cty.Value{"settings": cty.ListVal([]cty.Value{cty.StringVal(flag)})})
		return engine.Step{Purpose: engine.EditsSettings, State: []byte("{}"), Results: results}
	}
	for name, c := range map[string]struct {
		state                                           string
		earlier                                         engine.Step
		isPlan, resumes, rollsBack, hasMount, isRefused bool
	}{
		"a plan":                      {state: "restarted", isPlan: true, isRefused: true},
		"the plan of a resume":        {state: "restarted", isPlan: true, resumes: true},
		"a mask":                      {state: "masked", isRefused: true},
		"a start":                     {state: "started", isRefused: true},
		"no new container":            {state: "enabled"},
		"a start after its own stop":  {state: "started", earlier: engine.Step{Purpose: engine.RunsUnit, State: []byte(`{"member":true,"stops":true}`)}},
		"its own edit":                {state: "restarted", earlier: edit("max-wals")},
		"another edit":                {state: "restarted", earlier: edit("pre-vote"), isRefused: true},
		"a rollback":                  {state: "restarted", rollsBack: true},
		"a rollback without the data": {state: "restarted", rollsBack: true, hasMount: true, isRefused: true},
	} {
		a := unitArgs{Unit: unit, State: c.state}
		l := engine.Look{Host: shellHost{hasMount: c.hasMount}, Cluster: engine.Cluster{Unit: unit, DataDir: "/srv"}, RollsBack: c.rollsBack, Resumes: c.resumes}
		if !c.isPlan {
			l.Earlier = func() ([]engine.Step, error) { return []engine.Step{c.earlier}, nil }
		}
		n, err := observeContainer(t.Context(), l, a)
		refusal := guardMember("a", a, memberState{container: n}, &world.World{}).Err()
		if c.isPlan && refusal == nil {
			refusal = precheckMember(t.Context(), l, a, &world.World{})
		}
		if err != nil || (refusal != nil) != c.isRefused {
			t.Errorf("%s: got the refusal %v, and %v", name, refusal, err)
		}
	}
}
