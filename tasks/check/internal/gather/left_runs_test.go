package gather

import (
	"context"
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

func TestAddNotes(t *testing.T) {
	for name, c := range map[string]struct {
		known           []facts.Run
		note            runs.Note
		isLeft, isGoing bool
	}{
		"unfinished":         {isLeft: true},
		"holds the run lock": {known: []facts.Run{{ID: "r1", Going: true}}, isGoing: true},
		"ended":              {note: runs.Note{End: "ok"}},
		"open here, and taken over": {
			known: []facts.Run{{ID: "r1", Open: true}}, note: runs.Note{TakenOverBy: &runs.Takeover{RunID: "r2"}}, isLeft: true,
		},
	} {
		f := facts.Facts{Runs: c.known, Hosts: []*facts.Host{{HeldBy: "r1"}}}
		c.note.RunID = "r1"
		addNotes(&f, []runs.Note{c.note})
		if got := f.FindLeftRun("r1") != nil; got != c.isLeft {
			t.Errorf("%s: got left = %v, want %v", name, got, c.isLeft)
		}
		if len(f.Runs) != 1 || f.Runs[0].Open || f.Runs[0].Going != c.isGoing {
			t.Errorf("%s: got %+v, want one run that is not open, with Going = %v", name, f.Runs, c.isGoing)
		}
	}
}

func TestNotesAfterSlowLogin(t *testing.T) {
	for masker, want := range map[string]int{"": 0, "own": 0, "unknown": 1} {
		g := Reading{Facts: facts.Facts{Runs: []facts.Run{{ID: "own"}}, Hosts: []*facts.Host{{HeldBy: masker}}}}
		g.options.ReadNotes = func(context.Context) []runs.Note { return []runs.Note{{RunID: masker}} }
		g.refreshNotes(t.Context(), nil)
		if len(g.notes) != want {
			t.Errorf("with the mask of run %q: got %d notes, want %d", masker, len(g.notes), want)
		}
	}
}
