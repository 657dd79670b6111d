package lease

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

var prod = engine.Cluster{Name: "prod", Endpoints: []string{"http://a:2379"}}

func nthRun(n int) string { return fmt.Sprintf("20270101T000000Z-%04x", n) }

func TestNotesAreUntrusted(t *testing.T) {
	head := `{"v":1,"cluster":"prod","run":"` + nthRun(1) + `"`
	for _, line := range []string{
		"", "null", head,
		head + `,"v":2}`,
		head + `,"run":"../other"}`,
		head + `,"members":7}`,
		head + `,"taken_over_by":{"run":"x y"}}`,
		head + `,"taken_over_by":{"run":"` + nthRun(1) + `"}}`,
	} {
		if got := parseNotes([]string{line}, prod); len(got) > 0 {
			t.Errorf("%s: got %v, want no note", line, got)
		}
	}
	line := head + `,"later":1,"user":"a\u001b\n\u202eda","cluster_id":"x y","host_vars":{"v":["\rb"]},"machine":"` + strings.Repeat("m", 999) + `"}`
	n := parseNotes([]string{line}, prod).listNotes()[0]
	if n.User != "ada" || n.ClusterID != "" || n.HostVars["v"][0] != "b" || len(n.Machine) != maxText {
		t.Errorf("got %#v, want short texts without control characters", n)
	}
}

func TestNotesArePerCluster(t *testing.T) {
	f := newNoteFile(prod, Note{RunID: nthRun(1)})
	for cluster, want := range map[string]bool{
		"renamed https://a:2379": true,
		"prod http://new:2379":   true,
		"prod http://a:2479":     false,
		"events http://a:2479":   false,
		"events http://b:2379":   false,
	} {
		words := strings.Fields(cluster)
		if got := f.belongsTo(engine.Cluster{Name: words[0], Endpoints: words[1:]}); got != want {
			t.Errorf("%s: got %t, want %t", cluster, got, want)
		}
	}
}

func TestNotesAreBounded(t *testing.T) {
	files := noteFiles{}
	write := func(n Note) {
		files.add(newNoteFile(prod, n))
		files = files.prune("")
	}
	by := &history.Takeover{RunID: nthRun(9999)}
	write(Note{RunID: nthRun(0)})
	write(Note{RunID: nthRun(1)})
	write(Note{RunID: nthRun(1), TakenOverBy: by})
	for i := 2; i < 200; i++ {
		write(Note{RunID: nthRun(i), End: "ok"})
	}
	if got := FindTakeover(files.listNotes(), nthRun(1)); got == nil || got.RunID != by.RunID || len(files) != keptNotes+3 {
		t.Errorf("after ordinary runs: got the takeover %v and %d files", got, len(files))
	}
	for i := 200; i < 400; i++ {
		write(Note{RunID: nthRun(i), TakenOverBy: by})
	}
	notes := files.listNotes()
	if want := 1 + keptNotes + keptTakeovers; len(files) != want {
		t.Errorf("got %d files, want %d", len(files), want)
	}
	for run, want := range map[int]bool{0: false, 1: true, 200: true, 399: true, 400: false} {
		if got := FindTakeover(notes, nthRun(run)) != nil; got != want {
			t.Errorf("run %d counts as taken over: got %t, want %t", run, got, want)
		}
	}
	if first := slices.IndexFunc(notes, Note.IsUnfinished); first != len(notes)-1 {
		t.Errorf("got note %d as unfinished, want only the oldest", first)
	}
}

func TestNotesOfNamesake(t *testing.T) {
	f := newNoteFile(prod, Note{RunID: nthRun(1), ClusterID: "a1"})
	for cluster, want := range map[string]bool{
		"a1 http://moved:2379": true,
		"b2 http://a:2379":     true, // after a restore
		"b2 http://other:2379": false,
	} {
		words := strings.Fields(cluster)
		if got := f.belongsTo(engine.Cluster{Name: "prod", ID: words[0], Endpoints: words[1:]}); got != want {
			t.Errorf("%s: got %t, want %t", cluster, got, want)
		}
	}
}
