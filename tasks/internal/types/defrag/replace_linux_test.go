package defrag

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeDatabase returns a database with an empty bucket, and one with several steps of entries.
func writeDatabase(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true})
	must(t, err)
	must(t, db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucket([]byte("alarm"))
		must(t, err)
		b, err := tx.CreateBucket([]byte("key"))
		must(t, err)
		for i := range 1000 {
			must(t, b.Put(fmt.Appendf(nil, "entry-%04d", i), bytes.Repeat([]byte{byte(i)}, i*20)))
		}
		return nil
	}))
	must(t, db.Close())
	return file
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return content
}

// wantRefusal holds that replace fails, and leaves the directory as it was.
func wantRefusal(t *testing.T, ctx context.Context, database, want string) {
	t.Helper()
	before := read(t, database)
	if err := replace(ctx, database); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
	if _, err := os.Stat(copyOf(database)); err == nil || !bytes.Equal(before, read(t, database)) {
		t.Error("the copy is left, or the database has changed")
	}
}

// TestGenuineEtcd starts each version on its defragmented database, beside the copy of a killed attempt.
func TestGenuineEtcd(t *testing.T) {
	for _, version := range []string{"3.4", "3.5", "3.6", "3.7"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			etcd, dir := filepath.Join(snaptest.Genuine(t, version), "etcd"), t.TempDir()
			database, ctx := filepath.Join(dir, rawformat.DatabaseFile), snaptest.Within(t, 2*time.Minute)
			var contents string
			describe := func(t *testing.T, c *clientv3.Client) string {
				keys, err := c.Get(ctx, "", clientv3.WithPrefix())
				must(t, err)
				leases, err := c.Leases(ctx)
				must(t, err)
				users, err := c.UserList(ctx)
				must(t, err)
				return fmt.Sprint(keys.Header.Revision, keys.Kvs, leases.Leases, users.Users)
			}
			t.Run("before", func(t *testing.T) {
				c := snaptest.RunEtcd(t, etcd, dir)
				lease, err := c.Grant(ctx, 3600)
				must(t, err)
				_, err = c.UserAdd(ctx, "app", "example")
				must(t, err)
				for range 20 {
					_, err := c.Put(ctx, "large", strings.Repeat("x", 500_000))
					must(t, err)
				}
				_, err = c.Put(ctx, "large", "")
				must(t, err)
				last, err := c.Put(ctx, "lock", "held", clientv3.WithLease(lease.ID))
				must(t, err)
				_, err = c.Compact(ctx, last.Header.Revision, clientv3.WithCompactPhysical())
				must(t, err)
				contents = describe(t, c)
				if err := replace(ctx, database); err == nil || !strings.Contains(err.Error(), "an etcd has it open") {
					t.Errorf("while etcd runs: got %v", err)
				}
			})
			must(t, replace(ctx, database))
			must(t, os.WriteFile(copyOf(database), []byte("half"), 0o600))

			c := snaptest.RunEtcd(t, etcd, dir)
			if got := describe(t, c); got != contents {
				t.Errorf("got %s, want %s", got, contents)
			}
			_, err := c.Put(ctx, "later", "1")
			must(t, err)
			status, err := c.Status(ctx, c.Endpoints()[0])
			if err != nil || status.DbSize > 1<<20 {
				t.Errorf("got %v, %v; want a small database", status, err)
			}
		})
	}
}

func TestKeepsAttributes(t *testing.T) {
	database := writeDatabase(t)
	const acl = "\x02\x00\x00\x00" + "\x01\x00\x06\x00\xff\xff\xff\xff" + "\x02\x00\x04\x00\x39\x30\x00\x00" + // user 12345 may read
		"\x04\x00\x00\x00\xff\xff\xff\xff" + "\x10\x00\x04\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"
	attributes := map[string]string{"system.posix_acl_access": acl, "user.note": "kept"}
	for name, value := range attributes {
		if err := unix.Setxattr(database, name, []byte(value), 0); err != nil {
			t.Skipf("the file system takes no %s: %v", name, err)
		}
	}
	if os.Geteuid() == 0 {
		must(t, os.Chown(database, 998, 997))
	}
	describe := func() string {
		info, err := os.Stat(database)
		must(t, err)
		return fmt.Sprint(info.Mode(), statOf(info).Uid, statOf(info).Gid)
	}
	want := describe()
	must(t, os.WriteFile(copyOf(database), []byte("of a killed attempt"), 0o666))
	must(t, replace(t.Context(), database))
	if got := describe(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for name, want := range attributes {
		value := make([]byte, 100)
		if n, err := unix.Getxattr(database, name, value); err != nil || string(value[:n]) != want {
			t.Errorf("%s: got %q, %v", name, value[:max(n, 0)], err)
		}
	}
}

func TestRefusals(t *testing.T) {
	t.Run("another process has it open", func(t *testing.T) {
		database := writeDatabase(t)
		f, err := os.Open(database)
		must(t, err)
		defer f.Close()
		waiter := exec.CommandContext(t.Context(), "sleep", "60")
		waiter.Stdin = f
		must(t, waiter.Start())
		t.Cleanup(func() { _ = waiter.Wait() }) // the context has killed it
		wantRefusal(t, t.Context(), database, fmt.Sprintf("process %d has opened", waiter.Process.Pid))
	})
	t.Run("keys out of order", func(t *testing.T) {
		database := writeDatabase(t)
		must(t, os.WriteFile(database, bytes.ReplaceAll(read(t, database), []byte("entry-0501"), []byte("entry-0007")), 0o600))
		wantRefusal(t, t.Context(), database, "the copy differs")
	})
	t.Run("not a database", func(t *testing.T) {
		wantRefusal(t, t.Context(), snaptest.Store(t, bytes.Repeat([]byte("text"), 10_000)), "is not an intact database")
	})
	t.Run("cancelled", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		wantRefusal(t, ctx, writeDatabase(t), "canceled")
	})
	t.Run("another defragmentation runs", func(t *testing.T) {
		database := writeDatabase(t)
		dir, err := lockDirectory(t.Context(), database)
		must(t, err)
		defer dir.Close()
		wantRefusal(t, snaptest.Within(t, 50*time.Millisecond), database, "locking")
	})
}

func TestCopyHasNoNameYet(t *testing.T) {
	name := filepath.Join(t.TempDir(), "copy")
	f, link, err := createUnnamed(name)
	must(t, err)
	defer f.Close()
	if _, err := os.Stat(name); err == nil {
		t.Skip("the file system has no unnamed files")
	}
	must(t, link())
	read(t, name)
}

// TestReplacedFile holds that whoever has opened the old file too late to be seen cannot use it, and that a hard link
// keeps its content.
func TestReplacedFile(t *testing.T) {
	database := writeDatabase(t)
	late, err := os.OpenFile(database, os.O_RDWR, 0)
	must(t, err)
	defer late.Close()
	must(t, replace(t.Context(), database))
	if db, err := bbolt.Open(database, 0, &bbolt.Options{OpenFile: duplicate(late)}); err == nil {
		t.Errorf("the replaced file can be used; closing it: %v", db.Close())
	}

	want := read(t, database)
	must(t, os.Link(database, database+".kept"))
	must(t, replace(t.Context(), database))
	if !bytes.Equal(read(t, database+".kept"), want) {
		t.Error("the hard link has changed")
	}
}
