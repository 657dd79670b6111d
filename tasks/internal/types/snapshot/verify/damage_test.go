package verify

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// refusedAs fails unless the file is refused with this code.
func refusedAs(t *testing.T, path string, unhashed bool, code string) {
	t.Helper()
	_, err := inspectSnapshot(t.Context(), "", path, unhashed)
	var said *onhost.Error
	if !errors.As(err, &said) || said.Code != code {
		t.Errorf("%s: got %v, want %s", filepath.Base(path), err, code)
	}
}

// TestDamage flips a thousand bits, one at a time, and cuts the file at every
// sector: nothing of that is a snapshot any more.
func TestDamage(t *testing.T) {
	good, err := os.ReadFile(snaptest.Taken(t))
	if err != nil {
		t.Fatal(err)
	}
	path := snaptest.Store(t, good)
	if _, err := inspectSnapshot(t.Context(), "", path, false); err != nil {
		t.Fatal(err)
	}
	const seed = 1
	random := rand.New(rand.NewPCG(seed, 0))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for range 1000 {
		at, bit := random.Int64N(int64(len(good))), byte(1)<<random.IntN(8)
		if _, err := f.WriteAt([]byte{good[at] ^ bit}, at); err != nil {
			t.Fatal(err)
		}
		for _, unhashed := range []bool{false, true} { // skip_hash_check does not excuse a wrong checksum
			_, err := inspectSnapshot(t.Context(), "", path, unhashed)
			if _, ok := errors.AsType[*onhost.Error](err); !ok {
				t.Fatalf("bit %#x of byte %d flipped (seed %d): %v", bit, at, seed, err)
			}
		}
		if _, err := f.WriteAt(good[at:at+1], at); err != nil {
			t.Fatal(err)
		}
	}
	for n := (len(good) - 1) / dbrows.Sector * dbrows.Sector; n >= 0; n -= dbrows.Sector {
		for _, size := range []int{n, n + dbrows.SumSize} {
			if size >= len(good) {
				continue
			}
			if err := os.Truncate(path, int64(size)); err != nil {
				t.Fatal(err)
			}
			if _, err := inspectSnapshot(t.Context(), "", path, false); err == nil {
				t.Errorf("cut to %d of %d bytes: taken for a snapshot", size, len(good))
			}
		}
	}
}

// TestOtherKinds gives what is no snapshot, and wants to be told what it is.
func TestOtherKinds(t *testing.T) {
	good, err := os.ReadFile(snaptest.Taken(t))
	if err != nil {
		t.Fatal(err)
	}
	bare := good[:len(good)-dbrows.SumSize]
	other := filepath.Join(t.TempDir(), "other.db")
	db, err := bbolt.Open(other, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	foreign, err := os.ReadFile(other)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(foreign)
	damaged := bytes.Clone(bare)
	copy(damaged[8192:], bytes.Repeat([]byte{0xff}, len(damaged)))

	for _, c := range []struct {
		name     string
		content  []byte
		unhashed bool
		code     string
	}{
		{"empty", nil, false, dbcheck.CodeFormat},
		{"text", []byte("not a snapshot\n"), false, dbcheck.CodeFormat},
		{"text of 32 bytes", bytes.Repeat([]byte("x"), 32), false, dbcheck.CodeFormat},
		{"without checksum", bare, false, dbcheck.CodeNoHash},
		{"another database", foreign, true, dbcheck.CodeFormat},
		{"another database with a checksum", append(foreign, sum[:]...), false, dbcheck.CodeFormat},
	} {
		t.Run(c.name, func(t *testing.T) { refusedAs(t, snaptest.Store(t, c.content), c.unhashed, c.code) })
	}
	t.Run("directory", func(t *testing.T) { refusedAs(t, t.TempDir(), false, dbcheck.CodeFormat) })
	t.Run("missing", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "none")
		refusedAs(t, path, false, dbcheck.CodeFormat)
		if err := onhost.Here(t.Context(), "snapshot-status", snapfile.StatusRequest{Path: path}, &dbcheck.Contents{}); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("got %v, want one that is fs.ErrNotExist", err)
		}
	})
	t.Run("without checksum, and that is said", func(t *testing.T) {
		c, err := inspectSnapshot(t.Context(), "", snaptest.Store(t, bare), true)
		if err != nil || c.TotalKeys != 9 || c.Sum != "" {
			t.Errorf("got %+v, %v", c, err)
		}
	})
	t.Run("without checksum, and damaged", func(t *testing.T) {
		// What reading it does to the reader is the reader's own end.
		l := engine.Look{Say: func(string, ...any) {}}
		var c dbcheck.Contents
		err := snapfile.Ask(t.Context(), l, "backup.db", "snapshot-status", snapfile.StatusRequest{Path: snaptest.Store(t, damaged), Unhashed: true}, &c)
		var said *onhost.Error
		if !errors.As(err, &said) || said.Code != dbcheck.CodeCorrupt && said.Code != dbcheck.CodeFormat {
			t.Errorf("got %+v, %v", c, err)
		}
	})
}

// TestReadOnly reads a snapshot that nobody may write, with the rights of a user
// who can only read it, and holds it to leaving the file as it is.
func TestReadOnly(t *testing.T) {
	path := snaptest.Taken(t)
	if err := os.Chmod(path, 0o400); err != nil {
		t.Fatal(err)
	}
	if os.Getuid() == 0 {
		const nobody = 65534
		for dir := filepath.Dir(path); strings.Contains(dir, t.Name()); dir = filepath.Dir(dir) {
			if err := os.Chmod(dir, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Chown(path, nobody, nobody); err != nil {
			t.Fatal(err)
		}
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		if err := syscall.Setfsuid(nobody); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = syscall.Setfsuid(0) }() // what this thread opens afterwards would tell
	}
	if f, err := os.OpenFile(path, os.O_RDWR, 0); !errors.Is(err, fs.ErrPermission) {
		f.Close()
		t.Fatalf("it can be written: %v", err)
	}
	before := enginetest.Tree(t, filepath.Dir(path))
	if c, err := inspectSnapshot(t.Context(), "", path, false); err != nil || c.TotalKeys != 9 {
		t.Errorf("got %+v, %v", c, err)
	}
	if after := enginetest.Tree(t, filepath.Dir(path)); after != before {
		t.Errorf("it is another file than before:\n%s\n%s", before, after)
	}
}

func inspectSnapshot(ctx context.Context, root onhost.Root, path string, unhashed bool) (dbcheck.Contents, error) {
	a, err := statusOf(ctx, root, snapfile.StatusRequest{Path: path, Unhashed: unhashed})
	return a.Contents, err
}
