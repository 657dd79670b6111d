package keysource

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Serve(context.Background(), snapshot.Verbs(), os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// describeVerdict returns an error from the file's name on, or else the warnings.
func describeVerdict(path string, warnings []string, err error) string {
	if err != nil {
		_, text, _ := strings.Cut(err.Error(), path)
		return "refused:" + text
	}
	return fmt.Sprint("accepted: ", warnings)
}

// TestVerdictsAgree gives each file to the readers of keys, of restore-v3, and of a member's data directory.
func TestVerdictsAgree(t *testing.T) {
	database, _ := makeDatabase(t, 40)
	change := func(at int, to ...byte) []byte {
		changed := slices.Clone(database)
		copy(changed[at:], to)
		return changed
	}
	key := bytes.Index(database, []byte("/k/05")) // the row of revision 7
	name, branch := key-2-17, findPages(t, database, branchFlag)[0]
	intact := addSum(database)
	for _, c := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"intact", intact, "accepted: []"},
		{"no checksum", database, "accepted: []"},
		{"wrong mod_revision", addSum(change(key+8, 3)), "accepted: [the database has an inconsistent row: the row of revision 7 has the mod_revision 3"},
		{"wrong type of a field", addSum(change(key+5, 5<<3)), "accepted: [the database has an inconsistent row"},
		{"half a checksum", intact[:len(intact)-16], "accepted: [the file has all its pages"},
		{"empty", nil, "refused: is empty"},
		{"text", []byte("hello"), "refused: is truncated, or is not an etcd snapshot"},
		{"no header", addSum(change(0, make([]byte, 2*testPage)...)), "refused: is damaged, or is not an etcd snapshot"},
		{"truncated", intact[:len(database)/2], "refused: is truncated"},
		{"changed value", append(change(key+50, '!'), intact[len(database):]...), "refused: is damaged: its content has sha256"},
		{"lost page", addSum(change(key/testPage*testPage, make([]byte, testPage)...)), "refused: is damaged: its pages do not form a tree"},
		{"circle", addSum(change(branch*testPage+24, binary.NativeEndian.AppendUint64(nil, uint64(branch))...)), "refused: is damaged: its pages do not form a tree"},
		{"rows out of order", addSum(change(name+7, 2)), `refused: is damaged: the entries of its bucket "key" are out of order`},
		{"unreadable entry", addSum(change(key-2, 7)), "refused: is damaged: the entry of revision 7 cannot be parsed"},
		{"other buckets", addSum(bytes.ReplaceAll(database, []byte("meta"), []byte("mesa"))), "refused: is a database, but not an etcd database"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "given.db")
			if err := os.WriteFile(path, c.content, 0o600); err != nil {
				t.Fatal(err)
			}
			o := Opener{Look: engine.Look{Say: func(string, ...any) {}}}
			defer o.Close()
			s, err := o.Open(t.Context(), Name{Kind: File, Text: path})
			warnings := slices.DeleteFunc(s.Notes, func(note string) bool { return strings.Contains(note, "has no checksum") })
			byKeys := describeVerdict(path, warnings, err)

			var status dbcheck.Contents
			err = onhost.Here(t.Context(), "snapshot-status", map[string]any{"path": path, "unhashed": true}, &status)
			byRestore := describeVerdict(path, status.Warnings, err)
			if byKeys != byRestore || !strings.HasPrefix(byKeys, c.want) {
				t.Errorf("keys: %s\nrestore: %s\nwant from both: %s", byKeys, byRestore, c.want)
			}
			if strings.Contains(c.want, "sha256") { // a data directory has no checksum
				return
			}
			var data memberdata.Observation
			errData := onhost.Here(t.Context(), "data-dir-database", map[string]any{"path": path}, &data)
			if (errData == nil) != (err == nil) {
				t.Errorf("data directory: got %v, want %s", errData, c.want)
			}
			if s.Revision != status.Revision || s.Revision != data.Revision {
				t.Errorf("got the revisions %d, %d and %d, want the same", s.Revision, status.Revision, data.Revision)
			}
		})
	}
}
