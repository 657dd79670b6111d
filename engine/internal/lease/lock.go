package lease

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
)

// Lock excludes other engines with the same state folder from a cluster. There is
// one lock file for each endpoint, so that it also works between two inventories that
// name one cluster differently. The kernel releases the locks when the process ends, in
// whatever way; the text in the files only describes the holder.
type Lock struct {
	files []*os.File
	lease *Lease // nil until it is acquired
}

// Request is what a run needs to lock its cluster.
type Request struct {
	Program  *engine.Program
	Identity engine.Identity
	StateDir string
	Holder   outcome.Holder
	Stop     <-chan struct{} // closed when the operator no longer wants the run
	Say      func(string)    // shows the operator why it takes long
	Silent   []string        // hosts whose members the plan has already waited for in vain
}

// Take excludes other engines from the cluster until the lock is released: first
// those with the same state folder, then, by a lease on the hosts, all others. A run that changes
// only what is apart excludes its like.
func Take(ctx context.Context, l *Lease, r Request) (*Lock, error) {
	c := r.Program.Cluster
	names := lockNames(r.Program)
	if evaluate.ReachOf(r.Program) == evaluate.ChangesApart {
		names = []string{"apart-" + c.Name}
	}
	lock, err := takeLocks(r.StateDir, c.Name, names, r.Holder)
	if err != nil || !evaluate.ChangesCluster(r.Program) {
		return lock, err
	}
	if err := l.acquire(ctx, r, leaseHosts(r.Program, r.Identity), originOf(lock.files[0].Name())); err != nil {
		lock.Release()
		return nil, err
	}
	lock.lease = l
	return lock, nil
}

// lockNames returns the names of the locks of a run on the cluster. Single members on different hosts may all have an
// endpoint such as http://localhost:2379, so their locks are also named after the host.
func lockNames(p *engine.Program) []string {
	c := p.Cluster
	if len(c.Endpoints) == 0 {
		return []string{"cluster-" + c.Name}
	}
	if len(c.Members) != 1 {
		return c.Endpoints
	}
	h, _ := evaluate.FindHost(p, c.Members[0]) // without it, the address is empty
	return lists.Map(c.Endpoints, func(endpoint string) string {
		if h.Connection.Kind == "ssh" && locality.IsCommonName(h, locality.HostOf(endpoint)) {
			return endpoint + " on " + h.Address
		}
		return endpoint
	})
}

func lockPath(stateDir, name string) string {
	return filepath.Join(stateDir, "clusters", history.SafeName(name)+".lock")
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

func takeLocks(stateDir, cluster string, names []string, h outcome.Holder) (*Lock, error) {
	dir := filepath.Join(stateDir, "clusters")
	if err := journal.MakeDir(dir); err != nil {
		return nil, engine.Tag(err, outcome.ErrState)
	}
	l := &Lock{}
	for _, name := range lists.Union(names) {
		if err := l.lockFile(lockPath(stateDir, name), cluster, h); err != nil {
			l.Release()
			return nil, err
		}
	}
	return l, nil
}

func (l *Lock) lockFile(path, cluster string, h outcome.Holder) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return engine.Tag(err, outcome.ErrState)
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		locked := &outcome.LockedError{Cluster: cluster}
		if data, err := io.ReadAll(f); err == nil {
			_ = json.Unmarshal(data, &locked.Holder) // a damaged text only describes less
		}
		_ = f.Close() // it was only read
		return locked
	}
	l.files = append(l.files, f)
	if err != nil {
		return outcome.Errorf(outcome.ErrState, "lock %s: %w", path, err)
	}
	data, err := json.Marshal(h)
	if err == nil {
		err = f.Truncate(0)
	}
	if err == nil {
		_, err = f.WriteAt(data, 0)
	}
	if err != nil {
		return outcome.Errorf(outcome.ErrState, "lock %s: %w", path, err)
	}
	return nil
}

// Release gives up the lease and the locks.
func (l *Lock) Release() {
	Release(l.lease)
	for _, f := range l.files {
		_ = f.Close() // which releases the lock, and nothing was to be written
	}
}
