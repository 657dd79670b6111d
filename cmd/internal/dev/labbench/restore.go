package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"
)

func (c *cluster) measureRestore(ctx context.Context, s setup) ([]job, error) {
	t, err := c.prepareRestore(ctx, s, s.MB*keysPerMB, likeJSON)
	if err != nil {
		return nil, err
	}
	t.Title = "restore " + s.describeSnapshot()
	return c.runAll(ctx, s, t.over(near, s.rounds(3)), t.over(slow, s.rounds(3)))
}

func (c *cluster) measureRandom(ctx context.Context, s setup) ([]job, error) {
	t, err := c.prepareRestore(ctx, s, s.MB*2/5*keysPerMB, random)
	if err != nil {
		return nil, err
	}
	t.Title = "restore " + s.describeSnapshot() + " that do not compress"
	return c.runAll(ctx, s, t.over(near, s.rounds(3)), t.over(slow, s.rounds(1)))
}

// measureLarge restores a snapshot, and one of ten times its size, with etcdplay alone. The old data is
// small both times, to save disk space.
func (c *cluster) measureLarge(ctx context.Context, s setup) (jobs []job, err error) {
	t, err := c.prepareRestore(ctx, s, historyKeys, likeJSON)
	if err != nil {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, c.onAll("systemctl stop etcd-member"+forget+freshData, ""), os.Remove(s.snapshot()))
	}()
	// The snapshot, and on each host its copy and the restored data.
	if err := s.checkRoom(72 * s.MB); err != nil {
		return nil, err
	}
	t.Rounds = s.rounds(1)
	keys := historyKeys
	t.After = func(ctx context.Context, _ *round) error { return c.allHave(ctx, keys) }
	for _, mb := range []int{s.MB, 10 * s.MB} {
		if err := errors.Join(t.Before(ctx), growSnapshot(s.snapshot(), keys, mb*keysPerMB, numberedJSON)); err != nil {
			return nil, err
		}
		keys, t.Title, t.Script = max(keys, mb*keysPerMB), "restore "+s.describeSnapshot()+" over little old data", ""
		j, err := t.run(ctx, c, s)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// checkRoom returns an error if the lab's disk has less than so many MB free.
func (s setup) checkRoom(mb int) error {
	var disk syscall.Statfs_t
	if syscall.Statfs(s.Lab, &disk) == nil && float64(disk.Bavail)*float64(disk.Bsize) < float64(mb)*1e6 {
		return fmt.Errorf("it needs %.0f GB in %s; make room there, or set TMPDIR or a smaller size", float64(mb)/1e3, s.Lab)
	}
	return nil
}

func (s setup) snapshot() string { return filepath.Join(s.Lab, "snapshot.db") }

func (s setup) describeSnapshot() string { return describeFile(s.snapshot()) }

func describeFile(file string) string {
	info, err := os.Stat(file)
	if err != nil {
		return "nothing" // the job then fails
	}
	return fmt.Sprintf("%d MB", info.Size()/1e6)
}

// formWith forms a cluster with so many keys, and saves its snapshot.
func (c *cluster) formWith(ctx context.Context, s setup, keys int, next values) error {
	if err := c.form(ctx); err != nil {
		return err
	}
	if err := c.fill(ctx, keys, next); err != nil {
		return err
	}
	_, err := snapshot.SaveWithVersion(ctx, zap.NewNop(), clientv3.Config{Endpoints: []string{clientURL(1)}, Logger: zap.NewNop()}, s.snapshot())
	return err
}

// prepareRestore returns turns that restore a cluster with so many keys from its own snapshot. All members
// are stopped, and have their old data.
func (c *cluster) prepareRestore(ctx context.Context, s setup, keys int, next values) (turns, error) {
	t := c.newRestoreTurns(s, max(keys, historyKeys))
	t.Script, t.ScriptArgs = "restore.sh", []string{s.snapshot()}
	t.Args = s.args("run", "restore-v3", "--yes", "--confirm", "lose 0 revisions", "--var", "snapshot="+s.snapshot())
	if err := c.formWith(ctx, s, keys, next); err != nil {
		return t, err
	}
	return t, c.onAll("systemctl stop etcd-member", "")
}

// newRestoreTurns returns turns that begin with stopped members and their old data, and end with a new cluster.
func (c *cluster) newRestoreTurns(s setup, keys int) turns {
	const putBack = `
		systemctl kill -s KILL etcd-member; systemctl stop etcd-member; systemctl reset-failed etcd-member
		for old in /var/lib/etcd.before-*; do
			[ ! -e "$old" ] || { rm -rf /var/lib/etcd && mv "$old" /var/lib/etcd; } || exit
		done`
	return turns{
		Before: func(context.Context) error {
			return errors.Join(c.onAll(putBack+forget+forgetUnit, ""), c.configure("sync"))
		},
		Watch: s.watchMemory,
		After: func(ctx context.Context, _ *round) error { return c.allHave(ctx, keys) },
	}
}

// allHave is nil if each member is of a restored cluster, and has so many keys.
func (c *cluster) allHave(ctx context.Context, keys int) error {
	return errors.Join(c.onAll("test -d /var/lib/etcd.before-*/member", ""), c.allServeWith(ctx, keys))
}

func (c *cluster) allServeWith(ctx context.Context, keys int) error {
	if err := c.allServeAgain(ctx); err != nil {
		return err
	}
	for n := 1; n <= 3; n++ {
		all, err := c.clients[n].Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return err
		}
		if all.Count != int64(keys) {
			return fmt.Errorf("member %d has %d keys, want %d", n, all.Count, keys)
		}
	}
	return nil
}

// measureSave has a snapshot saved to the operator's machine.
func (c *cluster) measureSave(ctx context.Context, s setup) ([]job, error) {
	if err := c.formWith(ctx, s, s.MB*keysPerMB, likeJSON); err != nil {
		return nil, err
	}
	dir := filepath.Join(s.Lab, "saved")
	t := turns{
		Title: "save " + s.describeSnapshot() + " to the operator's machine", Script: "save.sh",
		Args: s.args("run", "snapshot-v3", "--yes", "--var", "to_controller=true", "--var", "backup_dir="+dir), ScriptArgs: []string{dir + "/snapshot.db"},
		Before: func(ctx context.Context) error {
			return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700), c.calm(ctx))
		},
		Watch: s.watchMemory,
	}
	return c.runAll(ctx, s, t.over(near, s.rounds(1)), t.over(slow, s.rounds(3)))
}
