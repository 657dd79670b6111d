package bugreport

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
)

const testRun = "20261224T021500Z-48c6"

func testContent() *Content {
	return &Content{
		Run: testRun, Etcdplay: "0.1.0", Summary: "It stopped.", Secrets: &runs.Scrubber{},
		Journal: []json.RawMessage{
			json.RawMessage(`{"v":1,"t":"run","id":"` + testRun + `","playbook":{"name":"p","file":"../p.hcl"}}`),
			json.RawMessage(`{"t":"incarnation","n":1,"operation":"run"}`),
		},
		Files: map[string][]byte{"../p.hcl": []byte("playbook \"p\" {}\n")},
	}
}

func written(t *testing.T) []byte {
	t.Helper()
	var b bytes.Buffer
	if _, err := testContent().Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func extract(t *testing.T, archive []byte) (*runs.Record, error) {
	t.Helper()
	dir := t.TempDir()
	file, state := filepath.Join(dir, "report"), filepath.Join(dir, "a", "b", "state")
	if err := os.WriteFile(file, archive, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Extract(file, state); err != nil {
		if entries, _ := os.ReadDir(dir); len(entries) != 1 {
			t.Errorf("a refused report has left %v", entries)
		}
		return nil, err
	}
	return runs.OpenRun(state, "")
}

func TestExtract(t *testing.T) {
	r, err := extract(t, written(t))
	if err != nil {
		t.Fatal(err)
	}
	src, err := r.Source("../p.hcl")
	if r.Identity.ID != testRun || err != nil || string(src) != "playbook \"p\" {}\n" {
		t.Errorf("got run %s, file %q, %v", r.Identity.ID, src, err)
	}
}

// TestExtractFirstFormat reads a report as the first version wrote it.
func TestExtractFirstFormat(t *testing.T) {
	archive, err := os.ReadFile(filepath.Join("testdata", "format-1.tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := extract(t, archive)
	if err != nil || r.Playbook.Name != "replace-member" || r.Open == nil || r.Open.Address != "task.start" {
		t.Errorf("got %+v, %v", r, err)
	}
}

// archiveOf returns an archive with these files.
func archiveOf(t *testing.T, files ...[2]string) []byte {
	t.Helper()
	var b bytes.Buffer
	zip := gzip.NewWriter(&b)
	w := tar.NewWriter(zip)
	for _, f := range files {
		h := &tar.Header{Name: f[0], Size: int64(len(f[1])), Mode: 0o600}
		if f[1] == "link" {
			h.Typeflag, h.Linkname, h.Size, f[1] = tar.TypeSymlink, "/etc/passwd", 0, ""
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(f[1])); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := zip.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestExtractRefuses(t *testing.T) {
	good := written(t)
	var bomb bytes.Buffer
	zip := gzip.NewWriter(&bomb)
	w := tar.NewWriter(zip)
	if err := w.WriteHeader(&tar.Header{Name: manifestName, Size: mostBytes + 1}); err != nil {
		t.Fatal(err)
	}
	if err := zip.Flush(); err != nil {
		t.Fatal(err)
	}
	manifest := func(text string) [2]string { return [2]string{manifestName, text} }
	for name, test := range map[string]struct {
		archive []byte
		want    string
	}{
		"empty":           {nil, "not a bug report"},
		"text":            {[]byte("hello"), "not a bug report"},
		"other archive":   {archiveOf(t, [2]string{"x", "y"}), "not a bug report"},
		"other JSON":      {archiveOf(t, manifest(`{"a":1}`)), "not a bug report"},
		"newer":           {archiveOf(t, manifest(`{"etcdplay_bug_report":2,"files":"new"}`)), "format 2"},
		"path as run":     {archiveOf(t, manifest(`{"etcdplay_bug_report":1,"run":"../../x"}`)), `"../../x" is not the ID of a run`},
		"file missing":    {archiveOf(t, manifest(`{"etcdplay_bug_report":1,"run":"`+testRun+`","files":[{"name":"journal"}]}`)), "has no journal"},
		"file changed":    {archiveOf(t, manifest(`{"etcdplay_bug_report":1,"run":"`+testRun+`","files":[{"name":"journal","sha256":"00"}]}`), [2]string{"journal", "x"}), "journal was changed"},
		"without journal": {archiveOf(t, manifest(`{"etcdplay_bug_report":1,"run":"`+testRun+`"}`)), "its run journal is empty"},
		"link":            {archiveOf(t, manifest(`{"etcdplay_bug_report":1}`), [2]string{"journal", "link"}), "not a file"},
		"twice":           {archiveOf(t, manifest(`{}`), manifest(`{}`)), "appears twice"},
		"too large":       {bomb.Bytes(), "too large"},
		"first half":      {good[:len(good)/2], "not complete"},
		"end missing":     {good[:len(good)-4], "not complete"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := extract(t, test.archive); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}
