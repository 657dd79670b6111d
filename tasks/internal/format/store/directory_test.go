package store_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

func TestLocal(t *testing.T) {
	dir := t.TempDir() + "/new/backups"
	testPlace(t, open(t, engine.BackupPlace{Name: "here", Directory: dir}))
	for file, want := range map[string]fs.FileMode{"": fs.ModeDir | 0o700, "demo": fs.ModeDir | 0o700, "demo/a.json": 0o600} {
		if i, err := os.Stat(filepath.Join(dir, file)); err != nil || i.Mode() != want {
			t.Errorf("%q: got %v, %v, want %v", file, i.Mode(), err, want)
		}
	}
}

// nas is this machine as the host of a place.
func nas(t *testing.T) (conn.Host, engine.BackupPlace) {
	t.Helper()
	h, err := local.Dial("nas")
	if err != nil {
		t.Fatal(err)
	}
	return h, engine.BackupPlace{Name: "nas", Host: "nas", Directory: t.TempDir()}
}

func TestHost(t *testing.T) {
	h, p := nas(t)
	w, err := store.OpenWriter(t.Context(), engine.Hands{Host: h}, p)
	if err != nil {
		t.Fatal(err)
	}
	testPlace(t, w)
	if _, err := store.OpenWriter(t.Context(), engine.Hands{}, p); err == nil {
		t.Error("a place of a host opens without that host")
	}

	down := engine.Look{At: func(context.Context, string) (conn.Reader, error) { return nil, conn.ErrUnreachable }}
	if _, err := store.Open(t.Context(), down, p); !errors.Is(err, conn.ErrUnreachable) || !strings.Contains(err.Error(), p.Directory+" on nas") {
		t.Errorf("a host that is down: %v", err)
	}
}

// TestKilled has what a killed process leaves.
func TestKilled(t *testing.T) {
	_, p := nas(t)
	p.Host = ""
	part := filepath.Join(p.Directory, "demo", ".a.db.part")
	if err := errors.Join(os.MkdirAll(part, 0o700), os.WriteFile(part+"/.etcdplay-1.tmp", []byte("half"), 0o600)); err != nil {
		t.Fatal(err)
	}
	w := open(t, p)
	if got, err := w.List(t.Context(), ""); err != nil || len(got) != 0 {
		t.Errorf("the half file is listed: %v, %v", got, err)
	}
	if got, err := w.Unfinished(t.Context(), "demo/"); err != nil || len(got) != 1 || got[0].Name != "demo/a.db" || got[0].Changed.IsZero() {
		t.Errorf("unfinished: %v, %v", got, err)
	}
	if err := w.Remove(t.Context(), "demo/a.db"); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(part); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after Remove: %v", err)
	}
}

func TestFull(t *testing.T) {
	_, p := nas(t)
	p.Host = ""
	c := content([]byte("x"))
	c.Size = 1 << 60
	if err := open(t, p).Write(t.Context(), "demo/a", c); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free some space") {
		t.Error(err)
	}
}
