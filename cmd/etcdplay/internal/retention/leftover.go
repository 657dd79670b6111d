package retention

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Leftover is what a run has left on a host: data that it has moved aside, or a snapshot.
type Leftover struct {
	Host, Path string
	IsSnapshot bool
	IsStaged   bool // no member has used it, so it is no way back
	// Fate and Why are set by Look. Why is for the operator; "" if there is nothing to say.
	Fate Fate
	Why  string
	Err  error // the host could not be read

	size int64 // of a snapshot, in bytes
}

// anySize is the size of a snapshot whose task was killed.
const anySize = -1

// Fate says what becomes of a Leftover.
type Fate int

const (
	Unknown Fate = iota // it was not seen, so it stays, and so does the record of its run
	Gone                // it is not there, or out of reach for good
	InUse               // an unfinished run needs it
	Kept                // it may be needed
	Spare               // it may be removed
)

// Connect returns the connection to a host. The error is ErrNoHost if the inventory does not have it.
type Connect func(ctx context.Context, host string) (conn.Host, error)

// ErrNoHost says that a host is no longer in the inventory.
var ErrNoHost = errors.New("the host is not in the inventory any more")

// Look sets the fate of all that the finished runs of one cluster have left. cluster is sorted, newest first.
//
// The way back stays: of each playbook, what its newest run has left, and what its newest successful one has.
// Only what is seen counts, so a snapshot that is lost or out of reach takes the place of no older one.
func Look(ctx context.Context, cluster []*Run, connect Connect) {
	type kind struct {
		playbook   string
		isSnapshot bool
	}
	newest, newestOK := map[kind]*Run{}, map[kind]*Run{}
	down := map[string]error{}
	for _, r := range cluster {
		if !r.isOver {
			continue
		}
		for _, l := range r.Left {
			if l.Err = down[l.Host]; l.Err == nil {
				var host conn.Host
				if host, l.Err = connect(ctx, l.Host); l.Err == nil {
					l.Err = l.observe(ctx, host, r.Ended)
				} else {
					down[l.Host] = l.Err
				}
			}
			switch {
			case errors.Is(l.Err, ErrNoHost):
				l.Fate, l.Why, l.Err = Gone, l.Err.Error(), nil
			case l.Err != nil:
				l.Fate, l.Why = Unknown, l.Err.Error()
			}
			if l.Fate != Spare || l.IsStaged {
				continue
			}
			k := kind{r.Playbook, l.IsSnapshot}
			if newest[k] == nil {
				newest[k] = r
			}
			if newestOK[k] == nil && r.state == runs.RunOK {
				newestOK[k] = r
			}
			if newest[k] == r || newestOK[k] == r {
				l.Fate, l.Why = Kept, fmt.Sprintf("it is the last rollback data that %s has left", r.Playbook)
			}
		}
		r.markInUse(cluster)
	}
}

// markInUse protects what r has left if a variable of an unfinished run names r: by its ID, as for undo-restore,
// or by a path, each of which contains that ID.
func (r *Run) markInUse(cluster []*Run) {
	user := lists.Find(cluster, func(other *Run) bool {
		return slices.ContainsFunc(other.inputs, func(input string) bool { return strings.Contains(input, r.ID) })
	})
	if user == nil {
		return
	}
	for _, l := range r.Left {
		if l.Fate == Spare || l.Fate == Kept {
			l.Fate, l.Why = InUse, "the unfinished run "+(*user).ID+" uses it"
		}
	}
}

// clockSlack is how far the clock of a host may be ahead of the one that has dated the run.
const clockSlack = time.Hour

// observe finds out whether the path still is what the run has left when it ended.
func (l *Leftover) observe(ctx context.Context, host conn.Reader, ended time.Time) error {
	info, err := host.Stat(ctx, l.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		l.Fate = Gone
		return nil
	case err != nil:
		return err
	case l.IsSnapshot && (!info.Mode.IsRegular() || (info.Size != l.size && l.size != anySize)):
		l.Fate, l.Why = Kept, "it is not the file that the run has saved"
		return nil
	}
	if info.Mode.IsDir() { // somebody may have started an etcd with it: a log, a directory member, or a data directory
		for _, dir := range []string{l.Path, path.Join(l.Path, "snap"), path.Join(l.Path, "member/snap")} {
			entries, err := host.ReadDir(ctx, dir)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			if slices.ContainsFunc(entries, func(e conn.Info) bool { return e.MTime.Sub(ended) > clockSlack }) {
				l.Fate, l.Why = Kept, "it was written to after the run"
				return nil
			}
		}
	}
	l.Fate = Spare
	return nil
}

// Paths returns what there is to remove, in that order. A snapshot is last, so that its records are still
// found after an interruption.
func (l *Leftover) Paths() []string {
	if l.IsSnapshot {
		return []string{l.Path + ".trial.json", l.Path + ".json", l.Path}
	}
	return []string{l.Path}
}

// Remove removes it from its host.
func (l *Leftover) Remove(ctx context.Context, connect Connect) error {
	host, err := connect(ctx, l.Host)
	for _, p := range l.Paths() {
		if err == nil {
			if err = host.Remove(ctx, p, !l.IsSnapshot); errors.Is(err, fs.ErrNotExist) {
				err = nil
			}
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %s: %w", l.Host, l.Path, err)
	}
	l.Fate, l.Why = Gone, ""
	return nil
}
