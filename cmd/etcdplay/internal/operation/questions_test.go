package operation

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// silent is a view that shows nothing.
type silent struct{}

func (silent) Findings(engine.Diagnostics, map[string][]byte) {}
func (silent) Notice(_, _, _ string)                          {}
func (silent) Select(advice.Selection)                        {}
func (silent) Scrub(func(string) string)                      {}

// TestTypedQuestions holds that what has to be typed is answered by nothing else.
func TestTypedQuestions(t *testing.T) {
	q := runs.Question{Address: "task.sure", Text: "All is lost?", Typed: "lose 7 revisions"}
	for _, c := range []struct {
		name  string
		req   Request
		typed string // "" if nobody is there
		ok    bool
		fails string
	}{
		{"typed", Request{}, "lose 7 revisions", true, ""},
		{"typed, with --yes", Request{Yes: true}, "lose 7 revisions", true, ""},
		{"yes", Request{}, "yes", false, ""},
		{"almost", Request{}, "lose 70 revisions", false, ""},
		{"given", Request{Confirm: []string{"x", "lose 7 revisions"}}, "", true, ""},
		{"another given", Request{Confirm: []string{"lose 8 revisions"}}, "no", false, ""},
		{"rehearsed", Request{Rehearsal: true}, "", true, ""},
		{"nobody, and --yes", Request{Yes: true}, "", false, `use --confirm="lose 7 revisions"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			op := &Operation{Request: c.req, Binding: &Binding{site: site.New(nil, silent{})}}
			if c.typed != "" {
				op.site.Ask = func(context.Context, runs.Question) (string, bool, error) { return c.typed, true, nil }
			}
			_, ok, err := op.answerTask(t.Context(), q)
			if ok != c.ok || (err == nil) != (c.fails == "") || err != nil && !strings.Contains(err.Error(), c.fails) {
				t.Errorf("got %v, %v", ok, err)
			}
		})
	}
}

// TestQuestionIsToldWhenAsked holds that a notice about a question does not wait for the answer:
// here, the answer comes only after it.
func TestQuestionIsToldWhenAsked(t *testing.T) {
	told := make(chan struct{}, 3)
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { told <- struct{}{} }))
	defer server.Close()
	inv, ds := inventory.Load("inventory.hcl", fmt.Appendf(nil, "inventory {\n  language = 1\n}\nhost \"h\" {\n  address = \"127.0.0.1\"\n}\n"+
		"cluster \"c\" {\n  members = [\"h\"]\n}\nnotify \"n\" {\n  url = %q\n  on = [\"question\"]\n}\n", server.URL))
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	op := &Operation{Binding: &Binding{site: site.New(nil, silent{}), Program: &engine.Program{Notices: inv.Notices}, Scrub: &runs.Scrubber{}}}
	op.notices = op.startNotices()
	op.site.Ask = func(context.Context, runs.Question) (string, bool, error) {
		select {
		case <-told:
			return "yes", true, nil
		case <-time.After(time.Minute):
			return "", false, errors.New("no notice has come")
		}
	}
	for _, typed := range []string{"", "yes"} {
		if _, yes, err := op.answerTask(t.Context(), runs.Question{Text: "Sure?", Typed: typed}); !yes || err != nil {
			t.Errorf("%q: got %t, %v", typed, yes, err)
		}
	}
	op.Yes = true
	_, yes, err := op.answerTask(t.Context(), runs.Question{Text: "Sure?"})
	if op.notices.finish(nil); !yes || err != nil || len(told) > 0 {
		t.Errorf("--yes: got %t, %v, and %d notices", yes, err, len(told))
	}
}

// TestPlanCommand checks the command that a notice names for a run that could not begin.
func TestPlanCommand(t *testing.T) {
	got := planCommand(runs.Invocation{
		Dir: "/site", Playbook: "backup", Inventory: "inv.hcl", Cluster: "demo", VarsFiles: []string{"/etc/v.hcl"}, Vars: []string{"ticket=OPS 7"},
	})
	if want := "etcdplay plan backup --inventory /site/inv.hcl --cluster demo --vars-file /etc/v.hcl --var 'ticket=OPS 7'"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
