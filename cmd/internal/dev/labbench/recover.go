package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"
)

// measureRecover continues with the data of the first member, after the other two have lost their WAL. A tenth of the
// data shows whether the time grows faster than the data.
func (c *cluster) measureRecover(ctx context.Context, s setup) (jobs []job, err error) {
	defer func() { err = errors.Join(err, c.clearHosts()) }()
	for _, mb := range []int{s.OutageMB, s.OutageMB / 10} {
		t, err := c.prepareOutage(ctx, s, mb)
		if err != nil {
			return nil, err
		}
		t.Title, t.Script = "recover the quorum with "+t.Title, "recover.sh"
		t.Args = s.args("run", "recover-quorum-v3", "--yes", "--confirm", "lose 0 revisions")
		const loseWAL = "rm -r /var/lib/etcd/member/wal"
		if err := errors.Join(c.onAll("systemctl stop etcd-member", ""), c.on(2, loseWAL, ""), c.on(3, loseWAL, "")); err != nil {
			return nil, err
		}
		j, err := t.over(near, s.rounds(3)).run(ctx, c, s)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// measureFromBackup restores a backup of etcdplay, which is compressed, from a directory of the operator's machine.
func (c *cluster) measureFromBackup(ctx context.Context, s setup) (jobs []job, err error) {
	defer func() { err = errors.Join(err, c.clearHosts(), os.RemoveAll(s.destination())) }()
	t, err := c.prepareOutage(ctx, s, s.OutageMB)
	if err != nil {
		return nil, err
	}
	file, err := s.takeBackup(ctx)
	if err != nil {
		return nil, err
	}
	t.Title, t.Script, t.ScriptArgs = "restore a compressed backup of "+t.Title, "restore.sh", []string{file}
	t.Args = []string{"run", "restore-v3", "--yes", "--confirm", "lose 0 revisions", "--var", "snapshot=latest", "-i", s.backupInventory()}
	if err := c.onAll("systemctl stop etcd-member", ""); err != nil {
		return nil, err
	}
	t.Watch = func(ctx context.Context, r *round) {
		var watching sync.WaitGroup
		watching.Go(func() { r.Outage = watchOutage(ctx) })
		s.watchMemory(ctx, r)
		watching.Wait()
	}
	return c.runAll(ctx, s, t.over(near, s.rounds(3)), t.over(slow, s.rounds(1)))
}

// watchOutage returns the seconds until the first member is healthy, which needs a quorum.
func watchOutage(ctx context.Context) float64 {
	begun := time.Now()
	for ctx.Err() == nil && !isHealthy(ctx, 1) {
		_ = rest(ctx, 100*time.Millisecond) // the loop ends with ctx
	}
	return roundSeconds(time.Since(begun))
}

// prepareOutage forms a cluster with data like that of Kubernetes. The title of the turns is its size.
func (c *cluster) prepareOutage(ctx context.Context, s setup, mb int) (turns, error) {
	if err := c.clearHosts(); err != nil {
		return turns{}, err
	}
	// On each host the old data, a copy and the restored data, and on this machine the snapshot.
	if err := s.checkRoom(11 * mb); err != nil {
		return turns{}, err
	}
	keys := mb * kubernetesKeysPerMB
	if err := c.makeSeed(ctx, s, keys); err != nil {
		return turns{}, err
	}
	t := c.newRestoreTurns(s, historyKeys+keys)
	t.Title = describeFile(s.seed())
	return t, errors.Join(c.formFromSeed(ctx, s), os.Remove(s.seed()))
}

// takeBackup returns the file with the compressed snapshot.
func (s setup) takeBackup(ctx context.Context) (string, error) {
	if err := errors.Join(os.MkdirAll(s.destination(), 0o700), s.writeBackupInventory()); err != nil {
		return "", err
	}
	backup := exec.CommandContext(ctx, s.Etcdplay, "run", "backup", "--yes", "-i", s.backupInventory())
	backup.Env = append(os.Environ(), "XDG_STATE_HOME="+s.state())
	if out, err := backup.CombinedOutput(); err != nil {
		return "", fmt.Errorf("backup: %w: %s", err, out)
	}
	files, _ := filepath.Glob(filepath.Join(s.destination(), "*", "*.zst")) // the pattern is correct
	if len(files) != 1 {
		return "", fmt.Errorf("the backup has the compressed files %q, want one", files)
	}
	return files[0], nil
}
