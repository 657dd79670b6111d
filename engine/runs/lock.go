package runs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// clusterLock excludes other engines with the same state folder from a cluster. There is
// one lock file for each endpoint, so that it also works between two inventories that
// name one cluster differently. The kernel releases the locks when the process ends, in
// whatever way; the text in the files only describes the holder.
type clusterLock struct {
	files []*os.File
	lease *Lease // nil until it is acquired
}

var unsafeInName = lazyregexp.New(`[^A-Za-z0-9.-]+`)

// lockCluster excludes other engines from the cluster until the lock is released: first
// those with the same state folder, then, by a lease on the hosts, all others. A run that changes
// only what is apart excludes its like.
func (r *runner) lockCluster(ctx context.Context, stateDir, operation string) (*clusterLock, error) {
	h := r.holder(operation)
	names := lockNames(r.program.Cluster)
	if reachOf(r.program) == changesApart {
		names = []string{"apart-" + r.program.Cluster.Name}
	}
	lock, err := takeLocks(stateDir, r.program.Cluster.Name, names, h)
	if err != nil || reachOf(r.program) != changesCluster {
		return lock, err
	}
	err = r.env.Lease.acquire(ctx, leaseWanted{
		cluster: r.program.Cluster.Name, hosts: leaseHosts(r.program, r.env.Identity), holder: h, origin: originOf(lock.files[0].Name()),
		stop: r.stop, say: func(text string) { r.emit(Event{Kind: Finding, Message: text}) },
	})
	if err != nil {
		lock.release()
		return nil, err
	}
	lock.lease = r.env.Lease
	return lock, nil
}

// lockNames returns the names of the locks of a run on the cluster.
func lockNames(c engine.Cluster) []string {
	if len(c.Endpoints) == 0 {
		return []string{"cluster-" + c.Name}
	}
	return slices.Clone(c.Endpoints)
}

func lockPath(stateDir, name string) string {
	return filepath.Join(stateDir, "clusters", unsafeInName.ReplaceAllString(name, "_")+".lock")
}

// originOf identifies a lock by its first file: a copy of the state folder, also on another
// machine, has another one. "" means that there is no lock.
func originOf(file string) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	var st unix.Stat_t
	if err != nil || unix.Stat(file, &st) != nil {
		return ""
	}
	return fmt.Sprintf("%s %x %x", strings.TrimSpace(string(boot)), st.Dev, st.Ino)
}

func takeLocks(stateDir, cluster string, names []string, h Holder) (*clusterLock, error) {
	dir := filepath.Join(stateDir, "clusters")
	if err := journal.MakeDir(dir); err != nil {
		return nil, engine.Tag(err, ErrState)
	}
	slices.Sort(names)
	l := &clusterLock{}
	for _, name := range slices.Compact(names) {
		if err := l.lockFile(lockPath(stateDir, name), cluster, h); err != nil {
			l.release()
			return nil, err
		}
	}
	return l, nil
}

func (l *clusterLock) lockFile(path, cluster string, h Holder) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return engine.Tag(err, ErrState)
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		locked := &LockedError{Cluster: cluster}
		if data, err := io.ReadAll(f); err == nil {
			_ = json.Unmarshal(data, &locked.Holder) // a damaged text only describes less
		}
		_ = f.Close() // it was only read
		return locked
	}
	l.files = append(l.files, f)
	if err != nil {
		return errorf(ErrState, "lock %s: %w", path, err)
	}
	data, err := json.Marshal(h)
	if err == nil {
		err = f.Truncate(0)
	}
	if err == nil {
		_, err = f.WriteAt(data, 0)
	}
	if err != nil {
		return errorf(ErrState, "lock %s: %w", path, err)
	}
	return nil
}

func (l *clusterLock) release() {
	l.lease.release()
	for _, f := range l.files {
		_ = f.Close() // which releases the lock, and nothing was to be written
	}
}
