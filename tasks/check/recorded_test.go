package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/rogpeppe/go-internal/diff"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

var update = flag.Bool("update", false, "rewrite testdata/drills.txt, and add the recordings in $ETCDPLAY_RECORD")

const recordingsFile, expectedFile = "testdata/drills.json.zst", "testdata/drills.txt"

// TestRecordedFacts judges what checks have read during drills on genuine clusters.
func TestRecordedFacts(t *testing.T) {
	drills := readRecordings(t)
	if dir := os.Getenv("ETCDPLAY_RECORD"); dir != "" && *update {
		addRecordings(t, drills, dir)
	}
	var got []byte
	for _, name := range slices.Sorted(maps.Keys(drills)) {
		got = fmt.Appendf(got, "%s\n", name)
		for i, f := range drills[name] {
			recorded := fixture{f}
			if f.Sources.Sources == nil { // older recordings have only the destinations
				recorded.listSources()
			}
			r := judge(recorded.Facts)
			got = fmt.Appendf(got, "  check %d: %s", i+1, listDecisions(r))
			for _, found := range r.Findings {
				if !strings.HasSuffix(found.Cause, ".") || !strings.HasSuffix(found.Cure, ".") {
					t.Errorf("%s: a sentence is missing in %+v", name, found)
				}
			}
		}
	}
	if *update {
		must(t, os.WriteFile(expectedFile, got, 0o644))
	}
	want, err := os.ReadFile(expectedFile)
	must(t, err)
	if !bytes.Equal(got, want) {
		t.Errorf("if this change is intended, run the test with -update:\n%s", diff.Diff("want", want, "got", got))
	}
}

// listDecisions has the next step of repair and all findings, without sentences. It leaves out the known bugs of
// versions, which change with each release of etcd.
func listDecisions(r Report) string {
	_, next, _ := r.ChooseRemedy(func(Remedy) bool { return false })
	text := cmp.Or(next.Command, "no step") + "\n"
	for _, f := range r.Findings {
		if strings.HasPrefix(f.Code, "version") {
			continue
		}
		text += fmt.Sprintf("    %s %s %s", f.Level, f.Code, f.About)
		if f.Need != "" {
			text += fmt.Sprintf(", needs %s %v", f.Need, f.Hosts)
		}
		if f.Passing {
			text += ", passing"
		}
		text += "\n"
		for _, remedy := range f.Remedies {
			text += fmt.Sprintf("      %s (manual=%t waits=%t loses=%d)\n", remedy.Command, remedy.Manual, remedy.Waits, remedy.LostRevisions)
		}
	}
	return text
}

func readRecordings(t *testing.T) (drills map[string][]facts.Facts) {
	packed, err := os.ReadFile(recordingsFile)
	must(t, err)
	r, err := zstd.NewReader(bytes.NewReader(packed))
	must(t, err)
	defer r.Close()
	must(t, json.NewDecoder(r).Decode(&drills))
	return drills
}

// addRecordings adds or replaces the drills that have a file in dir. Of checks with the same decisions, it keeps the first.
func addRecordings(t *testing.T, drills map[string][]facts.Facts, dir string) {
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(dir, file.Name()))
		must(t, err)
		var kept []facts.Facts
		seen := map[string]bool{}
		for line := range bytes.Lines(text) {
			var f facts.Facts
			must(t, json.Unmarshal(line, &f))
			if decisions := listDecisions(judge(f)); !seen[decisions] {
				seen[decisions] = true
				kept = append(kept, f)
			}
		}
		drills[file.Name()] = kept
	}
	text, err := json.Marshal(drills)
	must(t, err)
	w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	must(t, err)
	must(t, os.WriteFile(recordingsFile, w.EncodeAll(text, nil), 0o644))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
