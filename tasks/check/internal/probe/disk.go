package probe

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// nearest begins a script. It sets $d to the folder $1, or to the nearest one above that exists.
const nearest = `d=$SANDBOX_ROOT$1; while [ ! -e "$d" ] && [ "${#d}" -gt 1 ]; do d=$(dirname "$d"); done
`

// mountScript prints such a mount for the folders $1 and $2 in three lines: whether it belongs to a boot, its place,
// and its folder. The other arguments are the files of the unit. An entry above a mount that has the folder does not count.
const mountScript = `r=$SANDBOX_ROOT
data=$(readlink -m "$r$1") && log=$(readlink -m "$r$2") && [ -r /proc/self/mountinfo ] && cd "$r/" || exit
shift 2
for f in etc/fstab etc/systemd/system/*/*.mount etc/systemd/system/*.mount "$@"; do
	[ ! -f "./$f" ] || awk -v f="/${f#/}" '{ sub(/\r$/, "") }
		f ~ /fstab$/ && $1 !~ /^#/ { gsub(/\\040/, " ", $2); print ($4 !~ /noauto/), f ":" NR, $2 }
		sub(/^(Where|(Condition|Assert)PathIsMountPoint) *= */, "") { print (f !~ /system.[^\/]*mount$/), f ":" NR, $0 }' "./$f"
done | while read -r boot at dir; do
	case $dir in /?*) real=$(readlink -m "$r$dir") ;; *) continue ;; esac
	for needed in "$data/member/snap/" "$log/"; do
		case $needed in "$real/"*)
			awk -v top="$real/" -v needed="$needed" '{ gsub(/\\040/, " ", $5) } index($5 "/", top) == 1 && index(needed, $5 "/") == 1 { exit 1 }' \
				/proc/self/mountinfo && printf '%s\n' "$boot" "$at" "$dir"
		esac
	done
done`

// FindMissingMount returns the first; zero if there is none.
func (h Host) FindMissingMount(ctx context.Context) facts.Mount {
	lines := h.query(ctx, mountScript, append([]string{h.DataDir, h.LogDir(), h.Unit.FragmentPath}, h.Unit.DropInPaths...)...)
	if len(lines) < 3 || h.DataDir == "" {
		return facts.Mount{}
	}
	return facts.Mount{AtBoot: lines[0] == "1", At: lines[1], Dir: lines[2]}
}

// FindMissingMountOf is FindMissingMount for any directories.
func (h Host) FindMissingMountOf(ctx context.Context, dirs []string) facts.Mount {
	for _, dir := range dirs {
		h.DataDir = dir
		if missing := h.FindMissingMount(ctx); missing.Dir != "" {
			return missing
		}
	}
	return facts.Mount{}
}

// LacksInodes reports whether the disk of the data or the log cannot have the files of a member. Some file
// systems have no limit, and count none.
func (h Host) LacksInodes(ctx context.Context) bool {
	const script = `for dir; do set -- "$dir"; ` + nearest + `stat -fc '%c %d' "$d"; done | awk '$1 > 0 && $2 < 8'`
	return len(h.query(ctx, script, h.DataDir, h.LogDir())) > 0
}

// logsScript prints the folders with a log of etcd, in and beside the data directory $1 and in the usual places.
// It leaves out the folder $2. Each search has $3 seconds, and prints the line $4 if it needs more.
const logsScript = `r=$SANDBOX_ROOT
for top in "$1" "$(dirname "$1")" /var/lib /data /srv /mnt /opt; do
	timeout "$3" find -H "$r$top" -maxdepth 5 -path /proc -prune -o -name '????????????????-????????????????.wal' -exec echo {} \;
	case $? in 124 | 143) echo "$4" ;; esac
done | sed 's,/[^/]*$,,' | sort -u | while read -r dir; do [ "$dir" -ef "$r$2" ] || echo "${dir#"$r"}"; done`

// hiddenScript prints the folder $1 if it has a log below the mount on which it is. It takes that mount away in a
// mount namespace of its own, so no other process notices. An unshare that cannot promise that fails.
const hiddenScript = `[ -z "$SANDBOX_ROOT" ] || exit
` + nearest + `mount=$(findmnt -no TARGET -T "$d" | tail -n 1)
[ "$mount" = / ] || unshare --mount --propagation private sh -c \
	'umount -cnl "$1" && ls "$0"/*.wal >/dev/null && echo "$0, hidden by the mount $1"' "$1" "$mount"`

// setAside matches the names of what a run has set aside. They have the ID of the run, or of a member that has failed
// to join. A rare ID with fewer digits does not match, since it may be a date that a person has written.
var setAside = lazyregexp.New(`\d{8}T\d{6}Z-[0-9a-f]{4}|\.failed-[0-9a-f]{15,16}\b`)

// FindOtherLogs returns the folders with a log at which etcd does not look, and which no run has put there.
// limit is for each directory that is searched. With an error, the search has run out of time, and there may be more.
func (h Host) FindOtherLogs(ctx context.Context, limit time.Duration) (dirs []string, err error) {
	const unfinished = "unfinished"
	dirs = h.query(ctx, hiddenScript, h.LogDir())
	dirs = append(dirs, h.query(ctx, logsScript, h.DataDir, h.LogDir(), fmt.Sprint(limit.Seconds()), unfinished)...)
	err = ctx.Err()
	if slices.Contains(dirs, unfinished) {
		err = context.DeadlineExceeded
	}
	return slices.DeleteFunc(dirs, func(dir string) bool {
		return dir == unfinished || setAside.MatchString(dir) || path.Ext(dir) == ".tmp" // of a start that has failed
	}), err
}

// ReadMoveMarker reports whether the data directory has the file that move-data leaves in the place of the data.
// to is the directory that the file names, if it names one.
func (h Host) ReadMoveMarker(ctx context.Context) (isMoved bool, to string) {
	const script = `file=$SANDBOX_ROOT$1/member; [ -f "$file" ] && echo moved && head -c 4096 "$file"`
	lines := h.query(ctx, script, h.DataDir)
	if len(lines) == 0 {
		return false, ""
	}
	return true, rawformat.ParseMoveMarker(strings.Join(lines[1:], "\n"))
}

// straysScript prints what etcd takes for a part of the log in the folder $1, and has not written: what is no file,
// and what follows a file that is still in use. etcd reserves 64 MB of zeros for each file, and cuts off what is
// left of them before it begins the next.
//
// etcd may empty such a file, and go on with its log in it. It then begins with an entry, a state or a snapshot
// (types 2, 3 and 5) instead of a checksum, and must stay.
const straysScript = `cd "$SANDBOX_ROOT$1" || exit
for f in ????????????????-????????????????.wal; do
	if [ -d "$f" ] || [ -n "$open" ]; then
		od -An -tx1 -j8 -N2 "$f" 2>/dev/null | grep -q '08 0[235]' || echo "$1/$f"
	elif [ "$(stat -Lc %s "$f")" = 64000000 ] && [ "$(tail -c 65536 "$f" | tr -d '\0' | wc -c)" = 0 ]; then
		open=$f
	fi
done`

// FindStrayLogs returns the files with which a whole log cannot be read.
func (h Host) FindStrayLogs(ctx context.Context) []string {
	return h.query(ctx, straysScript, h.LogDir())
}

// ListClosedFiles returns the files and folders of the data that even their owner cannot use, with their modes.
func (h Host) ListClosedFiles(ctx context.Context) []string {
	const script = `r=$SANDBOX_ROOT
{ find -H "$r$1" -maxdepth 0 ! -perm -700; find -H "$r$1/member" "$r$2" -maxdepth 2 ! -perm -600 -o -type d ! -perm -700; } | sort -u |
	while read -r f; do echo "${f#"$r"} ($(stat -Lc %A "$f"))"; done`
	return h.query(ctx, script, h.DataDir, h.LogDir())
}

// ListIdleDisks returns the devices that may have data, and that nothing is seen to use.
func (h Host) ListIdleDisks(ctx context.Context) (devices []string) {
	const script = `[ -n "$SANDBOX_ROOT" ] || lsblk -rnpo NAME,FSTYPE,MOUNTPOINT,PKNAME`
	lines := h.query(ctx, script)
	for _, line := range lines {
		f := strings.Split(line, " ")
		isParent := slices.ContainsFunc(lines, func(l string) bool { return strings.HasSuffix(l, " "+f[0]) })
		if len(f) == 4 && f[2] == "" && !isParent && !slices.Contains([]string{"", "swap", "iso9660", "vfat", "squashfs"}, f[1]) {
			devices = append(devices, f[0])
		}
	}
	return devices
}
