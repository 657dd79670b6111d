//go:build !companion

package assemble

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/host/privateetcd"
)

// Verbs lists the operations of this package. Each runs in a process of its own.
func Verbs() []onhost.Verb {
	return append(privateetcd.Verbs(), onhost.Define(Verb, Run))
}

// job is one salvage.
type job struct {
	Request
	file      *pages.File // the member's database
	snapshots []snapshot
	wal       *entries.WAL
	etcd      replayer
	rejected  []rejection
	problems  []string // why the database gives no complete result
	mapped    [][]byte
	// isContradicted says that the WAL shows the database's old rows to be wrong. Another join would only hide that.
	isContradicted bool
	// highestReplayed is the revision of a replay that did not become the result, although its base is of the member's
	// history. The member may have reached that revision before it lost rows, and used their revisions again.
	highestReplayed int64
}

// rejection says why a base other than the member's database was passed over.
type rejection struct{ title, why string }

// base is the state from which a replay begins.
type base struct {
	kind, title string
	rows        iter.Seq[pages.Row] // in their order, up to revision
	revision    int64
	compacted   int64
	span        *entries.Span
	index       uint64      // the last entry that the rows include
	root        *pages.Root // for users and leases; nil if there is none
	hasSum      bool        // its file has a checksum
	// isAtPut says that a put has succeeded at the join, so that no alarm was active.
	isAtPut bool
	// isUnjoined says that no entry is known to follow the rows. index is then the end of span.
	isUnjoined bool
	// needsWitness says that only a surviving row can show that base and WAL are of one history.
	needsWitness bool
	leases       map[int64]bool // those that its keys have
}

// Run writes the snapshot. A partial result is not an error.
func Run(ctx context.Context, _ onhost.Root, q Request) (Report, error) {
	j := &job{Request: q}
	defer j.unmap()
	if err := j.open(ctx); err != nil {
		return Report{}, err
	}
	r, err := j.findResult(ctx)
	if err != nil {
		return Report{}, err
	}
	defer r.close()
	return j.finish(ctx, r)
}

func (j *job) readWAL() error {
	j.say("reading the WAL")
	var files []entries.File
	for _, path := range j.WAL {
		content, err := j.mapFile(path)
		if err != nil {
			return err
		}
		files = append(files, entries.File{Name: filepath.Base(path), Content: content})
	}
	j.wal = entries.Read(files)
	return nil
}

func (j *job) open(ctx context.Context) error {
	if err := j.readWAL(); err != nil {
		return err
	}
	j.say("reading the pages of the database")
	image, err := j.mapFile(j.Database)
	if err != nil {
		return err
	}
	j.file = pages.Scan(image)
	for _, b := range j.Bases {
		if err := j.openSnapshot(ctx, b); err != nil {
			return err
		}
	}
	alarms, _ := j.findNewestRoot().Read(dbrows.AlarmBucket) // without a root, only the WAL shows alarms
	for _, s := range j.wal.Spans {
		s.HasAlarm = s.HasAlarm || len(alarms) > 0
		s.HasAuth = s.HasAuth || hasAuth(j.findNewestRoot())
	}
	j.etcd, err = chooseEtcd(ctx, j.Etcd, j.findDataVersion())
	return err
}

// findResult prefers a proven state to a later one that may have wrong keys, unless the request says otherwise.
func (j *job) findResult(ctx context.Context) (*result, error) {
	if j.IsIntact {
		return j.replayIntact(ctx)
	}
	r, err := j.replayProven(ctx)
	switch {
	case err != nil:
		return nil, err
	case r == nil:
		return j.replayRemains(ctx)
	case j.KeepLater && r.revision < j.file.Highest:
		j.problems = []string{fmt.Sprintf("the writes after revision %d are only those that have survived in the database", r.revision)}
		m := j.newRemains()
		m.holes = []pages.Hole{{From: pages.Position{Revision: r.revision + 1}, Limit: pages.End}}
		return j.addLaterRows(ctx, m, r)
	}
	return r, nil
}

// reject notes why a base is not used. Of the many trees in the member's database, only the first one is explained.
func (j *job) reject(b *base, format string, args ...any) {
	why := fmt.Sprintf(format, args...)
	switch {
	case b.kind != FromDatabase:
		j.rejected = slices.DeleteFunc(j.rejected, func(r rejection) bool { return r.title == b.title })
		j.rejected = append(j.rejected, rejection{b.title, why})
	case len(j.problems) == 0 && !b.span.IsFragment:
		j.problems = []string{b.title + " is not a proven base: " + why}
	}
}

// listRejected leaves out the base that was used in the end, with an earlier span.
func (j *job) listRejected(used string) (notes []string) {
	for _, r := range j.rejected {
		if r.title != used {
			notes = append(notes, r.title+" was not used as the base: "+r.why)
		}
	}
	return notes
}

func (j *job) refuseAsEmpty() error {
	reasons := append([]string{"the database has no readable rows, and the WAL does not go back to the cluster's first write"}, j.listRejected("")...)
	return &onhost.Error{Code: CodeNothing, Text: "no key can be salvaged: " + strings.Join(reasons, "; ") +
		". Salvage another member, pass a recent snapshot to the salvage command with --base, or restore a backup as it is"}
}

// findApplied returns the last index that the member's database shows as applied.
func (j *job) findApplied() uint64 {
	if len(j.file.Roots) == 0 {
		return 0
	}
	return j.file.Roots[0].Index
}

// findNewestRoot returns that of the member's database, or else that of a snapshot, or nil.
func (j *job) findNewestRoot() *pages.Root {
	switch {
	case len(j.file.Roots) > 0:
		return j.file.Roots[0]
	case len(j.snapshots) > 0:
		return j.snapshots[0].root
	}
	return nil
}

// versionEntry is in dbrows.ClusterBucket.
const versionEntry = "clusterVersion"

// findDataVersion returns the cluster's minor version, such as 3.5; "" if it is not known.
func (j *job) findDataVersion() string {
	cluster, _ := j.findNewestRoot().Read(dbrows.ClusterBucket) // it is empty then
	return releases.Minor(string(cluster[versionEntry]))
}

func (j *job) say(format string, args ...any) {
	text, _ := json.Marshal(Progress{fmt.Sprintf(format, args...)})       // a string can be encoded
	_ = os.WriteFile(filepath.Join(j.Scratch, ProgressFile), text, 0o600) // the work goes on without it
}

// mapFile returns no bytes for the path "".
func (j *job) mapFile(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() // nothing was written
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return nil, err
	}
	image, err := syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_SHARED|onhost.MapAll)
	if err != nil {
		return nil, fmt.Errorf("mapping %s: %w", path, err)
	}
	j.mapped = append(j.mapped, image)
	return image, nil
}

func (j *job) unmap() {
	for _, image := range j.mapped {
		_ = syscall.Munmap(image) // it fails only for another slice
	}
}
