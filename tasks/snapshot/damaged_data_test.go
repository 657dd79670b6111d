package snapshot

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestDamagedDataIsAResult damages the data of a genuine etcd in many ways. Each is a problem in the
// result, and what is undamaged is still read.
func TestDamagedDataIsAResult(t *testing.T) {
	good := filepath.Join(t.TempDir(), "etcd")
	s := start(t, good, nil)
	s.fill(t, 300)
	s.stop()
	logs, _ := filepath.Glob(filepath.Join(good, "member/wal/*.wal")) // the pattern is valid
	if err := os.Truncate(logs[0], 1<<20); err != nil {               // the rest is zeros
		t.Fatal(err)
	}
	const db = "member/snap/db"
	log, page, whole := "member/wal/"+filepath.Base(logs[0]), os.Getpagesize(), observeData(t, good)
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
			h := observeData(t, dir)
			if h.Problem == "" || h.Ahead != -1 || h.Whole != (c.file == log) || h.LogReadable != (c.file == db) {
				t.Errorf("got %+v", h)
			}
			if h.Whole && h.KeysHash != whole.KeysHash || h.LogReadable && h.LastWrite != whole.LastWrite {
				t.Errorf("got %+v, want the undamaged part of %+v", h, whole)
			}
		})
	}
}

// TestSurvivorByDatabase: the database is what the cluster continues with, so it counts before the log.
// The first host always has the longest log.
func TestSurvivorByDatabase(t *testing.T) {
	db := func(revision int64, hash, cluster string) hostDatabase {
		return hostDatabase{Whole: revision > 0, Revision: revision, Applied: 30, KeysHash: hash, ClusterID: cluster}
	}
	for name, c := range map[string]struct {
		dbs        []hostDatabase
		host, want string // want is the host, or a part of the error
	}{
		"equal":                        {[]hostDatabase{db(20, "x", "c"), db(20, "x", "c")}, "", "a"},
		"damaged pages":                {[]hostDatabase{db(0, "", "c"), db(20, "x", "c")}, "", "b"},
		"lost writes":                  {[]hostDatabase{db(12, "y", "c"), db(12, "y", "c"), db(20, "x", "c")}, "", "c"},
		"lost writes, named":           {[]hostDatabase{db(12, "y", "c"), db(20, "x", "c")}, "a", "a has lost writes"},
		"other values":                 {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c"), db(20, "x", "c")}, "", "b"},
		"other values, named":          {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c"), db(20, "x", "c")}, "a", "than most members"},
		"other values of two":          {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c")}, "", "--var survivor=a or --var survivor=b"},
		"other values of two, named":   {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c")}, "b", "b"},
		"data from before a restore":   {[]hostDatabase{db(90, "y", "old"), db(20, "x", "c")}, "", "a has data of cluster old"},
		"the highest, without a log":   {[]hostDatabase{db(12, "y", "c"), db(20, "x", "")}, "", "b"},
		"no database that can be used": {[]hostDatabase{db(0, "", "c")}, "", "no host has undamaged data"},
	} {
		a := survivorArgs{Host: &c.host, Databases: map[string]hostDatabase{}}
		for i, d := range c.dbs {
			host := string(rune('a' + i))
			a.Databases[host] = d
			a.Remains = append(a.Remains, hostData{Host: host, Readable: d.ClusterID != "", Term: 2, Index: uint64(40 - i)})
		}
		s, err := observeSurvivor(t.Context(), engine.Look{}, a)
		if fails := len(c.want) > 1; fails != (err != nil) || fails && !strings.Contains(err.Error(), c.want) || !fails && s.Chosen.Host != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, s.Chosen.Host, err, c.want)
		}
	}
}
