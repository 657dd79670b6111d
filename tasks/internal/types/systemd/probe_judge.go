package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// probePatience is how long the unit may take until etcd opens its database.
const probePatience = 45 * time.Second

// judgeStart waits until etcd has opened a database, and returns what is wrong with that process. inode is that of
// the locked database.
func (t *probe) judgeStart(ctx context.Context, inode uint64, edited []probeFile) error {
	p, err := t.awaitDatabase(ctx, inode)
	if err != nil {
		return err
	}
	if p.Database.Inode != inode || len(p.Logs) > 0 {
		return fmt.Errorf("etcd opens %s, but the run would set aside %s. Point both etcd's settings and data_dir in the inventory to the directory that etcd really uses",
			describeDatabase(p), t.Cluster.DataDir)
	}
	now, err := etcdunit.ReadProcess(ctx, t.Host, p)
	if err != nil {
		return err
	}
	wrong := t.judgeSettings(p, now, edited)
	if _, isUnread := errors.AsType[notProbed](wrong); wrong != nil && !isUnread {
		return wrong
	}
	return cmp.Or(t.judgeMetricsPorts(ctx, p, now), t.judgePeerPort(ctx, p), wrong)
}

func (t *probe) judgeSettings(p proc.Process, now etcdunit.Start, edited []probeFile) error {
	if !t.needsEdit {
		return nil
	}
	wrong, unread := compareSettings(map[string]string{"initial-cluster": probeCluster, "initial-cluster-state": "existing"}, p, now)
	switch {
	case len(wrong) > 0:
		return fmt.Errorf("an edit of %s does not reach etcd: %s. Something between these files and etcd overrides the settings",
			strings.Join(lists.Map(edited, func(f probeFile) string { return f.path }), ", "), strings.Join(wrong, "; "))
	case unread != "":
		return notProbed("etcd starts and opens the right database, but " + unread)
	}
	return nil
}

func (t *probe) awaitDatabase(ctx context.Context, inode uint64) (found proc.Process, err error) {
	begun := time.Now()
	var u conn.Unit
	waiting, cancel := context.WithTimeout(ctx, probePatience)
	defer cancel()
	err = engine.Poll(waiting, 200*time.Millisecond, func(ctx context.Context) (bool, error) {
		now, seen, err := readProcesses(ctx, t.Host, t.Cluster.Unit)
		if err != nil {
			return false, err
		}
		u = now
		for _, p := range seen.Processes {
			if p.Database.Inode == inode || (p.Database.Inode != 0 && p.BelongsTo(u)) {
				found = p
				return true, nil
			}
		}
		hasBegun := u.InvocationID != "" && u.InvocationID != t.before.Invocation
		if stateOf(u).phase() == stopped && (hasBegun || time.Since(begun) > 2*queuedFor) {
			return false, engine.Tag(fmt.Errorf("`systemctl status %s` there shows which command, condition or dependency has failed", t.Cluster.Unit), engine.ErrStop)
		}
		return false, nil
	})
	switch {
	case err == nil:
		return found, nil
	case u.ExecMainStatus%128 == int(syscall.SIGXFSZ): // which etcd itself ignores
		return found, notProbed("the unit writes to a file that is larger than a probe allows")
	case !errors.Is(err, engine.ErrStop) && t.listensUnseen(ctx):
		return found, notProbed("the unit listens for peers, but has no process whose name begins with etcd")
	}
	pick := func(entries []conn.JournalEntry, now string) []conn.JournalEntry {
		return entriesAfterStart(entries, t.before.Invocation, now)
	}
	return found, withJournal(ctx, t.Look, t.Cluster.Unit, "has not started an etcd that opens its database in "+t.Cluster.DataDir, begun, pick, err)
}

// listensUnseen reports whether the peer port is open although /proc shows no etcd, as with a renamed binary.
func (t *probe) listensUnseen(ctx context.Context) bool {
	seen, err := proc.List(ctx, t.Host)
	if err != nil || len(seen.Processes) > 0 {
		return false
	}
	address, _, _ := inspect.FindListener(ctx, t.Host.Dial, t.Cluster.PeerURLs[t.Host.Name()], 3*time.Second) // only a plan gets an error
	return address != ""
}
