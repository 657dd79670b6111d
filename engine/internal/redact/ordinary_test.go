package redact

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

var (
	opaque, builtIn   = &engine.Type{Opaque: true}, &engine.Type{}
	ordinaryPasswords = []string{"etcd", "etcd\n", "member", "2379", "true", "root", "resume", "fra7-db", "swordfish", "4711", "lib"}
)

func newScrubber(passwords ...string) *Scrubber {
	s, p := &Scrubber{}, &engine.Program{Hosts: []engine.HostSpec{{Name: "fra7-db-2"}}}
	for _, password := range passwords {
		p.Inputs = append(p.Inputs, engine.Input{Value: cty.StringVal(password), Sensitive: true})
	}
	AddProgram(s, p)
	return s
}

func object(name, text string) cty.Value {
	return cty.ObjectVal(map[string]cty.Value{name: cty.StringVal(text)})
}

func TestOwnTextKeepsOrdinarySecrets(t *testing.T) {
	const text = "member 8e9e4711c52164d6 on fra7-db-2:2379 has /root/swordfish/lib/etcd, true; run `etcdplay resume`"
	const state = `{"member":"` + text + `","swordfish":true,"port":2379}`
	for _, password := range ordinaryPasswords {
		s := newScrubber(password)
		if got := s.String(text); got != text {
			t.Errorf("%q: got the message %q", password, got)
		}
		if got := string(State(s, builtIn, []byte(state))); got != state {
			t.Errorf("%q: got the state %s", password, got)
		}
		if MarkResults(s, builtIn, object("data_dir", text)).ContainsMarked() {
			t.Errorf("%q: the result is withheld", password)
		}
	}
}

func TestOutsideTextLosesOrdinarySecrets(t *testing.T) {
	for _, password := range ordinaryPasswords {
		s, plain := newScrubber(password), strings.TrimSpace(password)
		text := "saw /a/" + plain
		diff := &engine.Diff{After: text}
		plan := &planner.Plan{
			Program: &engine.Program{},
			Entries: []planner.Entry{
				{Definition: opaque, Results: object("stdout", text), Summary: text},
				{Definition: builtIn, Diff: diff, Details: []engine.Detail{{Name: "value", Value: text}}},
			},
			Outputs: []planner.PlannedOutput{{Value: cty.StringVal(text)}},
		}
		s.MaskPlan(plan)
		if diff.After != text {
			t.Errorf("%q: the task's own diff was changed", password)
		}
		for source, got := range map[string]string{
			"summary":  plan.Entries[0].Summary,
			"diff":     plan.Entries[1].Diff.After,
			"detail":   plan.Entries[1].Details[0].Value,
			"output":   plan.Outputs[0].Value.AsString(),
			"stderr":   Error(s, builtIn, errors.New("tar exited with code 1: "+text)).Error(),
			"response": Error(s, builtIn, errors.New("GET was answered with 403 Forbidden: "+text)).Error(),
			"log":      Error(s, builtIn, errors.New("Last lines of its journal:\n\n  "+text)).Error(),
			"check":    s.Message("It has failed ([2027-01-02 03:04:05 UTC] " + text + ")"),
			"state":    string(State(s, builtIn, fmt.Appendf(nil, `{"file":%q}`, text+"\n"))),
			"base64":   s.String("saw /a/" + base64.StdEncoding.EncodeToString([]byte(plain))),
		} {
			if !strings.Contains(got, "saw /a/(sensitive)") {
				t.Errorf("%q in the %s: got %q", password, source, got)
			}
		}
		for source, got := range map[string]cty.Value{
			"command": MarkResults(s, opaque, object("answer", text)),
			"log":     MarkResults(s, builtIn, object("lines", text)),
			"file":    MarkArguments(s, builtIn, object("content", text)),
			"output":  MarkOutput(s, cty.StringVal(text)),
		} {
			if !got.ContainsMarked() {
				t.Errorf("%q in the %s would be stored", password, source)
			}
		}
	}
}

func TestRestoreState(t *testing.T) {
	const damaged = `{"(sensitive)":"/var/lib/(sensitive)"}`
	for want, s := range map[string]*Scrubber{
		`{"etcd":"/var/lib/etcd"}`: newScrubber("etcd\n", "Zq9-strong-x7"),
		damaged:                    newScrubber("etcd", "root"),
	} {
		if got := string(RestoreState(s, []byte(damaged))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOrdinarySecretsRevealNoOthers(t *testing.T) {
	s := newScrubber("etcd", "pass", "Zq9-etcd-x7", "swordfish")
	if got, want := s.String("/a/Zq9-etcd-x7 swordfish"), "/a/(sensitive) (sensitive)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := s.outside("Zq9-etcd-x7\npassword=other\n"), "(sensitive)\n(sensitive)word=(sensitive)\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
