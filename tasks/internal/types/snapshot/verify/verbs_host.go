//go:build !companion

package verify

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/host/privateetcd"
)

// Verbs lists the operations that verify snapshots and data on a host.
func Verbs() []onhost.Verb {
	return append(privateetcd.Verbs(),
		onhost.Define("snapshot-status", statusOf),
		onhost.Define(trialVerb, tryOnHost),
		onhost.Define(supervisingVerb, superviseTrial),
		onhost.Define("snapshot-practice", seedPractice),
		onhost.Define("snapshot-practice-copy", copyForPractice),
		onhost.Define("data-dir-trial", tryDataOnHost),
	)
}

func statusOf(ctx context.Context, root onhost.Root, q snapfile.StatusRequest) (a snapfile.StatusAnswer, err error) {
	if a.Database, err = findInDataDir(root, q.Path); err != nil {
		return a, err
	}
	if a.Database != "" {
		q.Path, q.Unhashed = a.Database, true
	}
	f, err := dbcheck.Open(ctx, root, q.Path, "")
	if err != nil {
		return a, err
	}
	defer f.Close()
	f.Checked, f.Sums, f.HasGoodPages = q.Checked, q.Sums, q.HasGoodPages
	if a.Contents, err = f.Inspect(ctx, q.Path, q.Unhashed); err != nil {
		return a, err
	}
	a.Accounts, err = renewal.ReadAccounts(f.Path)
	return a, err
}

// findInDataDir returns the path of the database in a data directory; "" if dir is not a directory.
func findInDataDir(root onhost.Root, dir string) (string, error) {
	readMode := func(path string) (fs.FileMode, error) {
		info, err := os.Stat(root.Path(path))
		if err != nil {
			return 0, err
		}
		return info.Mode(), nil
	}
	if mode, _ := readMode(dir); !mode.IsDir() { // dbcheck.Open reports the error
		return "", nil
	}
	file, _, err := dbrows.Find(dir, dir, readMode)
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		return "", dbcheck.Refuse(dbcheck.CodeFormat, "%v. Use a file that etcdctl snapshot save has written", err)
	}
	return file, err
}
