package storedversion

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// DataDir is what is in the directories of a member.
type DataDir struct {
	rawformat.Dirs
	Program string // the file of etcd; "" if it is not known, as for a container
	Size    int64  // of the database, in bytes
	Proxy   bool   // there is also a directory of a v2 proxy
}

// ObserveData lists the files of the member that start runs. known is its data directory if no
// setting has it.
func ObserveData(ctx context.Context, r conn.Reader, start etcdunit.Start, known string) (DataDir, error) {
	dir := path.Clean(known)
	if set, _ := start.DataDir(); path.IsAbs(set.Value) {
		dir = set.Value
	}
	d := DataDir{Dirs: inspect.FindDirs(start, dir)}
	if program := start.Program(); path.IsAbs(program) && path.Base(program) == "etcd" && !start.InContainer() {
		d.Program = program
	}
	db, proxy := &conn.Glance{What: conn.Stat, Path: d.Database()}, &conn.Glance{What: conn.Stat, Path: path.Join(d.Data, "proxy")}
	conn.LookAt(ctx, r, db, proxy)
	if db.Err != nil {
		return d, fmt.Errorf("the data of the member cannot be read: %w", db.Err)
	}
	if d.Proxy = proxy.Err == nil; !d.Proxy && !errors.Is(proxy.Err, fs.ErrNotExist) {
		return d, proxy.Err
	}
	d.Size = db.Info.Size
	return d, nil
}
