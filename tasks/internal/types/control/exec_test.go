package control_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/control"
)

// here is this machine as a host.
func here(t *testing.T) conn.Host {
	t.Helper()
	h, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func str(s string) cty.Value { return cty.StringVal(s) }

func words(w ...string) cty.Value {
	var vs []cty.Value
	for _, s := range w {
		vs = append(vs, str(s))
	}
	return cty.ListVal(vs)
}

func codes(n int64) cty.Value { return cty.ListVal([]cty.Value{cty.NumberIntVal(n)}) }

func TestExecLaws(t *testing.T) {
	tests := []struct {
		name    string
		already bool
		args    func(dir string) map[string]cty.Value
	}{
		{"creates", false, func(dir string) map[string]cty.Value {
			return map[string]cty.Value{"argv": words("touch", dir+"/f"), "creates": str(dir + "/f")}
		}},
		{"has created", true, func(dir string) map[string]cty.Value {
			return map[string]cty.Value{"argv": words("touch", dir+"/there"), "creates": str(dir + "/there")}
		}},
		{"a shell with all it takes", false, func(dir string) map[string]cty.Value {
			return map[string]cty.Value{
				"shell": str(`cat >> "$F"; echo done; echo aside >&2`), "stdin": str("line\n"), "dir": str(dir),
				"env": cty.MapVal(map[string]cty.Value{"F": str("f")}), "creates": str(dir + "/f"),
			}
		}},
		{"unless", false, func(dir string) map[string]cty.Value {
			return map[string]cty.Value{"argv": words("touch", "f"), "unless": str("test -e f"), "dir": str(dir)}
		}},
		{"unless succeeds", true, func(dir string) map[string]cty.Value {
			return map[string]cty.Value{"argv": words("touch", "there"), "unless": str("test -e there"), "dir": str(dir)}
		}},
		{"a script", false, func(dir string) map[string]cty.Value {
			return map[string]cty.Value{"script": str("#!/bin/sh\ntouch \"$1\""), "argv": words(dir + "/f"), "creates": str(dir + "/f")}
		}},
		{"reads", false, func(dir string) map[string]cty.Value {
			return map[string]cty.Value{"argv": words("ls", dir), "read_only": cty.True}
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "there"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			enginetest.Run(t, control.Exec(), enginetest.Case{
				Host: here(t), Args: test.args(dir), Already: test.already, NotSettled: []string{"stdout", "stderr"},
				Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
			})
		})
	}
}

func TestExecCheck(t *testing.T) {
	tests := map[string]struct {
		args map[string]cty.Value
		want string
	}{
		"neither":     {nil, "argument argv"},
		"both":        {map[string]cty.Value{"argv": words("ls"), "shell": str("ls")}, "argument shell"},
		"empty list":  {map[string]cty.Value{"argv": cty.ListValEmpty(cty.String)}, "argument argv"},
		"empty name":  {map[string]cty.Value{"argv": words("", "x")}, "argument argv"},
		"zero byte":   {map[string]cty.Value{"argv": words("ls", "a\x00b")}, "argument argv"},
		"bad env":     {map[string]cty.Value{"shell": str("ls"), "env": cty.MapVal(map[string]cty.Value{"A=B": str("c")})}, "argument env"},
		"a path":      {map[string]cty.Value{"script": str("scripts/a.sh")}, "argument script"},
		"large":       {map[string]cty.Value{"script": str("#!/bin/sh\n" + strings.Repeat("#", 100<<10))}, "argument script"},
		"no unless":   {map[string]cty.Value{"shell": str("ls"), "unless": str(" ")}, "argument unless"},
		"read unless": {map[string]cty.Value{"shell": str("ls"), "read_only": cty.True, "unless": str("ls")}, "argument unless"},
		"read writes": {map[string]cty.Value{"shell": str("ls"), "read_only": cty.True, "creates": str("/a")}, "argument creates"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			err := control.Exec().Check(enginetest.Args(control.Exec(), test.args))
			var wrong *engine.ArgError
			if !errors.As(err, &wrong) || !strings.HasPrefix(err.Error(), test.want+":") {
				t.Errorf("got %v, want an ArgError that begins with %q", err, test.want)
			}
		})
	}
}

func TestExecEffect(t *testing.T) {
	for readOnly, want := range map[bool]engine.Effect{true: engine.Read, false: engine.Change} {
		args := enginetest.Args(control.Exec(), map[string]cty.Value{"shell": str("true"), "read_only": cty.BoolVal(readOnly)})
		if got := control.Exec().EffectOf(args); got != want {
			t.Errorf("read_only = %t: got effect %s, want %s", readOnly, got, want)
		}
	}
}

func TestExecAnswers(t *testing.T) {
	tests := map[string]struct {
		args map[string]cty.Value
		out  string // of stdout
		code int64
		want string // of the error
	}{
		"arguments are not for a shell": {map[string]cty.Value{"argv": words("printf", "%s|", "a b", "$HOME", "*")}, "a b|$HOME|*|", 0, ""},
		"an allowed exit code":          {map[string]cty.Value{"shell": str("exit 3"), "success_codes": codes(3)}, "", 3, ""},
		"a script has its text, arguments and input": {
			map[string]cty.Value{"script": str("#! /usr/bin/env sh\nprintf '%s|' '$x\\ā`' \"$@\"\n" + strings.Repeat("#\n", 45000) + "cat\n"), "argv": words("", "a b"), "stdin": str("in")},
			"$x\\ā`||a b|in", 0, "",
		},
		"a script has the options of its first line": {map[string]cty.Value{"script": str("#!/bin/sh -e\nfalse\ntrue\n")}, "", 0, "exited with code 1"},
		"a relative path": {map[string]cty.Value{"argv": words("./scripts/none.sh")}, "", 0, `write script = file("scripts/none.sh")`},
		"another exit code": {
			map[string]cty.Value{"shell": str("echo one >&2; echo why >&2; exit 3")},
			"", 0,
			"sh: echo one >&2; echo why >&2; exit 3 exited with code 3: why",
		},
		"zero, where it is not listed": {map[string]cty.Value{"shell": str("true"), "success_codes": codes(3)}, "", 0, "sh: true exited with code 0"},
		"no text on stdout":            {map[string]cty.Value{"shell": str(`printf '\377'`)}, "", 0, "stdout is not UTF-8 text"},
		"no text on stderr":            {map[string]cty.Value{"shell": str(`printf '\377' >&2`)}, "", 0, "stderr is not UTF-8 text"},
		"too much":                     {map[string]cty.Value{"shell": str(`head -c 2000000 /dev/zero | tr '\0' a`)}, "", 0, "wrote more than 1048576 bytes"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			typ := control.Exec()
			args := enginetest.Args(typ, test.args)
			l := engine.Look{Host: here(t)}
			s, err := typ.Observe(t.Context(), l, args)
			if err != nil {
				t.Fatal(err)
			}
			r, err := typ.Apply(t.Context(), engine.Hands{Look: l, Host: here(t)}, args, s)
			if test.want != "" {
				if err == nil || !strings.Contains(err.Error(), test.want) || !errors.Is(err, engine.ErrDefinite) {
					t.Fatalf("got %v, want an error that is definite, with %q", err, test.want)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			code, _ := r.GetAttr("exit_code").AsBigFloat().Int64()
			if out := r.GetAttr("stdout").AsString(); out != test.out || code != test.code {
				t.Errorf("got %q and %d, want %q and %d", out, code, test.out, test.code)
			}
		})
	}
}

// TestExecReadFails expects a read that ends badly to be an error of looking.
func TestExecReadFails(t *testing.T) {
	typ := control.Exec()
	args := enginetest.Args(typ, map[string]cty.Value{"shell": str("echo no >&2; exit 1"), "read_only": cty.True})
	if _, err := typ.Observe(t.Context(), engine.Look{Host: here(t)}, args); err == nil || !strings.Contains(err.Error(), "exited with code 1: no") {
		t.Errorf("got %v, want the exit code and the last words", err)
	}
}

// TestExecCannotSettle expects that without creates nobody guesses.
func TestExecCannotSettle(t *testing.T) {
	typ := control.Exec()
	args := enginetest.Args(typ, map[string]cty.Value{"shell": str("true")})
	found, _, err := typ.Settle(t.Context(), engine.Look{Host: here(t)}, args, engine.State{})
	if err == nil {
		t.Errorf("got %q, want an error", found)
	}
}

// TestExecLeftOut expects that a resumed rehearsal does not run the command in unless.
func TestExecLeftOut(t *testing.T) {
	typ, dir := control.Exec().StandIn(), t.TempDir()
	args := enginetest.Args(typ, map[string]cty.Value{"shell": str("true"), "unless": str("touch f"), "dir": str(dir)})
	before := enginetest.Tree(t, dir)
	if found, _, err := typ.Settle(t.Context(), engine.Look{Host: here(t)}, args, engine.State{}); found != engine.Partial || enginetest.Tree(t, dir) != before {
		t.Errorf("got %q, %v; want partial, and no file", found, err)
	}
}

func TestExecNeedsAHost(t *testing.T) {
	typ := control.Exec()
	args := enginetest.Args(typ, map[string]cty.Value{"shell": str("true")})
	if _, err := typ.Observe(t.Context(), engine.Look{}, args); err == nil || !strings.Contains(err.Error(), "on = localhost") {
		t.Errorf("got %v, want an error that says on = localhost", err)
	}
}

func TestExecInAPlan(t *testing.T) {
	typ := control.Exec()
	tests := map[string]string{
		"a b":               "sh: a b",
		"set -e\nrm -f x\n": "sh: set -e …",
		"\n\n  touch f  \n": "sh: touch f",
	}
	for shell, want := range tests {
		args := enginetest.Args(typ, map[string]cty.Value{"shell": str(shell)})
		planned, r := typ.Plan(engine.Planning{World: &world.World{}}, args, engine.State{})
		if planned.Summary != want || !planned.Needed || r.GetAttr("stdout").IsKnown() {
			t.Errorf("%q: got %q, needed %t, %#v; want %q, needed, unknown", shell, planned.Summary, planned.Needed, r, want)
		}
	}
}

// TestExecCreatesOnce: a plan knows that a program has created its path for the tasks after it.
func TestExecCreatesOnce(t *testing.T) {
	typ, w := control.Exec(), &world.World{}
	args := enginetest.Args(typ, map[string]cty.Value{"shell": str("make"), "creates": str("/made")})
	planned, results := typ.Plan(engine.Planning{World: w}, args, engine.State{})
	if want := `sh: make, unless "/made" exists`; planned.Summary != want || !planned.Needed {
		t.Errorf("without a look at the host: got %+v, want %s", planned, want)
	}
	typ.Advance("a", "task.a", args, results, w)
	state, err := typ.Observe(t.Context(), engine.Look{Host: present{}}, args)
	if err != nil || !w.Hosts["a"].IsPresent("/made") {
		t.Fatal(err, "the path is not in the model")
	}
	if planned, _ = typ.Plan(engine.Planning{World: w}, args, state); planned.Needed {
		t.Errorf("after the first: got %+v", planned)
	}
}

// present is a host in a plan on which every path exists.
type present struct{ conn.Reader }

func (present) Stat(context.Context, string) (conn.Info, error) {
	return conn.Info{}, engine.ErrPresent
}
