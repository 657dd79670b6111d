package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// FindDirs returns the directories of a member with these settings and this data directory. If the settings cannot be
// determined, the WAL has its default path, so a WAL that is not found proves nothing unless ShowsWALDir holds.
func FindDirs(start etcdunit.Start, dataDir string) rawformat.Dirs {
	dirs := rawformat.DefaultDirs(dataDir)
	outside, _ := start.LogOutside(dataDir) // it has no value if there is a reason
	if path.IsAbs(outside.Value) {
		dirs.WAL = path.Clean(outside.Value)
	}
	return dirs
}

// ShowsWALDir reports whether the settings show for certain if etcd runs with --wal-dir.
func ShowsWALDir(start etcdunit.Start) bool {
	_, whyUnknown := start.Setting("wal-dir")
	return start.ShowsAll() && whyUnknown == ""
}

// ReadDirs is FindDirs for the next start of a unit. It returns the defaults if there is no such unit, and with an error.
func ReadDirs(ctx context.Context, r conn.Reader, unit, dataDir string) (rawformat.Dirs, error) {
	defaults := rawformat.DefaultDirs(dataDir)
	if unit == "" {
		return defaults, nil
	}
	u, err := r.Unit(ctx, unit)
	if errors.Is(err, conn.ErrNoUnit) || errors.Is(err, conn.ErrUnsupported) {
		return defaults, nil
	}
	if err != nil {
		return defaults, err
	}
	start, err := etcdunit.ReadUnmasked(ctx, r, u, unit)
	if err != nil {
		return defaults, err
	}
	return FindDirs(start, dataDir), nil
}

// Owner says whose data is in the directories of a member, and which half of it is missing.
type Owner struct {
	world.Data
	LacksWAL bool // the data directory has a member, but the WAL directory has no WAL
	OnlyWAL  bool // there is a separate WAL, but the data directory has no member
}

// walHeadScript prints the beginning of the first WAL file in $2, for the data directory $1. Both are relative to the
// host's root. It exits with code 5 if a permission is missing, or with one of the codes below.
const walHeadScript = `[ -d ".$1" ] && ! [ -x ".$1" ] && exit 5
if [ -d ".$1/member" ]; then found=0 closed=0 missing=3; else found=6 closed=5 missing=4; fi
for f in ".$2"/*.wal; do
	[ -f "$f" ] || continue
	head -c 4096 "$f" && exit $found
	exit 5
done
d=./$2
until [ -e "$d" ] || [ "$d" = . ]; do d=${d%/*}; done
[ -d "$d" ] && ! [ -x "$d" ] && exit $closed
[ -d ".$2" ] && ! [ -r ".$2" ] && exit $closed
exit $missing`

const (
	exitHasData  = 0 // nothing is printed if the WAL directory cannot be listed
	exitLacksWAL = 3
	exitNoData   = 4
	exitOnlyWAL  = 6
)

// ReadOwner reads whose data is in dirs, in one round trip. Data that cannot be read is not Known. Only a lost
// connection is an error.
func ReadOwner(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (Owner, error) {
	head, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", walHeadScript, "sh", dirs.Data, dirs.WAL}, Brief: true})
	switch {
	case errors.Is(err, conn.ErrUnreachable), errors.Is(err, conn.ErrRefused), ctx.Err() != nil:
		return Owner{}, err
	case err != nil:
		return Owner{}, nil // the plan has changed the host, or the permission is missing
	}
	switch head.ExitCode {
	case exitHasData, exitOnlyWAL:
		wal, _ := rawformat.ParseWAL(bytes.NewReader(head.Stdout)) // the IDs are empty if the damage comes before them
		data := world.Data{Known: true, Present: true, Member: wal.Member, Cluster: wal.Cluster}
		return Owner{Data: data, OnlyWAL: head.ExitCode == exitOnlyWAL}, nil
	case exitLacksWAL:
		return Owner{Known: true, Present: true, LacksWAL: true}, nil
	case exitNoData:
		return Owner{Known: true}, nil
	}
	return Owner{}, nil
}

// ReadWAL reads whose WAL is in dirs, and where it ends, from its last file. The error wraps fs.ErrNotExist if there
// is no WAL, and rawformat.ErrDamaged if the result covers only the part before the damage.
func ReadWAL(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (rawformat.WAL, error) {
	infos, err := r.ReadDir(ctx, dirs.WAL)
	if err != nil {
		return rawformat.WAL{}, err
	}
	last := ""
	for _, i := range infos { // in the order of their names, which is that of the WAL
		if strings.HasSuffix(i.Path, ".wal") && i.Mode.IsRegular() {
			last = i.Path
		}
	}
	if last == "" {
		return rawformat.WAL{}, fmt.Errorf("%s: %w", dirs.WAL, fs.ErrNotExist)
	}
	file := conn.Stream(ctx, r, last)
	defer file.Close()
	wal, err := rawformat.ParseWAL(file)
	if err != nil {
		return wal, fmt.Errorf("%s: %w", last, err)
	}
	return wal, nil
}
