package remains

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestDamagedDataIsAResult damages the data of a genuine etcd in many ways. Each is a problem in the
// result, and what is undamaged is still read.
func TestDamagedDataIsAResult(t *testing.T) {
	good := filepath.Join(t.TempDir(), "etcd")
	s := snaptest.Start(t, good, nil)
	s.Fill(t, 300)
	s.Stop()
	logs, _ := filepath.Glob(filepath.Join(good, "member/wal/*.wal")) // the pattern is valid
	if err := os.Truncate(logs[0], 1<<20); err != nil {               // the rest is zeros
		t.Fatal(err)
	}
	const db = "member/snap/db"
	log, page, whole := "member/wal/"+filepath.Base(logs[0]), os.Getpagesize(), snaptest.ObserveData(t, good)
	if whole.WriteTerm == 0 || whole.WriteTerm != whole.Term {
		t.Errorf("got %+v, want the last write in the term of its only leader", whole)
	}
	fillPagesWith := func(text string, with byte) func([]byte) []byte {
		return func(b []byte) []byte {
			for i := bytes.Index(b, []byte(text)); i >= 0; i = bytes.Index(b, []byte(text)) {
				copy(b[i/page*page:], bytes.Repeat([]byte{with}, page))
			}
			return b
		}
	}
	for name, c := range map[string]struct {
		file   string
		change func([]byte) []byte // nil removes the file
	}{
		"database is missing":     {db, nil},
		"database is empty":       {db, func([]byte) []byte { return nil }},
		"database is cut":         {db, func(b []byte) []byte { return b[:3*page] }},
		"database is zeros":       {db, func(b []byte) []byte { return make([]byte, len(b)) }},
		"last page is zeros":      {db, fillPagesWith("value 298", 0)},
		"another page is zeros":   {db, fillPagesWith("value 100", 0)},
		"another page is garbage": {db, fillPagesWith("value 100", 0xa5)},
		"log is missing":          {log, nil},
		"log is empty":            {log, func([]byte) []byte { return nil }},
		"log is zeros":            {log, func(b []byte) []byte { return make([]byte, len(b)) }},
		"log is cut":              {log, func(b []byte) []byte { return b[:page] }},
		"log has garbage":         {log, fillPagesWith("value 100", 0xa5)},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "etcd")
			if err := os.CopyFS(dir, os.DirFS(good)); err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(dir, c.file)
			b, err := os.ReadFile(file)
			if err = errors.Join(err, os.Remove(file)); err == nil && c.change != nil {
				err = os.WriteFile(file, c.change(b), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			h := snaptest.ObserveData(t, dir)
			if h.Problem == "" || h.Ahead != -1 || h.Whole != (c.file == log) || h.LogReadable != (c.file == db) {
				t.Errorf("got %+v", h)
			}
			if h.Whole && h.KeysHash != whole.KeysHash || h.LogReadable && h.LastWrite != whole.LastWrite {
				t.Errorf("got %+v, want the undamaged part of %+v", h, whole)
			}
		})
	}
}
