// Package provenance reads what restores have recorded on a host: the marker in restored data, the restore point beside
// it, and the sequence of cluster IDs that follows from both. It must not write, nor know task types. Begin reading at
// Marker.
package provenance

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// MarkerName is the file in a restored data directory that describes the restore. etcd
// ignores it. It is written last, so a directory without it is incomplete.
const MarkerName = "RESTORED.json"

// Marker is the content of that file.
type Marker struct {
	Format         int      `json:"format"`
	Run            string   `json:"run"`
	Snapshot       string   `json:"snapshot"` // its path
	Size           int64    `json:"size"`
	Sum            string   `json:"sum"` // the checksum at the end of the snapshot; "" if it had none
	Name           string   `json:"name"`
	PeerURLs       []string `json:"peer_urls"`
	InitialCluster string   `json:"initial_cluster"`
	Token          string   `json:"token"`
	RevisionBump   int64    `json:"revision_bump"`
	ClusterID      string   `json:"cluster_id"`
	MemberID       string   `json:"member_id"`
	Revision       int64    `json:"revision"`          // after the bump; not compared
	Digest         string   `json:"digest,omitempty"`  // of the restored data, if it is large or was edited; not compared
	WALDir         string   `json:"wal_dir,omitempty"` // where the member will have its log, if not in member/wal
	Path           string   `json:"path,omitempty"`    // where the directory was made; not compared, and may be ""
}

// Encode returns the content of the marker's file.
func (m Marker) Encode() []byte {
	text, _ := json.MarshalIndent(m, "", "  ") // it has only texts and numbers
	return append(text, '\n')
}

// MarkerFormat is the value of Marker.Format.
const MarkerFormat = 1

// ReadMarker reads the marker of a data directory. ok is false if there is no valid one. If
// only member was replaced, in a data directory that is a mount point, the marker is in there.
// move-data puts it there too.
func ReadMarker(ctx context.Context, r conn.Reader, dir string) (m Marker, ok bool, err error) {
	inside := &conn.Glance{What: conn.ReadFile, Path: path.Join(dir, "member", MarkerName)}
	beside := &conn.Glance{What: conn.ReadFile, Path: path.Join(dir, MarkerName)}
	conn.LookAt(ctx, r, inside, beside)
	for _, g := range []*conn.Glance{inside, beside} {
		if errors.Is(g.Err, fs.ErrNotExist) || errors.Is(g.Err, syscall.ENOTDIR) || errors.Is(g.Err, syscall.EIO) { // old data may be damaged
			continue
		}
		return m, g.Err == nil && json.Unmarshal(g.Data, &m) == nil, g.Err
	}
	return m, false, nil
}

// FindRestorer returns the run that has made the data in dir from a snapshot; "" if none has.
func FindRestorer(ctx context.Context, r conn.Reader, dir string) (run string, err error) {
	m, _, err := ReadMarker(ctx, r, dir)
	return m.Run, err
}

// IsRestoredBy reports whether dir has the complete data that a run has restored.
func IsRestoredBy(ctx context.Context, r conn.Reader, dir, run string) (bool, error) {
	m, ok, err := ReadMarker(ctx, r, dir)
	return ok && m.Run == run, err
}
