// Package inuse says whether a path on a host is still needed: as a member's data, or by a run that has named it after that
// data. It must not remove anything. Begin reading at FindUse.
package inuse

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// FindUse says why data that was moved aside to p is in use again; "" if it is not. To go back to it, people
// link to it, or point the unit at it. The member is healthy then, so its health says nothing about p.
func FindUse(ctx context.Context, r conn.Reader, c engine.Cluster, p string) (why string, err error) {
	dirs, err := listMemberDirs(ctx, r, c)
	if err != nil {
		return "", err
	}
	real, err := conn.Resolve(ctx, r, p)
	if err != nil {
		return "", err
	}
	for _, dir := range dirs {
		inside := rawformat.DefaultDirs(dir)
		for _, part := range []string{dir, dir + "/member", inside.SnapDir(), inside.WAL} {
			leadsTo, err := conn.Resolve(ctx, r, part)
			if errors.Is(err, syscall.ENOTDIR) { // move-data leaves a file named member
				continue
			}
			if err != nil {
				return "", err
			}
			if IsWithin(leadsTo, real) || IsWithin(part, p) {
				return fmt.Sprintf("etcd uses it, as %s", part), nil
			}
		}
	}
	return findLock(ctx, r, real)
}

// listMemberDirs returns the directories of data and log, as the inventory and the host's unit have them now.
func listMemberDirs(ctx context.Context, r conn.Reader, c engine.Cluster) (dirs []string, err error) {
	named := []string{c.DataDir}
	if c.Unit != "" {
		switch u, err := r.Unit(ctx, c.Unit); {
		case errors.Is(err, conn.ErrNoUnit), errors.Is(err, conn.ErrUnsupported):
		case err != nil:
			return nil, err
		default:
			start, err := etcdunit.ReadUnmasked(ctx, r, u, c.Unit)
			if err != nil {
				return nil, err
			}
			data, _ := start.DataDir() // if that is not known, the locks tell
			log, _ := start.LogOutside(c.DataDir)
			named = append(named, data.Value, log.Value)
		}
	}
	return lists.Map(lists.Filter(named, path.IsAbs), path.Clean), nil
}

// lockedScript prints those of its arguments that a process has locked. /proc/locks has the number of an inode, but some
// file systems give it another device than stat does. So a process must also have the file open. That need not be the
// one in /proc/locks, which names none for a WAL. A holder whose files cannot be seen counts.
const lockedScript = `[ -e /proc/locks ] || exit 0
for name do
	file=$SANDBOX_ROOT$name
	[ -f "$file" ] || continue
	inode=$(stat -Lc %i "$file") && holders=$(awk -v inode=":$inode$" '$6 ~ inode { print $5 }' /proc/locks) || exit
	[ -n "$holders" ] || continue
	for holder in $holders; do
		[ ! -d "/proc/$holder" ] || [ -r "/proc/$holder/fd" ] || echo "$name"
	done
	for fd in /proc/[0-9]*/fd/*; do
		[ ! "$fd" -ef "$file" ] || echo "$name"
	done
done`

// findLock looks for the lock on a database in dir, which every etcd holds while it runs. A WAL directory has no
// database, but etcd locks its newest files too.
func findLock(ctx context.Context, r conn.Reader, dir string) (why string, err error) {
	if info, err := r.Stat(ctx, dir); err != nil || !info.Mode.IsDir() {
		return "", nil // it has no files
	}
	entries, err := r.ReadDir(ctx, dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	argv := []string{"/bin/sh", "-c", lockedScript, "sh", dir + "/db", dir + "/snap/db", dir + "/member/snap/db"}
	for _, e := range entries {
		if path.Ext(e.Path) == ".wal" {
			argv = append(argv, e.Path)
		}
	}
	locked, err := QueryLines(ctx, r, argv)
	if err != nil || len(locked) == 0 {
		return "", err
	}
	return "a running process has locked " + locked[0], nil
}

// QueryLines returns the lines that a script prints.
func QueryLines(ctx context.Context, r conn.Reader, argv []string) ([]string, error) {
	res, err := r.Query(ctx, conn.Command{Argv: argv})
	if err != nil {
		return nil, err
	}
	if res.ExitCode != 0 {
		return nil, fmt.Errorf("cannot tell which files are in use: %s", prose.OneLine(string(res.Stderr)))
	}
	return strings.FieldsFunc(string(res.Stdout), func(r rune) bool { return r == '\n' }), nil
}
