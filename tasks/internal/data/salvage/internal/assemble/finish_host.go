//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// mostDoubtful is how many doubtful keys a report names.
const mostDoubtful = 100_000

// finish judges a result, and writes it as the snapshot.
func (j *job) finish(ctx context.Context, r *result) (report Report, err error) {
	j.say("writing the snapshot")
	b := r.base
	report = Report{
		Format: ReportFormat, Index: max(j.wal.Last(), j.findApplied(), b.index), Revision: r.revision, HighestRevision: j.findHighest(r),
		Base: b.title, BaseKind: b.kind, BaseRevision: b.revision, Replayed: r.replayed, Compared: r.compared,
		Etcd: cmp.Or(j.etcd.binary, "built in"), EtcdVersion: j.etcd.version, DataVersion: j.findDataVersion(),
		Problems: j.listProblems(r), Unproven: j.listUnproven(r), Notes: slices.Concat(j.listNotes(r), j.listRejected(b.title)),
		LaterRows: j.countLaterRows(r),
	}
	if j.wal.Member != 0 {
		report.MemberID, report.ClusterID = strconv.FormatUint(j.wal.Member, 16), strconv.FormatUint(j.wal.Cluster, 16)
	}
	report.Complete = len(report.Problems) == 0
	if report.HighestRevision > r.revision {
		report.Lost = []Range{{r.revision + 1, report.HighestRevision}}
	}
	rows, compacted := iter.Seq[pages.Row](r.rows), r.compacted
	if report.Complete {
		report.CompleteUpTo = j.findCommitted(r)
		report.Keys = countKeys(rows)
	} else { // its history has holes, so only the last state is kept
		rows, compacted = j.describePartial(r, &report), r.revision
	}
	others := j.describeCluster(b, compacted)
	for _, name := range []string{dbrows.LeaseBucket, dbrows.AuthBucket, dbrows.UserBucket, dbrows.RoleBucket} {
		others[name] = r.readBucket(name)
	}
	if j.IsIntact {
		others[dbrows.AlarmBucket] = r.readAlarms()
	}
	report.Size, report.SHA256, err = writeSnapshot(ctx, j.To, rows, others)
	return report, err
}

func (j *job) countLaterRows(r *result) int {
	later := map[pages.Position]bool{} // free pages have copies
	nodes := lists.Filter(j.file.Nodes, func(n *pages.Node) bool { return n.Last.Revision > r.revision })
	for row := range j.file.Rows(nodes...) {
		if row.Revision > r.revision {
			later[row.Position] = true
		}
	}
	return len(later)
}

func countKeys(rows iter.Seq[pages.Row]) (count int64) {
	live := newKeyMap[bool]()
	for r := range rows {
		live.set(r.Key, r.IsPut())
	}
	for _, isLive := range live.values {
		if isLive {
			count++
		}
	}
	return count
}

// describePartial adds the losses to the report, and returns the rows of the last state.
func (j *job) describePartial(r *result, report *Report) iter.Seq[pages.Row] {
	last := &base{hasSum: r.base.hasSum, rows: r.rows, revision: r.revision, span: r.base.span, index: max(j.wal.Last(), r.base.index)}
	if n := len(j.wal.Spans); n > 0 {
		last.span = j.wal.Spans[n-1]
	}
	a := j.audit(last)
	maps.Copy(a.doubts, j.listUnsettledValues(r))
	maps.Copy(a.doubts, r.differing)
	if m := r.remains; m != nil {
		report.Lost = mergeRanges(append(report.Lost, m.listLost(r.base.revision)...))
		for row := range r.base.rows { // only these rows have their offsets in the damaged file
			switch {
			case !row.IsPut() || !a.latest.get(row.Key).is(row):
			case m.rate(row) == 0:
				a.doubts[string(row.Key)] = isGarbled
			case row.Revision <= m.compacted && m.isInHole(row.Position):
				a.doubts[string(row.Key)] = cmp.Or(a.doubts[string(row.Key)], isFromFreePage)
			}
		}
	}
	report.Keys, report.DoubtfulCount = countKeys(r.rows), len(a.doubts)
	for _, key := range slices.Sorted(maps.Keys(a.doubts))[:min(len(a.doubts), mostDoubtful)] {
		report.Doubtful = append(report.Doubtful, DoubtfulKey{keyset.Show([]byte(key)), a.doubts[key]})
	}
	return func(yield func(pages.Row) bool) {
		for row := range r.rows {
			isKept := row.Revision == r.revision || (row.IsPut() && a.latest.get(row.Key).is(row))
			if isKept && !yield(row) {
				return
			}
		}
	}
}

func mergeRanges(all []Range) (merged []Range) {
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	for _, r := range all {
		last := len(merged) - 1
		if last >= 0 && r.First <= merged[last].Last+1 {
			merged[last].Last = max(merged[last].Last, r.Last)
		} else {
			merged = append(merged, r)
		}
	}
	return merged
}

// findHighest counts a revision for each entry that is known to have existed, but was not replayed.
// The result can be too low: a write that both files have lost leaves no trace, and an etcd that serves on a damaged
// database overwrites the newest rows.
func (j *job) findHighest(r *result) int64 {
	b := r.base
	revision, reached := r.revision, max(b.index, b.span.Last())
	switch { // in the replay of remains, a request may fail that had succeeded with all keys
	case r.remains == nil:
	case r.remains.lastAnchor.index != 0:
		revision, reached = r.remains.lastAnchor.revision, r.remains.lastAnchor.index
	case b.isUnjoined:
		reached = j.findApplied()
	default: // the rows may lack any write that the index counts as applied
		revision, reached = b.revision+int64(b.span.Count(entries.Writes, 0, b.index)), b.index
	}
	known := max(reached, j.wal.Last(), j.wal.Commit, j.findApplied())
	missed := int64(known - reached)
	for _, s := range j.wal.Spans {
		for index := max(s.First, reached+1); index <= s.Last(); index++ {
			if s.At(index).Kind&entries.Writes == 0 {
				missed--
			}
		}
	}
	return max(r.revision, revision+missed, j.file.Highest, j.file.Compacted, j.highestReplayed)
}

// findCommitted returns a revision up to which all entries are known to be committed. A single member commits all that
// its WAL has. With several, another leader may have replaced the last entries. They are replayed all the same, since
// the WAL records a commit only with the next write, and clients may have got an answer.
func (j *job) findCommitted(r *result) int64 {
	b := r.base
	members, _ := b.root.Read(dbrows.MemberBucket) // it is empty then
	var known uint64
	if b.root != nil {
		known = b.root.Index
	}
	changes := b.span.Count(entries.Membership, known, b.span.Last())
	isAlone := (len(members) == 1 && changes == 0) || (b.kind == FromWAL && changes == 1)
	if isAlone {
		return r.revision
	}
	committed := max(j.wal.Commit, j.findApplied())
	if b.span.Last() < max(j.wal.Last(), j.findApplied()) { // the lost records may have replaced the last entries of the span
		committed = b.span.Commit
	}
	uncommitted := b.span.Count(entries.Writes, max(committed, b.index), b.span.Last())
	return max(r.confirmed, r.revision-int64(uncommitted))
}

// listProblems returns nothing only if the result is complete.
func (j *job) listProblems(r *result) (problems []string) {
	b := r.base
	add := func(applies bool, format string, args ...any) {
		if applies {
			problems = append(problems, fmt.Sprintf(format, args...))
		}
	}
	hasWAL := len(j.wal.Spans) > 0
	add(!hasWAL, "the WAL is missing or unreadable, so the database could not be checked against it")
	if r.remains != nil && hasWAL {
		problems = append(problems, j.problems...)
		add(len(r.remains.listLost(b.revision)) > 0, "the database has lost pages whose rows the WAL cannot replace")
		add(len(problems) == 0, "no intact part of the database could be matched with an entry of the WAL")
	}
	add(r.unconfirmed != "", "%s is ahead of the WAL, but %s", b.title, r.unconfirmed)
	add(len(r.differing) > 0, "the replay and the surviving rows differ for %s", prose.Count(len(r.differing), "key"))
	unsettled := len(j.listUnsettledValues(r))
	add(unsettled > 0, "a recent request or compaction may have written %s to new pages, and no checksum shows whether the disk has stored these pages", prose.Count(unsettled, "large value"))
	add(!r.hasUsers && b.span.HasUsers(), "the users and roles are lost, so authentication is off in the snapshot, and writes that etcd had denied may have been applied")
	add(r.leases.isUncertain, "the list of leases is lost, so it is not known whether some puts had succeeded")
	// A client compacts at a revision that it has seen. One that no entry can lead to was a mistake.
	possible := b.revision + int64(b.span.Count(entries.Writes, b.index, b.span.Last()))
	asked := findCompaction(b.span, b.index, b.span.Last(), possible)
	add(b.kind == FromDatabase && asked > r.compacted, "the WAL has a compaction at revision %d, which the replay had not reached by then", asked)
	return problems
}

func (j *job) listUnproven(r *result) (all []string) {
	b := r.base
	if n := j.countLaterRows(r); n > 0 {
		all = append(all, fmt.Sprintf("the snapshot leaves out %s that the database has after revision %d, because other writes of that time may be lost "+
			"(the salvage command with --keep-later-writes includes them, in a partial result)", prose.Count(n, "write"), r.revision))
	}
	if b.kind != FromWAL && !b.hasSum {
		all = append(all, fmt.Sprintf("the old values, up to revision %d, have no checksum, so a changed byte in them may go unnoticed", b.revision))
	}
	if committed := j.findCommitted(r); committed < r.revision {
		all = append(all, fmt.Sprintf("the writes after revision %d may be uncommitted: the other members may have discarded them", committed))
	} else {
		all = append(all, "the last entries of the WAL may be uncommitted writes, for which no client got an answer")
	}
	all = append(all, "there may have been later writes: a lost end of the WAL leaves no trace, and other members may have got further")
	written := j.findDataVersion()
	if r.replayed > 0 && written != releases.Minor(j.etcd.version) {
		all = append(all, fmt.Sprintf("etcd %s has replayed the requests of etcd %s, and versions differ in rare cases, such as permissions in transactions",
			releases.Minor(j.etcd.version), cmp.Or(written, "of an unknown version")))
	}
	if b.kind == FromDatabase && r.hasUsers {
		isInRoot := b.root.IsInline(dbrows.UserBucket) && b.root.IsInline(dbrows.RoleBucket)
		if !isInRoot || b.root.Index+1 < b.span.First {
			all = append(all, "the last changes of users and roles may be missing")
		}
	}
	if b.hasLaterRoot() {
		all = append(all, fmt.Sprintf("the users, roles and leases may include changes from after revision %d", r.revision))
	}
	return append(all, "keys of the v2 API are not recovered")
}

func (j *job) listNotes(r *result) (notes []string) {
	if b := r.base; max(b.index, b.span.Last()) < j.wal.Last() {
		notes = append(notes, fmt.Sprintf("the WAL is broken after index %d, so its entries up to index %d were not replayed", b.span.Last(), j.wal.Last()))
	}
	if j.wal.HasDamagedEnd || (len(j.wal.Spans) > 0 && j.wal.Last() < j.findApplied()) {
		notes = append(notes, fmt.Sprintf("the WAL is cut off or unreadable after index %d", j.wal.Last()))
	}
	if !r.hasUsers && !r.base.span.HasUsers() {
		notes = append(notes, "any users and roles are lost, and authentication is off in the snapshot; no request in the WAL has used it")
	}
	leases := r.readBucket(dbrows.LeaseBucket)
	if n := lists.Count(r.leases.guessed, func(id int64) bool { return leases[nameLease(id)] != nil }); n > 0 {
		notes = append(notes, fmt.Sprintf("the TTL of %s is lost, and was set to %d seconds", prose.Count(n, "lease"), unknownTTL))
	}
	if !j.IsIntact && len(r.readAlarms()) > 0 {
		notes = append(notes, "the cluster had an active alarm, NOSPACE or CORRUPT, which the snapshot does not have")
	}
	return notes
}
