package dbrows

import (
	"errors"
	"os"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// The entries of the bucket "meta" that have the revision of a compaction. etcd completes a scheduled one when it starts.
const (
	ScheduledCompaction = "scheduledCompactRev"
	FinishedCompaction  = "finishedCompactRev"
)

// Revisions says how far the history in a database reaches.
type Revisions struct {
	Compacted int64 // zero if it was never compacted
	// Last is the revision that etcd starts with. It is 1 if nothing was ever written. It is at least Compacted, since
	// a compaction may remove the last rows.
	Last int64
}

// ReadRevisions reads only a few pages, so it finds damage only by chance.
func ReadRevisions(tree rawformat.Tree) (r Revisions, err error) {
	buckets, err := tree.ReadBuckets()
	if err != nil {
		return r, err
	}
	errMeta := tree.Visit(buckets[MetaBucket], func(name, value []byte) bool {
		if string(name) == ScheduledCompaction || string(name) == FinishedCompaction {
			r.Compacted = max(r.Compacted, RevisionOf(value))
		}
		return true
	})
	errKeys := tree.Visit(buckets[KeyBucket], func(name, _ []byte) bool {
		r.Last = RevisionOf(name)
		return false
	})
	r.Last = max(1, r.Compacted, r.Last)
	return r, errors.Join(errMeta, errKeys)
}

// ReadFileRevisions is ReadRevisions for a file of this machine that nobody writes.
func ReadFileRevisions(path string) (Revisions, error) {
	f, err := os.Open(path)
	if err != nil {
		return Revisions{}, err
	}
	defer f.Close() // nothing was written
	tree, err := rawformat.OpenTree(f, largestPage)
	if err != nil {
		return Revisions{}, err
	}
	r, err := ReadRevisions(tree)
	return r, judgePages(err, path)
}
