package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
)

// maxListing is the most that the description of a directory may take, in bytes.
const maxListing = 64 << 20

// splitPath returns the folder of p and the name in it. For the root that is ".".
func splitPath(p string) (dir, name string) {
	if p == "/" {
		return "/", "."
	}
	return path.Dir(p), path.Base(p)
}

// queryPath runs a script that reads something at the path p, and returns its output. op
// names the operation in errors.
func (h *Host) queryPath(ctx context.Context, op, p, script string, limit int) ([]byte, error) {
	if err := files.CheckPath(p); err != nil {
		return nil, h.wrapError(op, p, err)
	}
	a, err := h.runReadOnly(ctx, script, limit)
	switch {
	case err != nil:
		return nil, h.wrapError(op, p, err)
	case a.status != 0:
		return nil, h.hostError(op, p, a.status, a.stderr)
	case a.truncated:
		return nil, h.wrapError(op, p, conn.ErrTooBig)
	}
	return a.stdout, nil
}

// ReadFile returns the content of a regular file.
func (h *Host) ReadFile(ctx context.Context, p string) ([]byte, error) {
	data, err := h.queryPath(ctx, "read", p, "content "+quote(p, strconv.Itoa(conn.MaxFile)), conn.MaxFile+1)
	if err != nil {
		return nil, err
	}
	if len(data) > conn.MaxFile {
		return nil, h.wrapError("read", p, conn.ErrTooBig)
	}
	return data, nil
}

// Stat describes p itself.
func (h *Host) Stat(ctx context.Context, p string) (conn.Info, error) {
	dir, name := splitPath(p)
	out, err := h.queryPath(ctx, "stat", p, "lstat "+quote(dir, name), 1<<20)
	if err != nil {
		return conn.Info{}, err
	}
	infos, err := parseInfos(out)
	if err == nil && len(infos) != 1 {
		err = fmt.Errorf("the host described %d files, expected one", len(infos))
	}
	if err != nil {
		return conn.Info{}, h.wrapError("stat", p, err)
	}
	infos[0].Path = p
	return infos[0], nil
}

// ReadDir describes what is in a directory.
func (h *Host) ReadDir(ctx context.Context, p string) ([]conn.Info, error) {
	out, err := h.queryPath(ctx, "readdir", p, "list "+quote(p), maxListing)
	if err != nil {
		return nil, err
	}
	infos, err := parseInfos(out)
	if err != nil {
		return nil, h.wrapError("readdir", p, err)
	}
	return sortListing(p, infos), nil
}

// FreeBytes is the space on the file system of p.
func (h *Host) FreeBytes(ctx context.Context, p string) (uint64, error) {
	out, err := h.queryPath(ctx, "statfs", p, "free "+quote(p), 256)
	if err != nil {
		return 0, err
	}
	var blocks, size uint64
	if _, err := fmt.Sscan(string(out), &blocks, &size); err != nil {
		return 0, h.wrapError("statfs", p, err)
	}
	if size != 0 && blocks > math.MaxUint64/size {
		return math.MaxUint64, nil
	}
	return blocks * size, nil
}

// infoFields is the number of fields that files.sh prints for each file.
const infoFields = 10

// parseInfos parses the output of lstat and list in files.sh: the folder, the fields of
// each file, an empty field, each with a NUL after it, and then /proc/self/mountinfo.
// Info.Path is only the name of the file in its folder.
func parseInfos(out []byte) ([]conn.Info, error) {
	next := func() (string, bool) {
		field, rest, found := bytes.Cut(out, []byte{0})
		out = rest
		return string(field), found
	}
	folder, ok := next()
	var infos []conn.Info
	for ok {
		var f [infoFields]string
		if f[0], ok = next(); !ok || f[0] == "" {
			break
		}
		for i := 1; i < infoFields && ok; i++ {
			f[i], ok = next()
		}
		info, err := parseInfo(f)
		if err != nil {
			return nil, err
		}
		infos = append(infos, info)
	}
	if !ok {
		return nil, errors.New("the host's description of the files is incomplete")
	}
	mounts := files.MountPoints(string(out))
	for i := range infos {
		infos[i].Mount = mounts[path.Join(folder, infos[i].Path)]
	}
	return infos, nil
}

func parseInfo(f [infoFields]string) (conn.Info, error) {
	info := conn.Info{Path: strings.TrimPrefix(f[0], "./"), Owner: f[8], Group: f[9]}
	raw, err1 := strconv.ParseUint(f[1], 16, 32)
	size, err2 := strconv.ParseInt(f[2], 10, 64)
	device, err3 := strconv.ParseUint(f[5], 10, 64)
	inode, err4 := strconv.ParseUint(f[6], 10, 64)
	seconds, nanos, _ := strings.Cut(f[7], ".")
	s, err5 := strconv.ParseInt(seconds, 10, 64)
	n, err6 := strconv.ParseInt(nanos, 10, 64)
	if err := errors.Join(err1, err2, err3, err4, err5, err6); err != nil {
		return info, fmt.Errorf("cannot parse the host's description of %q: %w", f[0], err)
	}
	info.Mode, info.Size, info.Device, info.Inode, info.MTime = files.Mode(uint32(raw)), size, device, inode, time.Unix(s, n)
	if info.Owner == "UNKNOWN" { // the number has no name
		info.Owner = f[3]
	}
	if info.Group == "UNKNOWN" {
		info.Group = f[4]
	}
	return info, nil
}
