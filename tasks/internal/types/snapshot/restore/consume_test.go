package restore

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// consuming is a restore that may consume the run's own copy of a snapshot.
type consuming struct {
	*testing.T
	restoreArgs
	hands engine.Hands
}

func newConsuming(t *testing.T, snapshot string, bump int64) consuming {
	dir := t.TempDir()
	c := consuming{
		T:        t,
		Snapshot: filepath.Join(dir, "etcd.snapshot-"+snaptest.RunID+".db"), DataDir: filepath.Join(dir, "etcd"), Consume: true,
		Name: "m1", PeerURLs: []string{snaptest.Peer}, InitialCluster: "m1=" + snaptest.Peer + ",m2=http://10.240.0.2:2380", Token: "new",
		RevisionBump: &bump, MarkCompacted: bump > 0,
	}
	if bump > 0 {
		c.RenewLeases, c.RaftIndex = true, &bump
	}
	c.must(os.Rename(snaptest.CopyOf(t, snapshot), c.Snapshot))
	c.hands = snaptest.Hands(t, engine.Cluster{Token: "old", DataDir: c.DataDir})
	return c
}

func (c consuming) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c consuming) observe() restoreState {
	s, err := observeRestore(c.Context(), c.hands.Look, c.restoreArgs)
	c.must(err)
	return s
}

// restore does what a run or its resume does, and returns all entries of the restored database.
func (c consuming) restore() string {
	c.Helper()
	s := c.observe()
	c.must(guardRestore("", c.restoreArgs, s, nil).Err())
	r, err := applyRestore(c.Context(), c.hands, c.restoreArgs, s)
	c.must(err)
	c.must(verifyRestore(c.Context(), c.hands.Look, c.restoreArgs, r))
	if !c.observe().Done {
		c.Error("the restore does not count as done")
	}
	var entries strings.Builder
	fmt.Fprintln(&entries, r.Revision, r.ClusterID, r.MemberID)
	c.must(filepath.WalkDir(c.DataDir, func(p string, _ os.DirEntry, err error) error {
		fmt.Fprintln(&entries, strings.TrimPrefix(p, c.DataDir))
		return err
	}))
	db, err := bbolt.Open(filepath.Join(c.DataDir, rawformat.DatabaseFile), 0o400, &bbolt.Options{ReadOnly: true})
	c.must(err)
	defer db.Close()
	c.must(db.View(func(tx *bbolt.Tx) error {
		c.must(<-tx.Check())
		return tx.ForEach(func(bucket []byte, b *bbolt.Bucket) error {
			fmt.Fprintf(&entries, "%s\n", bucket)
			return b.ForEach(func(k, v []byte) error {
				fmt.Fprintf(&entries, "  %q %q\n", k, v)
				return nil
			})
		})
	}))
	return entries.String()
}

// takeWithLease returns a snapshot with a key that has a lease, whose ID must not be renewed twice.
func takeWithLease(t *testing.T) string {
	s, file := snaptest.Start(t, t.TempDir(), nil), filepath.Join(t.TempDir(), "backup.db")
	s.Fill(t, 10)
	client := s.Dial(t)
	lease, err := client.Grant(t.Context(), 600)
	if err == nil {
		_, err = client.Put(t.Context(), "lock", "", clientv3.WithLease(lease.ID))
	}
	if err != nil {
		t.Fatal(err)
	}
	s.Save(t, file)
	s.Stop()
	return file
}

// TestConsumeEqualsCopy compares with etcd's own restore, also after an attempt that was cut short at each step.
func TestConsumeEqualsCopy(t *testing.T) {
	snapshot := takeWithLease(t)
	for _, bump := range []int64{0, 1000} {
		copying := newConsuming(t, snapshot, bump)
		copying.Consume = false
		want := copying.restore()
		for done := range 7 {
			t.Run(fmt.Sprintf("bump %d after %d steps", bump, done), func(t *testing.T) {
				c := newConsuming(t, snapshot, bump)
				sent, err := os.Stat(c.Snapshot)
				c.must(err)
				before, staging := c.observe(), c.stagingDir(snaptest.RunID)
				edits, err := c.chooseEdits(t.Context(), c.hands.Look)
				c.must(err)
				q := restoreRequest{Marker: c.expectedMarker(engine.Look{RunID: snaptest.RunID}, before), Staging: staging, Edits: edits, Digests: !edits.IsZero()}
				database, standIn := filepath.Join(staging, rawformat.DatabaseFile), filepath.Join(staging, standInName)
				steps := []func() error{
					func() (err error) {
						q.Marker, err = q.restoreStandIn(t.Context(), "")
						return err
					},
					func() error { return os.Rename(c.Snapshot, database) },
					func() error { return os.Truncate(database, sent.Size()-dbrows.SumSize) },
					func() error {
						return dbcheck.Edit(database, func(db *bbolt.DB) error { return q.takeOver(db, standIn, q.Marker) })
					},
					func() error { return os.Remove(standIn) },
					func() error {
						_, err := q.complete(t.Context(), staging, q.Marker)
						return err
					},
				}
				for _, step := range steps[:done] {
					c.must(step())
				}
				if got, _, err := settleRestore(t.Context(), c.hands.Look, c.restoreArgs, before); err != nil || (got == engine.Partial) != (done > 0) {
					t.Errorf("settled as %q, %v", got, err)
				}
				if got := c.restore(); got != want {
					t.Errorf("got\n%s\nwant\n%s", got, want)
				}
				if now, err := os.Stat(filepath.Join(c.DataDir, rawformat.DatabaseFile)); err != nil || !os.SameFile(sent, now) {
					t.Errorf("the database is a second copy: %v", err)
				}
				if left, err := os.ReadDir(filepath.Dir(c.DataDir)); err != nil || len(left) != 1 {
					t.Errorf("beside the data directory: %v, %v", left, err)
				}
			})
		}
	}
}

// TestConsumeKeepsOtherFiles holds that a snapshot stays as it is unless it is the run's own copy, and is restored.
func TestConsumeKeepsOtherFiles(t *testing.T) {
	snapshot := snaptest.Taken(t)
	for name, test := range map[string]struct {
		change  func(c *consuming)
		refusal string
	}{
		"the user's file": {change: func(c *consuming) {
			own := filepath.Join(filepath.Dir(c.Snapshot), "backup.db")
			c.must(os.Rename(c.Snapshot, own))
			c.Snapshot = own
		}},
		"a link to the user's file": {change: func(c *consuming) { c.must(os.Link(c.Snapshot, c.DataDir+".db")) }},
		"a fresh snapshot":          {change: func(c *consuming) { c.must(os.WriteFile(snaprecord.Path(c.Snapshot), nil, 0o600)) }},
		"a packed one": {change: func(c *consuming) {
			plain, err := os.ReadFile(c.Snapshot)
			c.must(err)
			var packed bytes.Buffer
			w := gzip.NewWriter(&packed)
			_, err = w.Write(plain)
			c.must(err)
			c.must(w.Close())
			c.must(os.WriteFile(c.Snapshot, packed.Bytes(), 0o600))
		}},
		"a damaged one":    {func(c *consuming) { snaptest.ChangeText(c.T, c.Snapshot, "value 3") }, "damaged"},
		"too small a bump": {func(c *consuming) { c.LastRevision = new(int64(5000)) }, "too small"},
		"too new a one":    {func(c *consuming) { c.ServerVersion = new("3.5") }, "3.5"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConsuming(t, snapshot, 1000)
			test.change(&c)
			before, err := os.ReadFile(c.Snapshot)
			c.must(err)
			if test.refusal == "" {
				c.restore()
			} else {
				_, err := applyRestore(t.Context(), c.hands, c.restoreArgs, c.observe())
				if left, _ := os.ReadDir(filepath.Dir(c.DataDir)); !strings.Contains(fmt.Sprint(err), test.refusal) || len(left) != 1 {
					t.Errorf("got %v and the files %v, want %q and only the snapshot", err, left, test.refusal)
				}
			}
			if after, err := os.ReadFile(c.Snapshot); err != nil || !bytes.Equal(before, after) {
				t.Errorf("the snapshot has changed: %v", err)
			}
		})
	}
}
