// Package salvage makes a snapshot from a damaged data directory. It copies the member's files to this machine, and finds a
// backup for the base. It must not change a host, nor know how a snapshot is restored. Begin reading at Run; package
// assemble says what "complete" rests on.
package salvage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/assemble"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
)

// Report describes a salvaged snapshot.
type Report = assemble.Report

// ErrInUse is wrapped by the error for data that a running etcd has open.
var ErrInUse = errors.New("the data is in use")

// Options says what is salvaged. All paths are absolute.
type Options struct {
	Host string // "" for this machine
	Dir  string // a data directory, or its directory member
	// WALDir is "" for the directory in the settings of the host's member, or else the one in Dir.
	WALDir string
	// Base is the path of a snapshot on this machine, or a backup as etcd_backup_fetch names it. With "", the newest
	// backups of the same cluster ID are tried.
	Base string
	Etcd string // the binary on this machine that replays; "" to choose one
	To   string // the snapshot, on this machine
	// KeepLater adds the writes that have survived after the last proven state. The result is then partial.
	KeepLater bool
	// IsIntact only applies the WAL to the database, as etcd would. It fails for damaged data.
	IsIntact bool
}

func (o Options) Source() string {
	if o.Host == "" {
		return o.Dir
	}
	return o.Host + ":" + o.Dir
}

// ReportPath returns where the report on a snapshot is stored.
func ReportPath(snapshot string) string { return snapshot + ".salvage.json" }

// Run writes the snapshot and its report, both with mode 0600. It replaces no snapshot. A partial result is not an error.
// For a directory of this machine, l needs only Say and Progress.
func Run(ctx context.Context, l engine.Look, o Options) (Report, error) {
	if err := o.check(); err != nil {
		return Report{}, engine.Tag(err, runs.ErrInput)
	}
	return Produce(ctx, l, o, ReportPath(o.To))
}

func (o Options) check() error {
	if _, err := os.Lstat(o.To); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, fmt.Errorf("%s already exists. Choose another name for the snapshot", o.To))
	}
	parent, err := filepath.EvalSymlinks(filepath.Dir(o.To))
	if err != nil {
		return fmt.Errorf("the snapshot cannot be written: %w. Choose an existing directory", err)
	}
	for _, input := range []string{o.Dir, cmp.Or(o.WALDir, o.Dir)} {
		if o.Host == "" && isInside(parent, input) {
			return fmt.Errorf("%s is inside %s, which a salvage never changes. Choose another directory, best on another disk", o.To, input)
		}
	}
	return nil
}

func isInside(resolved, dir string) bool {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	below, err := filepath.Rel(dir, resolved)
	return err == nil && filepath.IsLocal(below)
}

// Produce works in a directory beside the snapshot, since /tmp is often in memory.
func Produce(ctx context.Context, l engine.Look, o Options, reportPath string) (r Report, err error) {
	work, err := scratch.New(filepath.Dir(o.To), "salvage")
	if err != nil {
		return r, err
	}
	defer func() { err = cmp.Or(err, work.Close()) }()
	q := assemble.Request{Etcd: o.Etcd, KeepLater: o.KeepLater, IsIntact: o.IsIntact, Scratch: work.Path, To: filepath.Join(work.Path, "salvaged.db")}
	notes, err := copyData(ctx, l, o, &q)
	if err != nil {
		return r, err
	}
	if r, err = tryBases(ctx, l, o.Base, q); err != nil {
		return r, err
	}
	r.Source, r.Snapshot, r.Notes = o.Source(), o.To, append(r.Notes, notes...)
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return r, err
	}
	if err := journal.ReplaceFile(reportPath, append(text, '\n')); err != nil { // first, so that no snapshot is without its report
		return r, err
	}
	return r, localdisk.RenameDurably(q.To, o.To)
}

// assembleHere shows the progress of the process that does the work.
func assembleHere(ctx context.Context, l engine.Look, q assemble.Request) (r Report, err error) {
	ended := make(chan error)
	go func() { ended <- onhost.Here(ctx, assemble.Verb, q, &r) }()
	for {
		select {
		case err := <-ended:
			return r, err
		case <-time.After(200 * time.Millisecond):
		}
		var p assemble.Progress
		text, err := os.ReadFile(filepath.Join(q.Scratch, assemble.ProgressFile))
		if err == nil && json.Unmarshal(text, &p) == nil {
			l.Say("%s", p.Doing)
		}
	}
}
