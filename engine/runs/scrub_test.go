package runs

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/zclconf/go-cty/cty"
)

func TestScrubForms(t *testing.T) {
	const secret = `p&ss'w"rd/+ß`
	var s Scrubber
	s.AddValue(cty.ObjectVal(map[string]cty.Value{
		"open":   cty.StringVal("nothing"),
		"hidden": cty.ListVal([]cty.Value{cty.StringVal(secret)}).Mark(engine.Sensitive),
	}))
	for _, form := range []string{
		secret, base64.StdEncoding.EncodeToString([]byte(secret)), url.QueryEscape(secret),
		fmt.Sprintf("%x", sha256.Sum256([]byte(secret))), fmt.Sprintf("%x", sha256.Sum256([]byte(secret+"\n"))),
		strings.ReplaceAll(secret, "'", `'\''`), `p&ss'w\"rd/+ß`, `p\u0026ss'w\"rd/+ß`,
	} {
		if got, want := s.String("a "+form+" b nothing"), "a (sensitive) b nothing"; got != want {
			t.Errorf("%q: got %q, want %q", form, got, want)
		}
	}
	s.Add("abc")
	if got := s.String("abc"); got != "abc" {
		t.Errorf("a secret of three bytes: got %q", got)
	}
}

// Every way of cutting the text into three writes gives the same.
func TestScrubWriterSplit(t *testing.T) {
	var s Scrubber
	s.Add("secret")
	s.Add("secretary")
	s.Add("tsec")
	const text = "x secret y secretary z secretsecre\n"
	want := "x (sensitive) y (sensitive) z (sensitive)secre\n"
	if got := s.String(text); got != want {
		t.Fatalf("whole: got %q, want %q", got, want)
	}
	for i := 0; i <= len(text); i++ {
		for j := i; j <= len(text); j++ {
			var b strings.Builder
			w := s.Writer(&b)
			for _, part := range []string{text[:i], text[i:j], text[j:]} {
				if n, err := w.Write([]byte(part)); err != nil || n != len(part) {
					t.Fatal(n, err)
				}
			}
			if err := w.Flush(); err != nil {
				t.Fatal(err)
			}
			if strings.Contains(b.String(), "secret") {
				t.Fatalf("cut at %d and %d: got %q", i, j, b.String())
			}
		}
	}
}

func TestScrubLines(t *testing.T) {
	var s Scrubber
	s.Add("first line\r\nsecond line\n")
	want(t, "a diff", s.String("+first line\n+second line\n"), "+(sensitive)\n+(sensitive)\n")
}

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
