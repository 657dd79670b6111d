package lease

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// noteKeeper is a conn.Leaser that also stores run notes. All connections of etcdplay are.
type noteKeeper interface {
	// ExchangeNotes stores each line under its name, or removes that name if the line is empty. It returns all lines
	// that the host has afterwards. Without changes, it only reads. It does not wait for changes that run on the host.
	ExchangeNotes(ctx context.Context, changes map[string]string) ([]string, error)
}

// Notebook is the notes of one cluster, as a process has seen them on the hosts. Only one goroutine may use it at a time.
type Notebook struct {
	lease   *Lease
	cluster engine.Cluster
	seen    map[string]noteFiles // by host
	failed  []string             // the hosts on which the last request has failed
	unread  error                // see WhyUnread
}

// ReadNotes returns the merged notes of the members' hosts, newest first, in one round trip. It needs no run lock and
// changes nothing. Hosts that do not answer soon are left out.
func ReadNotes(ctx context.Context, l *Lease, p *engine.Program, id engine.Identity) []Note {
	if l == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lateAnswer)
	defer cancel()
	b := &Notebook{lease: l, cluster: p.Cluster, seen: map[string]noteFiles{}}
	b.exchange(ctx, slices.Collect(maps.Values(findMemberHosts(p, id))), nil, silentAnswer)
	return b.List()
}

// OpenNotebook reads the notes of the hosts on which l holds the run lock. It returns nil if l holds none.
func OpenNotebook(ctx context.Context, l *Lease, c engine.Cluster) *Notebook {
	present, _ := l.splitHosts()
	if len(present) == 0 {
		return nil
	}
	b := &Notebook{lease: l, cluster: c, seen: map[string]noteFiles{}}
	errs := b.exchange(ctx, present, nil, lateAnswer)
	isAnswer := func(err error) bool { // a host that cannot have notes hides none
		return err == nil || errors.Is(err, conn.ErrUnsupported) || errors.Is(err, syscall.ENOTDIR)
	}
	if !slices.ContainsFunc(errs, isAnswer) {
		b.unread = errs[0]
	}
	return b
}

// WhyUnread returns the error of the first host if OpenNotebook could read the notes on no host. b may be nil.
func (b *Notebook) WhyUnread() error {
	if b == nil {
		return nil
	}
	return b.unread
}

// List returns one note for each run, newest first. b may be nil.
func (b *Notebook) List() []Note {
	if b == nil {
		return nil
	}
	return b.merge().listNotes()
}

func (b *Notebook) merge() noteFiles {
	all := noteFiles{}
	for _, host := range slices.Sorted(maps.Keys(b.seen)) {
		for _, f := range b.seen[host] {
			all.add(f)
		}
	}
	return all
}

// Write stores a run's own note and its news about other runs, in one round trip. The same request removes old notes, and gives
// each host the ends and takeovers that it has missed. Write returns an error only if no host has stored the notes.
func (b *Notebook) Write(ctx context.Context, own Note, others ...Note) error {
	present, absent := b.lease.splitHosts()
	all := b.merge()
	f := newNoteFile(b.cluster, own)
	if own.End != "" {
		f.Missed = lists.Union(absent, b.failed)
	}
	all.add(f)
	for _, n := range others {
		all.add(newNoteFile(b.cluster, n))
	}
	kept := all.prune(own.RunID)
	changes := map[string]map[string]string{}
	for _, h := range present {
		changes[h.spec.Name] = listChanges(b.seen[h.spec.Name], kept, own.RunID)
	}
	errs := b.exchange(ctx, present, changes, lateAnswer)
	if len(errs) == 0 || slices.Contains(errs, nil) {
		return nil
	}
	return errs[0]
}

// listChanges returns the request for a host that has these files. The notes of other runs are updated, but not
// copied: a run could not end its note on a host that it does not know.
func listChanges(has, kept noteFiles, own string) map[string]string {
	changes := map[string]string{}
	for name := range has {
		if _, stays := kept[name]; !stays {
			changes[name] = ""
		}
	}
	for name, f := range kept {
		old, isThere := has[name]
		isMissing := !isThere && (name == own || f.TakenOverBy != nil)
		if isMissing || (isThere && f.outdates(old)) {
			changes[name] = f.encode()
		}
	}
	return changes
}

// exchange sends each host its changes, and remembers the answers. After the first answer, it waits only for patience.
func (b *Notebook) exchange(ctx context.Context, hosts []*leasedHost, changes map[string]map[string]string, patience time.Duration) []error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answered := sync.OnceFunc(func() { time.AfterFunc(patience, cancel) })
	answers := make([][]string, len(hosts))
	errs := askHosts(ctx, firstAnswer, hosts, func(ctx context.Context, i int) error {
		host, err := b.lease.Host(ctx, hosts[i].spec)
		if err != nil {
			return err
		}
		keeper, ok := host.(noteKeeper)
		if !ok {
			return conn.ErrUnsupported
		}
		answers[i], err = keeper.ExchangeNotes(ctx, changes[hosts[i].spec.Name])
		if err == nil {
			answered()
		}
		return err
	})
	b.failed = nil
	for i, h := range hosts {
		if errs[i] != nil {
			b.failed = append(b.failed, h.spec.Name)
			continue
		}
		b.seen[h.spec.Name] = parseNotes(answers[i], b.cluster)
	}
	return errs
}

// splitHosts returns the hosts on which the run lock was acquired, and the names of the others.
func (l *Lease) splitHosts() (present []*leasedHost, absent []string) {
	if l == nil {
		return nil, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, h := range l.hosts {
		if h.away {
			absent = append(absent, name)
		}
	}
	return l.presentHosts(), absent
}

// commandKeeper is a conn.Leaser on which a command outlives the process that has started it.
type commandKeeper interface {
	IsBusy(ctx context.Context) (bool, error)
}

// ListBusy returns the hosts on which a change is running now. Hosts that do not answer are left out, as they are for
// the run lock.
func ListBusy(ctx context.Context, l *Lease) (names []string) {
	hosts, _ := l.splitHosts()
	isBusy := make([]bool, len(hosts))
	askHosts(ctx, firstAnswer, hosts, func(ctx context.Context, i int) error {
		host, err := l.Host(ctx, hosts[i].spec)
		if keeper, ok := host.(commandKeeper); ok && err == nil {
			isBusy[i], err = keeper.IsBusy(ctx)
		}
		return err
	})
	for i, h := range hosts {
		if isBusy[i] {
			names = append(names, h.spec.Name)
		}
	}
	return names
}
