package runs

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Wherever a secret is from, a task that sees it or its SHA-256 gets neither into the journal or the events.
func TestSecretsOfEachSource(t *testing.T) {
	const secret = "correct horse"
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))
	seen, marked := "saw "+secret+" "+sum, cty.StringVal(secret).Mark(engine.Sensitive)
	for _, source := range []string{"variable", "hook", "argument", "host"} {
		t.Run(source, func(t *testing.T) {
			b := newBench(t)
			p, key, planned := b.hooked(), str("one"), engine.Planned{Needed: true, Summary: seen}
			switch inputs := []engine.Input{{Name: "in", Value: marked, Sensitive: true}}; source {
			case "variable":
				p.Inputs = inputs
			case "hook":
				p.Hooks[0].Inputs = inputs
			case "argument":
				key = lit(marked)
			case "host":
				planned.Secrets = []string{secret}
			}
			quote := engine.Define(engine.Spec[countArgs, string, struct{}]{
				Name: "quote", Doc: "Quotes a secret.", Effect: engine.Change, Where: engine.Controller,
				Observe: func(context.Context, engine.Look, countArgs) (string, error) { return seen, nil },
				Plan:    func(engine.Planning, countArgs, string) (engine.Planned, struct{}) { return planned, struct{}{} },
				Apply: func(context.Context, engine.Hands, countArgs, string) (struct{}, error) {
					return struct{}{}, errors.New(seen)
				},
				Settle: func(context.Context, engine.Look, countArgs, string) (engine.Settlement, struct{}, error) {
					return engine.NotDone, struct{}{}, nil
				},
				Advance: func(string, string, countArgs, struct{}, *world.World) {},
			})
			p.Phases[0].Tasks = []*engine.Task{task(quote, "quote", map[string]engine.Expr{"key": key})}
			o := Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state})
			wantCode(t, o, ExitFailed)
			want(t, "cause", o.Failure.Cause, "saw (sensitive) (sensitive)")
			recorded, err := os.ReadFile(filepath.Join(b.record().Dir, "journal"))
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(fmt.Sprint(string(recorded), b.events)) {
				if strings.Contains(line, secret) || strings.Contains(line, sum) {
					t.Errorf("the secret or its sum is in %s", line)
				}
			}
		})
	}
}
