# Moves the directory member from the data directory $1 to the data directory $2. The original is renamed to $4, and
# the marker with the text $5 takes its place. $3 is the name of the staging directory. $6 is the name of an earlier
# original in $2, which is used instead of a copy if it is identical; it may be empty. Both directions lock $7.
#
# The script can end at any point, and be run again in either direction:
#
#   - At most one of the two directories has a directory member, and that one has the current data.
#   - If neither has one, the current data is the verified copy in a staging directory.
set -eu
export LC_ALL=C
root=${SANDBOX_ROOT:+$(cd -P "$SANDBOX_ROOT" && pwd)}
from=$root$1 to=$root$2 staging=$3 aside=$4 marker=$5 earlier=$6 lock=$root$7

fail() {
	echo "$*" >&2
	exit 1
}

# The directories belong to etcd's user, who must not be able to redirect root. So all changes use relative names.
enter() {
	cd -P "$1"
	[ "$PWD" = "$1" ] || fail "$1 leads through a symbolic link"
}

enter_staging() {
	enter "$1/$staging"
	[ -O . ] || fail "$1/$staging belongs to another user"
}

# describe prints the name, type, mode and owner of everything in the directory $1.
describe() {
	find "$1" -printf '%P %y %m %U:%G\n' | sort
}

# is_copy succeeds if the directory $1 has the same files as the data, byte for byte.
is_copy() {
	[ "$(describe "$1")" = "$(describe "$from/member")" ] && diff -rq "$1" "$from/member" >/dev/null
}

discard_staging() {
	enter "$1"
	rm -rf "./$staging"
}

# commit makes the verified copy in the data directory $1 its data.
commit() {
	enter_staging "$1"
	[ ! -f ../member ] || rm ../member
	mv -T verified ../member
	sync . ..
}

# include_record puts the record of a restore into the directory member, so that it stays with the data that it describes.
# etcdplay reads it in both places, and prefers the inner one.
include_record() {
	enter "$from/member"
	if [ -f ../RESTORED.json ] && ! [ -e RESTORED.json ]; then
		mv -T ../RESTORED.json RESTORED.json
	fi
}

# stage puts a verified copy of the data into the staging directory.
stage() {
	discard_staging "$to"
	mkdir -m 700 "$staging"
	enter_staging "$to"
	if [ -n "$earlier" ] && is_copy "../$earlier"; then
		mv -T "../$earlier" verified
		is_duplicate=yes
	else
		trap 'discard_staging "$to"' EXIT
		cp -a --sparse=never "$from/member" copy
		find copy -type f -o -type d | while IFS= read -r file; do sync "$file" || exit; done
		# Without the page cache, the comparison reads what the disk has.
		find copy -type f -exec dd if={} iflag=nocache count=0 status=none \;
		is_copy copy || fail "the copy in $to differs from $from/member"
		trap - EXIT
		mv -T copy verified
	fi
	sync . ..
}

# mark writes the marker. On a full disk it stays empty, which stops etcd just as well.
mark() {
	enter "$from"
	[ -e member ] || (set -C && printf %s "$marker" >member) || [ -f member ]
	sync member .
}

# The script of an interrupted run may still be in progress.
exec 9<"$lock"
flock 9

is_duplicate=
if [ -d "$from/member" ] && [ -d "$to/member" ]; then
	fail "both $from and $to have data"
fi
if ! [ -d "$from/member" ] && ! [ -d "$to/member" ]; then
	if [ -d "$to/$staging/verified" ]; then
		commit "$to"
	elif [ -d "$from/$staging/verified" ]; then
		commit "$from"
	else
		fail "neither $from nor $to has data"
	fi
fi
if [ -d "$from/member" ]; then
	# etcd holds this lock while it runs, and cannot open the database while this script holds it.
	if [ -f "$from/member/snap/db" ]; then
		exec 8<"$from/member/snap/db"
		flock -n 8 || fail "a running process has locked $from/member/snap/db"
	fi
	include_record
	stage
	enter "$from"
	mv -T member "$aside"
	mark
	commit "$to"
fi
mark
[ -z "$is_duplicate" ] || rm -rf "./$aside"
discard_staging "$from"
discard_staging "$to"
