package etcd2

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// backupMarker is the file that a complete backup has. It is written last, before the
// backup gets its name.
type backupMarker struct {
	Run    string `json:"run"`
	Member string `json:"member"`
	Size   int64  `json:"size"`
	Files  int    `json:"files"`
	WithV3 bool   `json:"with_v3"`
}

const markerName = "BACKUP.json"

// readMarker reads the marker of a complete backup. taken reports that dir exists without
// a marker.
func readMarker(ctx context.Context, r conn.Reader, dir string) (m *backupMarker, taken bool, err error) {
	raw, err := r.ReadFile(ctx, path.Join(dir, markerName))
	if errors.Is(err, fs.ErrNotExist) {
		taken, err = pathstate.Exists(ctx, r, dir)
		return nil, taken, err
	}
	if err != nil {
		return nil, false, err
	}
	m = &backupMarker{}
	if json.Unmarshal(raw, m) != nil {
		return nil, true, nil
	}
	return m, false, nil
}

// measureDir is the total size and number of the regular files below dir.
func measureDir(ctx context.Context, r conn.Reader, dir string) (bytes int64, files int, err error) {
	infos, err := r.ReadDir(ctx, dir)
	if err != nil {
		return 0, 0, err
	}
	for _, i := range infos {
		switch {
		case i.Mode.IsDir():
			b, n, err := measureDir(ctx, r, i.Path)
			if err != nil {
				return 0, 0, err
			}
			bytes, files = bytes+b, files+n
		case i.Mode.IsRegular():
			bytes, files = bytes+i.Size, files+1
		}
	}
	return bytes, files, nil
}
