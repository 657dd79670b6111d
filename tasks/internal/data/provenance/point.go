package provenance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// RestorePoint is a host before a restore. It is kept on the host, so that the way back needs no run journal.
type RestorePoint struct {
	Format    int      `json:"format"`
	ClusterID string   `json:"cluster_id"`
	Revision  int64    `json:"revision"`
	Lost      []string `json:"lost"`

	// These may be empty in a stored restore point.
	Token    string              `json:"token,omitempty"`
	PeerURLs map[string][]string `json:"peer_urls,omitempty"` // of the inventory's members, by host
	Version  string              `json:"version,omitempty"`   // of this member, if it served

	Data        string `json:"data"` // the directory that is replaced: the data directory, or member in it
	HadData     bool   `json:"had_data"`
	DataCluster string `json:"data_cluster"` // the cluster ID in that data; "" if it was not readable
	RestoredBy  string `json:"restored_by"`  // the earlier run that has created that data; "" if none has
	WALDir      string `json:"wal_dir"`      // "" for member/wal
	HadWAL      bool   `json:"had_wal"`

	Masked  bool `json:"masked"`
	Running bool `json:"running"`
	Serving bool `json:"serving"`

	Files []SettingsFile `json:"files"`
}

// HasSeparateWAL reports whether the WAL does not move with the data.
func (p RestorePoint) HasSeparateWAL() bool {
	return p.WALDir != "" && !pathstate.IsWithin(p.WALDir, p.Data)
}

// PointFormat is the value of RestorePoint.Format.
const PointFormat = 1

// PointInfix is between the data directory and the run's ID in the name of a restore point.
const PointInfix = ".restore-point-"

// PointPath returns the file with the restore point of a run.
func PointPath(dataDir, run string) string { return dataDir + PointInfix + run + ".json" }

// MayHaveRestorePoint is false only if the host shows that a run has no restore point beside the data directory.
func MayHaveRestorePoint(ctx context.Context, r conn.Reader, dataDir, run string) bool {
	_, err := r.Stat(ctx, PointPath(dataDir, run))
	return !errors.Is(err, fs.ErrNotExist)
}

// ReadPoint reads the restore point of a run. The error wraps fs.ErrNotExist if there is none.
func ReadPoint(ctx context.Context, r conn.Reader, dataDir, run string) (p RestorePoint, err error) {
	file := PointPath(dataDir, run)
	info, err := r.Stat(ctx, file)
	if err != nil {
		return p, err
	}
	if err := checkPointOwner(ctx, r, info); err != nil {
		return p, err
	}
	content, err := r.ReadFile(ctx, file)
	if err != nil {
		return p, err
	}
	if json.Unmarshal(content, &p) != nil || p.Format != PointFormat {
		return p, fmt.Errorf("%s is damaged, or was written by a later version of etcdplay", file)
	}
	return p, nil
}

// checkPointOwner refuses a file that another user could have written: root writes the files that it names. Where
// etcdplay does not work as root, as in a sandbox, the file belongs to the user that it works as.
func checkPointOwner(ctx context.Context, r conn.Reader, file conn.Info) error {
	isTrusted := file.Owner == "root"
	if !isTrusted {
		self, err := r.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", `test -O ".$1"`, "sh", file.Path}, Brief: true})
		if err != nil {
			return err
		}
		isTrusted = self.ExitCode == 0
	}
	if !isTrusted || !file.Mode.IsRegular() || file.Mode&0o022 != 0 {
		return fmt.Errorf("%s is not used, because another user could have written it (owner %s, mode %s)", file.Path, file.Owner, file.Mode)
	}
	return nil
}

// SettingsFile is a file that configures a member, or would if it existed.
type SettingsFile struct {
	Path    string    `json:"path"`
	Exists  bool      `json:"exists"`
	Content []byte    `json:"content,omitempty"`
	Attr    conn.Attr `json:"attr"`
	// Original is where a copy with all attributes is kept; "" if there is none.
	Original string `json:"original,omitempty"`
}
