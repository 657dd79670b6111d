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

// measureRecover continues with the data of the first member, after the other two have lost theirs.
func (c *cluster) measureRecover(ctx context.Context, s setup) (jobs []job, err error) {
	defer func() { err = errors.Join(err, c.clearHosts()) }()
	t, err := c.prepareOutage(ctx, s, s.OutageMB)
	if err != nil {
		return nil, err
	}
	t.Title, t.Script, t.Watch = "recover the quorum with "+t.Title, "recover.sh", s.watchRecovery
	t.Args = s.args("run", "recover-quorum-v3", "--yes", "--confirm", "lose 0 revisions")
	t.Before = func(ctx context.Context) error {
		const loseData = "systemctl kill -s KILL etcd-member; systemctl stop etcd-member; systemctl reset-failed etcd-member; rm -rf /var/lib/etcd/member"
		const stepDown = 6 * time.Second // until the first member knows that it has no quorum
		return errors.Join(c.on(2, loseData, ""), c.on(3, loseData, ""), c.onAll("true"+forget, ""), c.configure("sync"), rest(ctx, stepDown))
	}
	t.After = func(ctx context.Context, _ *round) error {
		return c.allServeWith(ctx, historyKeys+s.OutageMB*kubernetesKeysPerMB)
	}
	return c.runAll(ctx, s, t.over(near, s.rounds(3)), t.over(slow, s.rounds(1)))
}

// watchRecovery also notes when the first member serves.
func (s setup) watchRecovery(ctx context.Context, r *round) {
	var watching sync.WaitGroup
	watching.Go(func() { r.Outage = watchOutage(ctx) })
	s.watchMemory(ctx, r)
	watching.Wait()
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
	t.Watch = s.watchRecovery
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
