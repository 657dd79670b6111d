package backup

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/agekeys"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// TestEncryptsForIdentities holds that backups and segments are encrypted in a destination without recipients.
func TestEncryptsForIdentities(t *testing.T) {
	b := newBench(t)
	public := b.place.Recipients
	b.place.Recipients = nil
	got := b.stored(t)
	if !slices.Equal(got.Recipients, public) || !strings.HasPrefix(string(backuptest.ReadText(t, b.object(got))), "age-encryption.org/") {
		t.Errorf("%s is not encrypted for %q, but for %q", got.File, public, got.Recipients)
	}
	b.unpack(t, got)

	d, err := backup.Recording{}.OpenDestination(b.look(), b.place)
	keys, _ := agekeys.Read(b.place.IdentityFiles)
	if err != nil || !canRead(d.Recipients, keys) {
		t.Errorf("the recorder encrypts for %v: %v", d.Recipients, err)
	}
	_, err = backup.Recording{}.OpenDestination(b.look(), engine.BackupPlace{Name: "offsite", S3: &engine.S3{}})
	backuptest.WantError(t, err, "nothing can be recorded to offsite", "encrypt = false")
}
