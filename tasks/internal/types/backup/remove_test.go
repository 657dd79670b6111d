package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

func TestRemoveLaws(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 2})
	for n := range 5 {
		put(t, w, day(n+1), nil)
	}
	law := enginetest.Case{
		Cluster: c, Args: map[string]cty.Value{"place": cty.StringVal("here"), "cluster_id": cty.StringVal("c1")},
		Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, c.Backups[0].Directory) },
	}
	t.Run("removes three", func(t *testing.T) { enginetest.Run(t, Remove(), law) })
	law.Already = true
	t.Run("has nothing to remove", func(t *testing.T) { enginetest.Run(t, Remove(), law) })
}

func TestRemoveChecks(t *testing.T) {
	backuptest.WantError(t, checkRemove(removeArgs{Names: []string{"48c6"}}), "not the full name")
	backuptest.WantError(t, checkRemove(removeArgs{Earlier: []string{"demo"}}), "not a cluster ID")
	if err := checkRemove(removeArgs{Names: []string{testRun}, Earlier: []string{"cdf818194e3a8c32"}}); err != nil {
		t.Error(err)
	}
}

// tryRemove observes, guards, applies and verifies as a run does.
func tryRemove(t testing.TB, c engine.Cluster, a removeArgs) ([]string, error) {
	t.Helper()
	a.Place = c.Backups[0].Name
	h := engine.Hands{Cluster: c, Say: func(string, ...any) {}}
	s, err := observeRemove(t.Context(), h.Look, a)
	if err != nil {
		t.Fatal(err)
	}
	if err := guardRemove("", a, s, nil).Err(); err != nil {
		return nil, err
	}
	r, err := applyRemove(t.Context(), h, a, s)
	if err != nil {
		t.Fatal(err)
	}
	return r.Removed, verifyRemove(t.Context(), h.Look, a, r)
}

// TestRemove has a place with backups of days 1 to 9. The cluster was restored on day 3, and emptied on day 7.
func TestRemove(t *testing.T) {
	names := func(days ...int) (all []string) {
		for _, n := range days {
			all = append(all, smallRecord(day(n)).Name)
		}
		return all
	}
	for name, c := range map[string]struct {
		args    removeArgs
		earlier int64 // keys before the restore
		removed []string
		refusal string
	}{
		"by keep":                 {args: removeArgs{ClusterID: "c1"}, removed: names(5, 3)},
		"by keep, no own backup":  {args: removeArgs{ClusterID: "c2"}, refusal: "no good backup with the cluster's ID c2"},
		"by name":                 {args: removeArgs{ClusterID: "c1", Names: names(1, 7, 20)}, removed: names(7, 1)},
		"by name, damaged":        {args: removeArgs{ClusterID: "c1", Names: names(4, 8)}, removed: names(8, 4)},
		"by name, no own backup":  {args: removeArgs{ClusterID: "c2", Names: names(1, 3)}, removed: names(3, 1)},
		"the last good one":       {args: removeArgs{ClusterID: "c1", Names: names(1, 6)}, refusal: "is the newest good backup"},
		"the last good of all":    {args: removeArgs{ClusterID: "c2", Names: names(6)}, refusal: "is the newest good backup"},
		"the last of another ID":  {args: removeArgs{ClusterID: "c1", Names: names(2)}, refusal: "newest good backup with the ID c0"},
		"of a later release":      {args: removeArgs{ClusterID: "c1", Names: names(9)}, refusal: "this version does not know"},
		"earlier":                 {args: removeArgs{ClusterID: "c1", Earlier: []string{"c0"}}, earlier: 100, removed: names(2, 1)},
		"earlier, unknown":        {args: removeArgs{ClusterID: "c1", Earlier: []string{"c9", ""}}},
		"earlier, with more keys": {args: removeArgs{ClusterID: "c1", Earlier: []string{"c0"}}, earlier: 1000, refusal: "has 100 keys"},
		"earlier, but newer":      {args: removeArgs{ClusterID: "c0", Earlier: []string{"c1"}}, refusal: "another cluster that still runs"},
		"earlier, no own backup":  {args: removeArgs{ClusterID: "c2", Earlier: []string{"c0"}}, refusal: "no good backup"},
		"earlier, but present":    {args: removeArgs{ClusterID: "c1", Earlier: []string{"c1"}}, refusal: "has now"},
	} {
		t.Run(name, func(t *testing.T) {
			w, cluster := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 1})
			for n := 1; n <= 9; n++ {
				put(t, w, day(n), func(r *backup.Record) {
					switch r.TotalKeys = 100; n {
					case 1, 2:
						r.ClusterID, r.TotalKeys = "c0", c.earlier
					case 7:
						r.TotalKeys = 0
					case 9:
						r.Format++
					}
				})
			}
			dir := cluster.Backups[0].Directory
			backuptest.WriteFile(t, filepath.Join(dir, "demo", names(4)[0]+".json"), []byte("garbage"))
			backuptest.WriteFile(t, filepath.Join(dir, "demo", names(4)[0]+".txt"), []byte("of somebody else"))
			if err := os.Remove(filepath.Join(dir, "demo", names(8)[0]+".json")); err != nil {
				t.Fatal(err)
			}
			want := slices.DeleteFunc(listNames(t, dir), func(file string) bool {
				name, ending, _ := strings.Cut(filepath.Base(file), ".")
				return ending != "txt" && slices.Contains(c.removed, name)
			})
			removed, err := tryRemove(t, cluster, c.args)
			if c.refusal != "" {
				backuptest.WantError(t, err, c.refusal)
			} else if err != nil || !slices.Equal(removed, c.removed) {
				t.Errorf("removed %q, %v, want %q", removed, err, c.removed)
			}
			if got := listNames(t, dir); !slices.Equal(got, want) {
				t.Errorf("the place has %q, want %q", got, want)
			}
		})
	}
}

// TestRemoveReadsTheLast has a newest backup with a changed byte, and another cluster that uses the same folder.
func TestRemoveReadsTheLast(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 1})
	oldest := put(t, w, day(1), nil)
	put(t, w, day(2), func(r *backup.Record) { r.ClusterID = "c0" })
	put(t, w, day(3), nil)
	backuptest.WriteFile(t, filepath.Join(c.Backups[0].Directory, "demo", put(t, w, day(5), nil)+".db.zst"), []byte(strings.ToUpper(smallObject)))
	_, err := tryRemove(t, c, removeArgs{ClusterID: "c1", Earlier: []string{"c0"}})
	backuptest.WantError(t, err, "another cluster that still runs")
	if removed, err := tryRemove(t, c, removeArgs{ClusterID: "c1"}); err != nil || !slices.Equal(removed, []string{oldest}) {
		t.Errorf("removed %q, %v, want only %s", removed, err, oldest)
	}
}

// TestRemoveWithWrongClock counts from the newest backup that is not in the future.
func TestRemoveWithWrongClock(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 1})
	now := time.Now()
	old := put(t, w, now.AddDate(0, 0, -3), nil)
	put(t, w, now.AddDate(0, 0, -1), nil)
	put(t, w, now.AddDate(1, 0, 0), nil)
	if removed, err := tryRemove(t, c, removeArgs{ClusterID: "c1"}); err != nil || !slices.Equal(removed, []string{old}) {
		t.Errorf("removed %q, %v, want %s", removed, err, old)
	}
}
