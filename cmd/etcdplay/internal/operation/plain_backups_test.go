package operation

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestKeepPlainBackups holds that an interrupted backup of 621338df resumes, and that no encryption ends by that.
func TestKeepPlainBackups(t *testing.T) {
	for _, hasBegun := range []bool{true, false} {
		c := engine.Cluster{Backups: []engine.BackupPlace{{S3: &engine.S3{}}, {S3: &engine.S3{}, IdentityFiles: []string{"key"}}}}
		(&Binding{hasBegun: hasBegun}).keepPlainBackups(&c)
		if c.Backups[0].SkipsEncryption != hasBegun || c.Backups[1].SkipsEncryption {
			t.Errorf("has begun: %t; got %+v", hasBegun, c.Backups)
		}
	}
}
