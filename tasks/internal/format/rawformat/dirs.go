package rawformat

import (
	"fmt"
	"path"
)

// These paths are relative to a data directory.
const (
	snapDir      = "member/snap"
	defaultWAL   = "member/wal"
	DatabaseFile = snapDir + "/db"
)

// Dirs is where a host has the data of a member. inspect.FindDirs derives it from the member's settings.
// Either directory may be a symbolic link.
type Dirs struct {
	Data string `json:"data"`
	WAL  string `json:"wal"`
}

// DefaultDirs returns the directories of an etcd without --wal-dir. To find the WAL of a member, use inspect.FindDirs.
func DefaultDirs(dataDir string) Dirs {
	return Dirs{Data: dataDir, WAL: path.Join(dataDir, defaultWAL)}
}

// SnapDir returns the directory of the database and the raft snapshots.
func (d Dirs) SnapDir() string { return path.Join(d.Data, snapDir) }

// Database returns the path of the database.
func (d Dirs) Database() string { return path.Join(d.Data, DatabaseFile) }

// HasSeparateWAL reports whether the WAL is known to have another path than the default.
func (d Dirs) HasSeparateWAL() bool { return d.WAL != "" && d.WAL != DefaultDirs(d.Data).WAL }

// RaftSnapshotFile returns the file in which etcd stores a raft snapshot.
func RaftSnapshotFile(snapDir string, term, index uint64) string {
	return path.Join(snapDir, fmt.Sprintf("%016x-%016x.snap", term, index))
}

// ReceivedFile returns the database that the leader has sent with the raft snapshot at an index. etcd takes that file
// at its start if its own database is older.
func ReceivedFile(snapDir string, index uint64) string {
	return path.Join(snapDir, fmt.Sprintf("%016x.snap.db", index))
}
