package fetchdir

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestTidy(t *testing.T) {
	const open, planned, expired, held = "20261122T095500Z-0001", "20261122T095500Z-0002", "20261122T095500Z-0003", "20261122T095500Z-0004"
	state := t.TempDir()
	stay := []string{open + ".a.keys", open + ".b.keys.age", open + ".c.json", planned + ".c.json", held + ".db", held + ".lock"}
	gone := []string{
		open + ".b.keys", open + ".db", "." + open + ".b.keys.x.tmp", open + ".a.new", open + ".lock",
		planned + ".a.keys", planned + ".b.keys.age", planned + ".7.db", expired + ".c.json",
	}
	_, err := Open(state)
	for _, name := range slices.Concat(stay, gone) {
		err = errors.Join(err, os.WriteFile(Locate(state, name), nil, 0o600))
	}
	var first, second engine.Kept
	err = errors.Join(err,
		os.MkdirAll(Locate(state, "building-1/fetched"), 0o700),
		os.MkdirAll(runs.Folder(state, open), 0o700), os.WriteFile(runs.Folder(state, open)+"/journal", []byte("damaged\ndamaged\n"), 0o600),
		os.Chtimes(Locate(state, expired+".c.json"), time.Time{}, time.Now().Add(-plannedFor-time.Hour)),
		Hold(&first, Locate(state, held+".db")), Hold(&second, Locate(state, held+".db")))
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want []string) {
		t.Helper()
		tidyErr := Tidy(state, nil)
		entries, err := os.ReadDir(Locate(state, ""))
		if got := lists.Map(entries, os.DirEntry.Name); !slices.Equal(got, want) || tidyErr != nil {
			t.Errorf("got %v, %v, %v; want %v", got, tidyErr, err, want)
		}
	}
	first.Close()
	expect(stay)
	second.Close()
	expect(stay[:4])
}
