package gather

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// TestBackupsRead reads the places of a watched cluster once a minute, and never waits for long.
func TestBackupsRead(t *testing.T) {
	reads := 0
	l := engine.Look{
		Cluster: engine.Cluster{Name: "demo", Backups: []engine.BackupPlace{{Name: "nas", Host: "nas", Directory: "/backups"}}},
		At: func(ctx context.Context, _ string) (conn.Reader, error) {
			reads++
			if end, ok := ctx.Deadline(); !ok || time.Until(end) > backupsTimeout {
				t.Errorf("the look may last until %v", end)
			}
			return nil, errors.New("no answer")
		},
	}
	var b Backups
	for range 3 {
		if got := b.read(t.Context(), l); len(got) != 1 || got[0].Err == nil {
			t.Errorf("got %+v", got)
		}
	}
	if reads != 1 {
		t.Errorf("read %d times, want once", reads)
	}
	b.at = b.at.Add(-backupsInterval)
	if b.read(t.Context(), l); reads != 2 {
		t.Errorf("after a minute: read %d times, want twice", reads)
	}
}
