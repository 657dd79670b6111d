package verify

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestPacked reads snapshots in every packing, and refuses packed files that do not have exactly one whole one.
func TestPacked(t *testing.T) {
	good, err := os.ReadFile(snaptest.Taken(t))
	if err != nil {
		t.Fatal(err)
	}
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	write := func(w io.WriteCloser, content []byte) {
		_, err := w.Write(content)
		if err = errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
	}
	gzipped := func(content []byte) []byte {
		var b bytes.Buffer
		write(gzip.NewWriter(&b), content)
		return b.Bytes()
	}
	zstded := func(content []byte) []byte {
		var b bytes.Buffer
		w, _ := zstd.NewWriter(&b) // only options can be wrong
		write(w, content)
		return b.Bytes()
	}
	// Writes to memory do not fail.
	zipped := func(files ...[]byte) []byte {
		var b bytes.Buffer
		archive := zip.NewWriter(&b)
		for i, content := range files {
			w, _ := archive.Create(fmt.Sprint("backup/", i))
			_, _ = w.Write(content)
		}
		_ = archive.Close()
		return b.Bytes()
	}
	tarred := func(files ...[]byte) []byte {
		var b bytes.Buffer
		archive := tar.NewWriter(&b)
		for i, content := range files {
			_ = archive.WriteHeader(&tar.Header{Name: fmt.Sprint("backup/", i), Size: int64(len(content))})
			_, _ = archive.Write(content)
		}
		_ = archive.Close()
		return b.Bytes()
	}
	half := func(content []byte) []byte { return content[:len(content)/2] }
	state, changed := []byte(`{"desiredState": {}}`), bytes.Clone(good)
	changed[len(changed)/2]++

	for _, c := range []struct {
		name    string
		content []byte
		refusal string
	}{
		{"zip", zipped(good), ""},
		{"zip of RKE", zipped(state, good), ""},
		{"gzip", gzipped(good), ""},
		{"zstd", zstded(good), ""},
		{"tar", tarred(good), ""},
		{"tar.gz", gzipped(tarred(good, state)), ""},
		{"tar.zst", zstded(tarred(state, good)), ""},
		{"two in a zip", zipped(good, state, good), "has 2 snapshots in it: backup/0, backup/2"},
		{"two in a tar.gz", gzipped(tarred(good, good)), "has 2 snapshots"},
		{"none in a zip", zipped(state), "contains no etcd snapshot"},
		{"none in a gzip", gzipped(state), "contains no etcd snapshot"},
		{"half a zip", half(zipped(good)), "truncated"},
		{"half a gzip", half(gzipped(good)), "truncated"},
		{"half a zstd", half(zstded(good)), "truncated"},
		{"half a tar", half(tarred(good)), "truncated"},
		{"damaged before it was packed", zipped(changed), "is damaged: its content has sha256"},
		{"a copied database", gzipped(good[:len(good)-dbrows.SumSize]), "--var snapshot_from_data_dir=true"},
	} {
		got, err := inspectSnapshot(t.Context(), "", snaptest.Store(t, c.content), false)
		switch {
		case c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s: got %v, want %q", c.name, err, c.refusal)
		case c.refusal == "" && (err != nil || got.TotalKeys != 9 || got.Size != int64(len(good)) || got.SHA256 != fmt.Sprintf("%x", sha256.Sum256(c.content))):
			t.Errorf("%s: got %+v, %v", c.name, got, err)
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
