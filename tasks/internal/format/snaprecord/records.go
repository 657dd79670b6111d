// Package snaprecord has the two JSON files next to a saved snapshot: its description, and the result of its test
// restore. It must not read the snapshot, nor know task types.
package snaprecord

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
)

// Record describes a snapshot, in the file PATH.json next to it.
type Record struct {
	Format    int       `json:"format"`
	Run       string    `json:"run"`
	Path      string    `json:"path"`
	Endpoint  string    `json:"endpoint"`
	ClusterID string    `json:"cluster_id"`
	MemberID  string    `json:"member_id"`
	Server    string    `json:"server"` // the version of the member's etcd
	TakenAt   time.Time `json:"taken_at"`
	V2Keys    int       `json:"v2_keys,omitempty"` // that the cluster had, and the snapshot lacks
	dbcheck.Contents
}

// Format is the format of both records.
const Format = 1

// Path returns the file with the Record of a snapshot.
func Path(path string) string { return path + ".json" }

// Trial is the result of a test: the content of PATH.trial.json, and the answer of the verb
// snapshot-trial.
type Trial struct {
	Format    int    `json:"format"`
	Run       string `json:"run"`
	Snapshot  string `json:"snapshot"`
	Size      int64  `json:"size"`
	SHA256    string `json:"sha256"` // of the snapshot
	Revision  int64  `json:"revision"`
	TotalKeys int64  `json:"total_keys"`
	HashKV    string `json:"hash_kv"`
	Etcd      string `json:"etcd"` // its version
}

// TrialPath returns the file with the Trial of a snapshot.
func TrialPath(path string) string { return path + ".trial.json" }

// PackedMark returns the empty file that says that a missing snapshot was replaced by encrypted copies, when the command
// of its backup had ended.
func PackedMark(path string) string { return path + ".encrypted" }

// Read reads the records next to a snapshot on this machine. trial is nil if this very
// snapshot was not tested successfully. A missing Record is an error that wraps fs.ErrNotExist. The
// snapshot itself is not read.
func Read(path string) (r Record, trial *Trial, err error) {
	text, err := os.ReadFile(Path(path))
	if err != nil {
		return r, nil, err
	}
	if err := json.Unmarshal(text, &r); err != nil || r.Format != Format {
		return r, nil, fmt.Errorf("%s is not the record of a snapshot, which etcd_snapshot_save writes", Path(path))
	}
	text, err = os.ReadFile(TrialPath(path))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil, nil
	}
	if err != nil {
		return r, nil, err
	}
	var t Trial
	if json.Unmarshal(text, &t) == nil && t.Format == Format && t.SHA256 == r.SHA256 {
		trial = &t
	}
	return r, trial, nil
}
