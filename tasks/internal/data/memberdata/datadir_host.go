//go:build !companion

package memberdata

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// lockPatience is how long to wait for the lock of a database. A running etcd holds it
// until it ends.
const lockPatience = 300 * time.Millisecond

// paths returns where the directory member and the log are found.
func (q Request) paths(root onhost.Root) (member, walDir string) {
	member = root.Path(q.DataDir)
	if !q.IsMember {
		member = filepath.Join(member, "member")
	}
	if q.WALDir != "" {
		return member, root.Path(q.WALDir)
	}
	return member, filepath.Join(member, "wal")
}

// Read reads a data directory, unless it still has the stamp in the request.
func Read(ctx context.Context, root onhost.Root, q Request) (a Answer, err error) {
	member, walDir := q.paths(root)
	if a.Stamp = stampData(filepath.Join(member, "snap"), walDir); a.Stamp == "" || a.Stamp != q.Stamp {
		a.Observation, err = readParts(ctx, root, q)
	}
	if a.hasCrashed { // the reason may pass, such as a lack of memory
		a.Stamp = ""
	}
	return a, err
}

// ReadMembership reads the member list in a data directory.
func ReadMembership(ctx context.Context, root onhost.Root, dirs rawformat.Dirs) (oldcluster.Membership, error) {
	o, err := readParts(ctx, root, Request{DataDir: dirs.Data, WALDir: dirs.WAL, SkipPages: true})
	return MembershipOf(&o), err
}

// stampData returns a text that changes when any file of a member does. It is "" while etcd has the
// database open, and for a database that is small or cannot be read.
func stampData(snapDir, walDir string) string {
	db, err := os.Open(filepath.Join(snapDir, "db"))
	if err != nil {
		return ""
	}
	defer db.Close() // which ends the lock
	if i, err := db.Stat(); err != nil || i.Size() < memo.Large || unix.Flock(int(db.Fd()), unix.LOCK_SH|unix.LOCK_NB) != nil {
		return ""
	}
	sum := sha256.New()
	for _, dir := range []string{snapDir, walDir} {
		files, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a WAL may be lost
			return ""
		}
		fmt.Fprintln(sum, dir, err == nil)
		for _, f := range files {
			var st unix.Stat_t
			if unix.Stat(filepath.Join(dir, f.Name()), &st) != nil {
				return ""
			}
			fmt.Fprintln(sum, dir, f.Name(), st.Dev, st.Ino, st.Size, st.Mtim, st.Ctim)
		}
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// readParts reads a data directory and opens nothing for writing. The log can be read
// while etcd writes it; the database is skipped while etcd has it locked. Each is read by a
// process of its own, since damage can crash the reader.
func readParts(ctx context.Context, root onhost.Root, q Request) (Observation, error) {
	h := Observation{Ahead: -1}
	member, walDir := q.paths(root)
	info, err := os.Stat(member)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return h, nil
	case isUnread(err):
		return h, err
	case err != nil:
		h.Exists, h.Problem = true, "cannot read the data: "+err.Error()
		return h, nil
	case !info.IsDir():
		h.Exists, h.Problem = true, q.DataDir+"/member is not a directory"
		return h, nil
	}
	h.Exists = true
	snapDir := filepath.Join(member, "snap")
	h.Snap = newestSnap(snapDir, math.MaxUint64)
	h.Outline = ReadOutline(filepath.Join(snapDir, "db"))
	if h.Outline != nil {
		h.Skips = h.Outline.skips
	}
	var problems []string
	hasCrashed := false
	for _, part := range []struct{ verb, path, damaged string }{
		{"data-dir-database", filepath.Join(snapDir, "db"), "the database is damaged"},
		{"data-dir-log", walDir, "cannot read the WAL"},
	} {
		var more Observation
		err := onhost.Here(ctx, part.verb, partRequest{Path: part.path, SnapDir: snapDir, SkipPages: q.SkipPages, Known: h}, &more)
		var said *onhost.Error
		switch {
		case errors.As(err, &said) && said.Code == dbcheck.CodeFormat:
			problems = append(problems, said.Text)
			h.DatabaseUnused = true
		case errors.As(err, &said) && (said.Code == dbcheck.CodeCorrupt || said.Code == onhost.Crashed):
			problems = append(problems, part.damaged+": "+strings.Join(strings.Fields(said.Text), " "))
			hasCrashed = hasCrashed || said.Code == onhost.Crashed
		case err != nil:
			return h, err
		default:
			h = more
		}
	}
	h.IsBlank = h.DatabaseUnused && h.Snap == 0 && isEmptyOrAbsent(walDir)
	switch {
	case h.Whole && h.Applied < h.Snap:
		// At its start, etcd takes the database that the leader has sent with the snapshot.
		if _, err := os.Stat(rawformat.ReceivedFile(snapDir, h.Snap)); errors.Is(err, fs.ErrNotExist) {
			problems = append(problems, fmt.Sprintf("the database is outdated: it ends at index %d, but etcd replays the WAL only after the raft snapshot at %d", h.Applied, h.Snap))
		}
		h.Whole = h.Applied > 0 // etcd replaces a missing database by an empty one
	case h.Whole && h.LogReadable && h.Index < h.Applied:
		problems = append(problems, fmt.Sprintf("the WAL is truncated: it ends at index %d, but the database is at index %d", h.Index, h.Applied))
		h.LogReadable, h.Ahead = false, -1
	}
	mayHash := !q.SkipPages && h.Size <= mostLockedBytes
	if h.Locked && h.Outline != nil && mayHash {
		h.Outline.KeysHash = hashLockedKeys(filepath.Join(snapDir, "db"))
	}
	h.Problem, h.hasCrashed = strings.Join(problems, "; "), hasCrashed
	return h, nil
}

// partRequest is the request of the verbs data-dir-database and data-dir-log. They answer with
// Known and what they have read, or with an error of classify.
type partRequest struct {
	Path      string      `json:"path"` // on this machine
	SnapDir   string      `json:"snap_dir"`
	SkipPages bool        `json:"skip_pages"`
	Known     Observation `json:"known"`
}

func ReadDatabase(_ context.Context, _ onhost.Root, q partRequest) (Observation, error) {
	debug.SetMaxStack(16 << 20) // damaged pages can refer to each other in a circle
	if err := q.Known.readDB(q.Path, q.SkipPages); err != nil {
		return Observation{}, classify(err)
	}
	return q.Known, nil
}

func ReadLog(_ context.Context, _ onhost.Root, q partRequest) (Observation, error) {
	if err := q.Known.readLog(q.Path, q.SnapDir); err != nil {
		return Observation{}, classify(err)
	}
	return q.Known, nil
}

var errUnused = errors.New("the database is empty, as etcd leaves it when a start fails")

// classify gives the error of a reader a code, if it says something about the data.
func classify(err error) error {
	switch {
	case isUnread(err):
		return fmt.Errorf("the state of the data is not known: %w", err)
	case errors.Is(err, errUnused):
		return dbcheck.Refuse(dbcheck.CodeFormat, "%v", err)
	}
	return dbcheck.Refuse(dbcheck.CodeCorrupt, "%.300v", err)
}

// isUnread reports whether the system has kept a file from being read. That is each of its errors but
// those for a file that is missing, or broken on its disk.
func isUnread(err error) bool {
	number, ok := errors.AsType[unix.Errno](err)
	return ok && !slices.Contains([]unix.Errno{unix.ENOENT, unix.ENOTDIR, unix.EISDIR, unix.EIO, unix.EBADMSG}, number)
}

// newestSnap returns the index of the newest raft snapshot up to last, from its name TERM-INDEX.snap.
func newestSnap(dir string, last uint64) (newest uint64) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.snap")) // the pattern is ours
	for _, f := range files {
		_, index, _ := strings.Cut(strings.TrimSuffix(filepath.Base(f), ".snap"), "-")
		if n, err := strconv.ParseUint(index, 16, 64); err == nil && n <= last {
			newest = max(newest, n)
		}
	}
	return newest
}

// readLog reads the write-ahead log from its newest snapshot on.
func (h *Observation) readLog(dir, snapDir string) error {
	log, err := readRaftLog(dir)
	if err != nil {
		return err
	}
	from, entries := log.from, log.entries
	term, index := from.GetTerm(), from.GetIndex()
	h.Member, h.Cluster = rawformat.ParseOwner(log.metadata)
	if h.Member == "" {
		return errors.New("it is empty")
	}
	if n := len(entries); n > 0 {
		term, index = entries[n-1].term, entries[n-1].index
	}
	h.Term, h.Index, h.Commit, h.LogReadable = term, index, log.commit, true
	// etcd ignores a snapshot that its log does not record as committed. From 3.7 on, the record alone counts.
	h.Snap = from.GetIndex()
	if h.Outline.minor() < 7 {
		h.Snap = newestSnap(snapDir, from.GetIndex())
	}
	lacksDatabase := h.DatabaseUnused || isAbsent(filepath.Join(snapDir, "db"))
	h.Rebuildable = lacksDatabase && log.hasWholeHistory(snapDir) && log.commit <= index
	if o := h.Outline; o != nil {
		o.Members, h.Learners = log.listMembers(o, snapDir, index), nil
		h.HasOpenChange = len(log.listChanges(index)) > len(log.listChanges(max(log.commit, o.Applied)))
		h.LogTrails = index < o.Applied && log.commit <= index && log.startsWith(o.Members)
		for _, m := range o.Members {
			if m.Learner {
				h.Learners = append(h.Learners, m.ID)
			}
		}
	}
	h.Learner = slices.Contains(h.Learners, h.Member)
	h.Removed = h.isRemoved()
	// Each entry between the database and the beginning of the log may have been a write.
	h.LastWrite, h.WriteTerm = from.GetIndex(), from.GetTerm()
	applied := h.Applied
	isOpen := h.Locked && h.Outline != nil
	if isOpen {
		applied = h.Outline.Applied
	}
	ahead := max(int64(from.GetIndex())-int64(applied), 0)
	highest := int64(1) // revision that the entries can lead to
	for _, e := range entries {
		switch e.kind {
		case v3Write, revocation:
			h.LastWrite, h.WriteTerm, highest = e.index, e.term, highest+1
			if e.index > applied {
				ahead++
			}
		case v2Write:
			h.LastV2Write = e.index
		case authChange:
			h.LastAuthChange = e.index
		}
	}
	if h.Outline != nil && index >= h.Outline.Applied { // a log that is cut lacks the last put of the database
		h.Missed = countMissedPuts(entries, h.Outline)
		ahead += h.Missed
	}
	if h.Whole {
		h.Ahead = ahead
	}
	if isOpen {
		h.Outline.Ahead = &ahead
	}
	h.LogLacksWrites = from.GetIndex() == 0 && h.Outline != nil && highest < h.Outline.Revision
	if from.GetIndex() == 0 && h.isBootstrappedOverDatabase() {
		h.Cluster = "" // as without a WAL, only the members in the database show whose data this is
	}
	return nil
}

// isBootstrappedOverDatabase is for a WAL that begins at the first entry. An etcd that has lost its WAL writes such a one,
// with IDs that it derives from its present settings. From 3.6 on, it never serves if the database has other IDs.
func (h *Observation) isBootstrappedOverDatabase() bool {
	hasOlderDatabase := h.IsLogCut() || h.LogLacksWrites
	return hasOlderDatabase && h.Outline.minor() >= 6 && !h.isListed() && !h.Removed
}

// isListed reports whether the data's own member list has the member of the WAL.
func (h *Observation) isListed() bool {
	return h.Outline != nil && slices.ContainsFunc(h.Outline.Members, func(m OutlineMember) bool { return m.ID == h.Member })
}

// isRemoved reports whether the member knows that it was removed. A restore by etcdctl 3.4 can give a member an ID that the
// database still marks as removed. Before 3.6, etcd ignores that mark, and takes its members from the raft snapshot and the WAL.
func (h *Observation) isRemoved() bool {
	ignoresMark := h.isListed() && h.Outline.minor() < 6
	return slices.Contains(h.Gone, h.Member) && !ignoresMark
}

// hasWholeHistory reports whether the WAL begins at the first entry, or at a database that the leader has sent.
// Otherwise etcd may start without a database, but would then lack keys.
func (l raftLog) hasWholeHistory(snapDir string) bool {
	if l.from.GetIndex() == 0 {
		return l.commit > 0 && len(l.later) == 0
	}
	return !isAbsent(rawformat.ReceivedFile(snapDir, l.from.GetIndex()))
}

// readDB checks the pages of the database, and reads its state.
func (h *Observation) readDB(file string, skipPages bool) error {
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return err
	case info.Size() == 0:
		return errors.New("it is empty")
	}
	h.Size = info.Size()
	options := &bbolt.Options{ReadOnly: true, Timeout: lockPatience}
	if !skipPages {
		options.MmapFlags = onhost.MapAll
	}
	db, err := bbolt.Open(file, 0o400, options)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		h.Locked = true
		return nil
	case err != nil:
		return err
	}
	defer db.Close() // nothing was written
	h.Whole = true
	if skipPages {
		return db.View(h.readBuckets)
	}
	if err := h.checkEntries(file); err != nil {
		return err
	}
	return db.View(func(tx *bbolt.Tx) error {
		if err := dbcheck.CheckPages(tx); err != nil {
			return err
		}
		if err := h.readBuckets(tx); err != nil {
			return err
		}
		h.KeysHash, h.KeysSum = hashKeys(tx.Bucket([]byte("key")))
		return nil
	})
}

// checkEntries returns the reason for which a snapshot of the database would be refused. It sets Missing.
func (h *Observation) checkEntries(file string) error {
	report, err := dbcheck.CheckEntries(file, file, io.Discard, func(dbrows.Row) {})
	h.Missing = report.Missing
	damage, isDamaged := errors.AsType[*dbrows.Damage](err)
	switch {
	case !isDamaged:
		return err
	case damage.Verdict == dbrows.Foreign:
		return nil // readBuckets tells an unused database from a foreign one
	}
	return errors.New(damage.Reason)
}

// hashKeys returns a hash of the present keys, with their values and revisions. Unlike HashKV, it
// does not depend on how far a compaction has come.
func hashKeys(b *bbolt.Bucket) (hash string, unordered uint32) {
	h := newKeyHasher()
	c := b.Cursor()
	for rev, v := c.Last(); rev != nil; rev, v = c.Prev() {
		h.add(rev, v)
	}
	return h.String(), h.unordered
}

// keyHasher takes the entries of the bucket "key", the newest first.
type keyHasher struct {
	seen               dbcheck.KeySet
	table              *crc32.Table
	ordered, unordered uint32
}

func newKeyHasher() *keyHasher {
	return &keyHasher{seen: dbcheck.KeySet{}, table: crc32.MakeTable(crc32.Castagnoli)}
}

func (h *keyHasher) add(revision, value []byte) {
	if h.seen.Add(dbcheck.FieldOf(value, dbrows.KeyField)) && !dbrows.IsDeletion(revision) {
		h.ordered = crc32.Update(h.ordered, h.table, value)
		h.unordered += crc32.ChecksumIEEE(value)
	}
}

func (h *keyHasher) String() string { return fmt.Sprintf("%08x", h.ordered) }

// readBuckets reads index, revision, version and members from the database.
func (h *Observation) readBuckets(tx *bbolt.Tx) error {
	meta, keys := tx.Bucket([]byte("meta")), tx.Bucket([]byte("key"))
	if first, _ := tx.Cursor().First(); first == nil || (meta != nil && keys == nil) {
		return errUnused
	}
	if meta == nil || keys == nil {
		return errors.New("it was not written by etcd")
	}
	if v := meta.Get([]byte("consistent_index")); len(v) == 8 {
		h.Applied = binary.BigEndian.Uint64(v)
	}
	revisions, err := dbrows.ReadFileRevisions(tx.DB().Path())
	if err != nil {
		return err
	}
	h.Revision, h.Auth = revisions.Last, dbcheck.HasAuth(tx)
	if b := tx.Bucket([]byte("cluster")); b != nil {
		h.Version = string(b.Get([]byte("clusterVersion")))
	}
	h.Members, h.Gone = dbcheck.KeysIn(tx, "members"), dbcheck.KeysIn(tx, "members_removed")
	for _, id := range h.Members {
		var m struct {
			IsLearner bool `json:"isLearner"`
		}
		if json.Unmarshal(tx.Bucket([]byte("members")).Get([]byte(id)), &m) == nil && m.IsLearner {
			h.Learners = append(h.Learners, id)
		}
	}
	return nil
}

func isEmptyOrAbsent(dir string) bool {
	files, err := os.ReadDir(dir)
	return (err == nil && len(files) == 0) || errors.Is(err, fs.ErrNotExist)
}
