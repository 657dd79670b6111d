package backup

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// unpack unpacks a backup, and compares it with the snapshot.
func (b *bench) unpack(t testing.TB, x backup.Backup) {
	t.Helper()
	to := filepath.Join(t.TempDir(), "x.db")
	if err := backup.Unpack(t.Context(), b.look(), b.place, x, to); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(backuptest.ReadText(t, to), b.content) {
		t.Error("the snapshot is another one")
	}
	if i, err := os.Stat(to); err != nil || i.Mode() != 0o600 {
		t.Errorf("got %v, %v", i.Mode(), err)
	}
}

func TestUnpackPlain(t *testing.T) {
	b := newBench(t)
	b.place.Recipients, b.place.IdentityFiles = nil, nil
	x := b.stored(t)
	if x.File != testRun+".db.zst" {
		t.Errorf("got %s", x.File)
	}
	b.unpack(t, x)
}

func TestUnpackRefuses(t *testing.T) {
	compress := func(text []byte) []byte {
		z, err := zstd.NewWriter(nil)
		if err != nil {
			t.Fatal(err)
		}
		return z.EncodeAll(text, nil)
	}
	// replace stores another object, which matches its record.
	replace := func(t *testing.T, b *bench, x *backup.Backup, text []byte) {
		backuptest.WriteFile(t, b.object(*x), text)
		x.Object = sumText(text)
	}
	write := func(text string) func(*testing.T, *bench, *backup.Backup) {
		return func(t *testing.T, b *bench, _ *backup.Backup) {
			backuptest.WriteFile(t, b.place.IdentityFiles[0], []byte(text))
		}
	}
	for name, tc := range map[string]struct {
		plain  bool // the backup is not encrypted
		change func(t *testing.T, b *bench, x *backup.Backup)
		words  []string
	}{
		"truncated": {false, func(t *testing.T, b *bench, x *backup.Backup) { os.Truncate(b.object(*x), x.Object.Size/2) }, []string{x0, "is damaged"}},
		"damaged": {false, func(t *testing.T, b *bench, x *backup.Backup) {
			text := backuptest.ReadText(t, b.object(*x))
			text[len(text)/2]++
			backuptest.WriteFile(t, b.object(*x), text)
		}, []string{x0, "is damaged"}},
		"damaged at the end": {true, func(t *testing.T, b *bench, x *backup.Backup) {
			backuptest.WriteFile(t, b.object(*x), append(backuptest.ReadText(t, b.object(*x)), 0))
		}, []string{"is damaged"}},
		"missing":    {false, func(t *testing.T, b *bench, x *backup.Backup) { os.Remove(b.object(*x)) }, []string{"no such file"}},
		"other keys": {false, func(t *testing.T, b *bench, x *backup.Backup) { _, b.place.IdentityFiles = backuptest.NewKey(t) }, []string{"encrypted for other keys", "age1"}},
		"other keys, one missing": {false, func(t *testing.T, b *bench, x *backup.Backup) {
			missing := b.place.IdentityFiles[0]
			os.Remove(missing)
			_, b.place.IdentityFiles = backuptest.NewKey(t)
			b.place.IdentityFiles = append(b.place.IdentityFiles, missing)
		}, []string{"encrypted for other keys", "Not read: ", "no such file"}},
		"no keys":        {false, func(t *testing.T, b *bench, x *backup.Backup) { b.place.IdentityFiles = nil }, []string{"set identity_files", "age1"}},
		"no such key":    {false, func(t *testing.T, b *bench, x *backup.Backup) { os.Remove(b.place.IdentityFiles[0]) }, []string{"backup.key: no such file"}},
		"passphrase":     {false, write("age-encryption.org/v1\n-> scrypt x 18\n"), []string{"backup.key is protected by a passphrase"}},
		"SSH key":        {false, write("-----BEGIN OPENSSH PRIVATE KEY-----\n"), []string{"backup.key is not an age key"}},
		"no key in file": {false, write("hello\n"), []string{"backup.key has no age private key"}},
		"bomb": {
			true, func(t *testing.T, b *bench, x *backup.Backup) { replace(t, b, x, compress(make([]byte, 64<<20))) },
			[]string{"unpacks to more than the 3145728 bytes"},
		},
		"window that takes all memory": {true, func(t *testing.T, b *bench, x *backup.Backup) {
			replace(t, b, x, []byte{0x28, 0xb5, 0x2f, 0xfd, 0x00, 0xff, 0x01, 0x00, 0x00})
		}, []string{"is not what etcdplay stores"}},
		"foreign object":    {true, func(t *testing.T, b *bench, x *backup.Backup) { replace(t, b, x, []byte("hello")) }, []string{"is not what etcdplay stores"}},
		"foreign encrypted": {false, func(t *testing.T, b *bench, x *backup.Backup) { replace(t, b, x, []byte("hello")) }, []string{"is not what etcdplay stores"}},
		"other snapshot":    {true, func(t *testing.T, b *bench, x *backup.Backup) { replace(t, b, x, compress([]byte("hello"))) }, []string{"has a different snapshot"}},
		"listed as damaged": {false, func(t *testing.T, b *bench, x *backup.Backup) { x.State, x.Problem = backup.Damaged, "it is gone" }, []string{"it is gone"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			if tc.plain {
				b.place.Recipients, b.place.IdentityFiles = nil, nil
			}
			x := b.stored(t)
			tc.change(t, b, &x)
			dir := t.TempDir()
			err := backup.Unpack(t.Context(), b.look(), b.place, x, filepath.Join(dir, "x.db"))
			backuptest.WantError(t, err, tc.words...)
			if left, _ := os.ReadDir(dir); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

const x0 = testRun + ".db.zst.age"

func TestUnpackToFullDisk(t *testing.T) {
	b := newBench(t)
	b.place.Recipients, b.place.IdentityFiles = nil, nil
	x := b.stored(t)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err) // only Linux has it
	}
	defer full.Close()
	in := backup.NewSource(t.Context(), bytes.NewReader(backuptest.ReadText(t, b.object(x))), func(int64) {})
	if _, err := backup.UnpackTo(full, in, nil, x.Record); !errors.Is(err, syscall.ENOSPC) || strings.Contains(err.Error(), "not what") {
		t.Errorf("got %v", err)
	}
}

func TestUnpackCancelled(t *testing.T) {
	b := newBench(t)
	x := b.stored(t)
	ctx, cancel := context.WithCancel(t.Context())
	l := b.look()
	l.Progress = func(int64, int64) { cancel() }
	backuptest.WantError(t, backup.Unpack(ctx, l, b.place, x, filepath.Join(t.TempDir(), "x.db")), "context canceled")
}
