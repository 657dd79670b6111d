# Copies the data directory $1, whose WAL is in $2, to the directory $3, and notes the stamp $4 there.
# $3/member appears only when the copy is complete and on disk. The exit code is 3 if etcd has written meanwhile.
set -eu
umask 077
data=${SANDBOX_ROOT:-}$1 wal=${SANDBOX_ROOT:-}$2 copy=${SANDBOX_ROOT:-}$3

# The parent may belong to etcd's user, who must not be able to redirect the copy.
cd -P "${copy%/*}/"
expected=${PWD%/}/${copy##*/}
[ -d "$expected" ] || mkdir "$expected"
cd -P "$expected"
if [ "$PWD" != "$expected" ] || ! [ -O . ]; then
	echo "$3 is a symbolic link, or belongs to another user" >&2
	exit 1
fi

# The copy of an interrupted run may still be in progress.
exec 9<.
flock 9
[ ! -d member ] || exit 0
trap 'rm -rf partial' EXIT
rm -rf partial
mkdir partial partial/snap partial/wal

list_files() {
	stat -Lc '%n %i %s %y' "$data"/member/snap/* "$wal"/*.wal 2>/dev/null || true
}

before=$(list_files)
if [ -z "$before" ]; then
	echo "$1 has no database and no WAL that can be read" >&2
	exit 1
fi
failed=
for file in "$data"/member/snap/db "$data"/member/snap/*.snap "$data"/member/snap/*.snap.db; do
	[ ! -f "$file" ] || cp -p "$file" partial/snap/ || failed=yes
done
for file in "$wal"/*.wal; do
	[ ! -f "$file" ] || cp -p "$file" partial/wal/ || failed=yes
done
[ "$(list_files)" = "$before" ] || exit 3
[ -z "$failed" ] || exit 1

printf %s "$4" >partial/stamp
find partial | while IFS= read -r file; do sync "$file" || exit; done
mv partial member
sync . ..
