package operation

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// TestKeepPlainBackups holds that an interrupted backup of an earlier release resumes, and that an edit of the inventory
// does not end the encryption of a run.
func TestKeepPlainBackups(t *testing.T) {
	for begunWith, want := range map[string]bool{"this": true, "another": false} {
		places := []engine.BackupPlace{{S3: &engine.S3{}}, {S3: &engine.S3{}, IdentityFiles: []string{"key"}}}
		b := &Binding{Program: &engine.Program{Inventory: "this", Cluster: engine.Cluster{Backups: places}}}
		past := &runs.Record{}
		past.Inventory = begunWith
		b.keepPlainBackups(past)
		if got := b.Program.Cluster.Backups; got[0].SkipsEncryption != want || got[1].SkipsEncryption {
			t.Errorf("begun with %s inventory: got %+v", begunWith, got)
		}
	}
}
