# This is the script that every shell on a host runs, together with files.sh and
# loop.sh. The loop then runs the scripts that etcdplay sends, each in a subshell, and
# they call the functions here. Only a POSIX shell, coreutils and util-linux are
# needed. File descriptor 3 is the connection; programs never inherit it.
# $me is the effective user ID, $R the folder of the ledger, $E that of the epoch.

PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
export PATH LC_ALL
umask 077
while read -r a _ me _; do
	[ "$a" != Uid: ] || break # the effective one
done </proc/self/status
case $me in
0) R=/run/etcdplay E=/var/lib/etcdplay ;;
*)
	cd -P . 2>/dev/null
	E=$PWD/.local/state/etcdplay R=$E/run
	;;
esac
cd /
exec 3<&0 </dev/null

die() {
	printf '%s: %s\n' "$1" "$2" >&2
	exit 121
}

# enter FOLDER: makes it the working directory. Changes to ./name then happen in this
# folder, even if its path leads to another one by then.
enter() {
	cd -P -- "$1" 2>/dev/null && return
	! absent "$1" || nothing "$1"
	stat -L -c %F -- "$1" >/dev/null || exit 120
	[ -d "$1" ] || die notdir "$1"
	die perm "$1"
}

# absent PATH: succeeds if the path certainly does not exist. It starts no process. If
# it is not certain, the program that uses the path will report the error.
absent() {
	[ ! -e "$1" ] && [ ! -L "$1" ] && [ "${#1}" -lt 200 ] || return
	p=${1%/*}
	while [ -n "$p" ] && [ ! -e "$p" ] && [ ! -L "$p" ]; do p=${p%/*}; done
	[ -d "${p:-/}" ] && [ -x "${p:-/}" ]
}

nothing() {
	missing "$1"
	exit 120
}

missing() { printf '%s: No such file or directory\n' "$1" >&2; }

# safe FOLDER [FILE]…: fails for root if another user could have led it into a working
# directory that is not that user's own. Every folder above it, by its path as written and
# by its physical path, must belong to the owner of the working directory, or else belong
# to root and be closed to writes by others, or have the sticky bit. Sets $seen to
# USER:GROUP:MODE of each FILE, and $tree_owner if such a folder is not root's.
safe() {
	written=$1 higher='' seen='' tree_owner=''
	shift
	n=$#
	[ "$me" != 0 ] || for p in "$written" "$PWD"; do
		[ -n "$higher" ] && [ "$p" = "$written" ] && continue
		while [ "$p" != / ]; do
			p=${p%/*}
			p=${p:-/}
			higher=1
			set -- "$@" "$p"
		done
	done
	[ $# -gt 0 ] || return 0
	s=$(stat -L -c '%u:%g:%a' -- "$@") || exit 120
	for s in $s; do
		if [ "$n" -gt 0 ]; then
			n=$((n - 1)) seen="$seen $s"
			continue
		fi
		a=${s##*:} g=${s#*:}
		g=${g%%:*}
		if [ "${s%%:*}" != 0 ]; then
			[ -n "$tree_owner" ] || tree_owner=$(stat -c %u .) || exit 120
			[ "${s%%:*}" = "$tree_owner" ] || die unsafe "a directory above $written belongs to another user than root"
			continue
		fi
		case $a in [1357]???) continue ;; esac
		case $a in *[2367]) die unsafe "a directory above $written may be written by everybody" ;; esac
		case $a in *[2367]?) [ "$g" = 0 ] || die unsafe "a directory above $written may be written by a group" ;; esac
	done
}

exists() {
	! absent "$1" || nothing "$1"
	[ -e "$1" ] || [ -L "$1" ] || { stat -c %F -- "$1" >/dev/null; exit 120; }
}

# mounted PATH: succeeds if a file system is mounted at the physical PATH or below.
mounted() {
	while read -r _ _ _ _ m _; do
		case $m in *\\*) m=$(printf '%b.' "$m") m=${m%.} ;; esac
		case $m in "$1" | "$1"/*) return 0 ;; esac
	done </proc/self/mountinfo
	return 1
}

# Changes. Each one has an entry in the ledger: a file with its ID as the name, and
# others beside it (.in, .pid, .out, .err, .exit). Only one process can create the file.
# If the change itself does, it happens. If outcome or stop does, the change is
# cancelled and can never start.

room() { [ -d "$R" ] || mkdir -p -- "$R" || exit 120; }

# claim WORDS: creates the entry $I with these words. Returns 1 if it exists already,
# and another status if it cannot be created.
claim() {
	set -C
	c=
	{
		c=1
		printf '%s\n' "$1"
	} >"$I"
	s=$?
	set +C
	[ "$s" != 0 ] || return 0
	[ -n "$c" ] || [ ! -e "$I" ] || return 1
	return 120
}

# op ID EPOCH WAIT COMMAND…: runs COMMAND as the change ID, unless that was cancelled.
# It waits up to WAIT seconds for other changes, and refuses the change if EPOCH is not
# the present one. The output goes to files, so a lost connection does not matter.
op() {
	I=$R/$1 epoch=$2 wait=$3
	shift 3
	room
	myself
	claim "$s" || { [ $? = 1 ] && return 78; return 120; }
	exec 9>>"$R/lock"
	if ! flock -w "$wait" 9; then
		r=busy
	elif ! unfenced "$epoch"; then
		r=fenced
	else
		# Drop the message that the shell prints when a program was killed.
		exec 6>&2 2>/dev/null
		(exec 6>&- 9>&- >"$I.out" 2>"$I.err" && "$@")
		r=$?
		exec 2>&6 6>&-
		# A program can have any exit status. A function that changes files uses 120 and
		# 121 if it has changed nothing, and 122 if it has. One that was killed, or whose
		# sync failed, may have changed something, so that becomes 122.
		case $1 in
		run) ;;
		*) [ "$r" != 1 ] && [ "$r" -le 122 ] || r=122 ;;
		esac
	fi
	printf '%s\n' "$r" >"$I.exit"
	exec 9>&-
	told
	case $r in busy | fenced) return 120 ;; esac
	return "$r"
}

# myself: sets $s to words that identify this process for ever: its ID, its start time
# and the boot ID.
myself() {
	if [ -z "$self" ]; then
		read -r s </proc/self/stat
		read -r b </proc/sys/kernel/random/boot_id
		began "$b" $s
		self=$s
	fi
	s=$self
}
began() { s="$2 ${23} $1"; }

# gone PROCESS TIME BOOT: succeeds if the process with these words of myself has ended.
gone() {
	s=
	read -r b </proc/sys/kernel/random/boot_id
	[ "$b" != "$3" ] || [ ! -e "/proc/$1/stat" ] || read -r s <"/proc/$1/stat"
	[ -z "$s" ] || began "$b" $s
	[ "$s" != "$1 $2 $3" ]
}

# told: prints the outcome of the change $I from its entry.
told() {
	read -r r <"$I.exit"
	printf 'ended %s\n' "$r"
	[ ! -s "$I.out" ] || head -c "$keep" "$I.out"
	[ ! -s "$I.err" ] || head -c "$keep" "$I.err" >&2
}
keep=1048577

# outcome ID SECONDS: prints the outcome of a change. "ended STATUS" and the output: it
# has ended, or STATUS is busy or fenced if it was refused. "never": it had not started
# and is now cancelled. "running": it has not ended after so many seconds. "lost": its
# process has ended without a result.
outcome() {
	I=$R/$1
	room
	if claim void 2>/dev/null; then
		echo never
		return
	fi
	n=0
	while :; do
		if read -r r 2>/dev/null <"$I.exit"; then
			told
			return
		fi
		if read -r p t b 2>/dev/null <"$I"; then
			if [ "$p" = void ]; then
				echo never
				return
			fi
			if gone "$p" "$t" "$b" && [ ! -s "$I.exit" ]; then
				echo lost
				return
			fi
		fi
		if [ "$n" -ge "$(($2 * 20))" ]; then
			echo running
			return
		fi
		n=$((n + 1))
		sleep 0.05
	done
}

# stop ID: cancels a change, or kills the program that it runs.
stop() {
	I=$R/$1
	room
	if ! claim void 2>/dev/null && [ ! -e "$I.exit" ] && read -r p 2>/dev/null <"$I.pid"; then
		kill -s KILL -- "-$p" 2>/dev/null || kill -s KILL -- "$p"
	fi
}

# survivors ID: prints "none" if no process is left in the session of the program, and
# none has its stderr. A child survives stop in another process group, or as another user.
survivors() {
	I=$R/$1
	read -r p <"$I.pid" || return
	set +f
	for d in /proc/[0-9]*; do
		read -r s 2>/dev/null <"$d/stat" || continue
		# shellcheck disable=SC2086 # the fields are state, parent, group and session
		set -- ${s##*) }
		[ "$1" = Z ] || [ "$4" != "$p" ] || return
		# shellcheck disable=SC3013 # dash, bash and BusyBox have -ef
		[ ! "$d/fd/2" -ef "$I.err" ] || return
	done
	[ -e "$I.err" ] && echo none
}

# turn EPOCH WAIT: locks out other changes, until a byte comes over the connection, the
# connection ends, or 20 seconds have passed.
turn() {
	room
	exec 9>>"$R/lock"
	flock -w "$2" 9 || exit 76
	unfenced "$1" || exit 77
	printf '\n%s held\n' "$K"
	printf '\n%s held\n' "$K" >&2
	timeout --foreground 20 head -c 1 <&3 >/dev/null
}

# epochs: sets $c to the epoch. That is the number on disk, plus $unsaved, which counts
# the increments that a full or read-only disk has refused. Fails if a file is damaged.
epochs() {
	c=0 unsaved=0
	[ ! -e "$E/epoch" ] || read -r c <"$E/epoch" || return
	[ ! -s "$R/unsaved" ] || read -r unsaved <"$R/unsaved" || return
	case $c in '' | *[!0-9]*) return 1 ;; esac
	c=$((c + unsaved))
}

# unfenced EPOCH: succeeds if EPOCH is 0 or the present one.
unfenced() { [ "$1" = 0 ] || { epochs && [ "$c" = "$1" ]; }; }

# store FILE LINE: replaces a file in the working directory, or leaves it as it is.
store() {
	printf '%s\n' "$2" >".$1" && sync ".$1" && mv -T -- ".$1" "$1" && return
	rm -f -- ".$1"
	return 120
}

# fence WAIT: takes over the host: increments the epoch and prints it.
fence() {
	room
	exec 9>>"$R/lock"
	flock -w "$1" 9 || exit 76
	epochs || die damaged "$E/epoch"
	if { [ -d "$E" ] || mkdir -p -- "$E"; } && cd "$E" && store epoch "$((c + 1))"; then
		[ "$unsaved" = 0 ] || rm -f -- "$R/unsaved" || exit 120
		sync . || exit 120
	else
		enter "$R"
		store unsaved "$((unsaved + 1))" || exit 120
	fi
	printf '%s\n' "$((c + 1))"
}

# idle: fails with 76 while a change is running. It writes nothing.
idle() {
	[ -e "$R/lock" ] || return 0
	exec 9<"$R/lock"
	flock -s -n 9 || exit 76
}

# lease OLD CLAIM: if the line of the lease is OLD, replaces it by one with CLAIM and the
# host's clock, or removes it if CLAIM is empty. Prints the clock and the line afterwards.
# It locks the folder, since a change can hold the other lock for a long time.
lease() {
	# Without the folder there is no line to replace, and a look must not create it.
	if [ -z "$1" ] || [ -e "$R" ]; then
		room
		exec 9<"$R"
		flock -w 5 9 || die busy "the run lock of the host is busy"
	fi
	read -r b </proc/sys/kernel/random/boot_id
	read -r u _ </proc/uptime
	c='' s=kept
	[ ! -e "$R/lease" ] || IFS= read -r c <"$R/lease"
	if [ "$c" = "$1" ]; then
		s=swapped
		if [ -n "$2" ]; then
			c="$b $u $2"
			printf '%s\n' "$c" >"$R/lease" || exit 120
		elif [ -n "$1" ]; then
			c=
			rm -f -- "$R/lease" || exit 120
		fi
	fi
	printf '%s %s %s\n%s\n' "$s" "$b" "$u" "$c"
}

# notes [NAME LINE]…: stores each run note, or removes it if LINE is empty. Then prints
# all notes, each after a heading of head. Without arguments, it creates nothing.
notes() {
	[ $# = 0 ] || [ -d "$E/notes" ] || mkdir -p -- "$E/notes" || exit 120
	! absent "$E/notes" || return 0
	enter "$E/notes"
	n=$# r=0
	while [ $# -gt 1 ]; do
		if [ -z "$2" ]; then
			rm -f -- "$1" || r=120
		else
			store "$1" "$2" || r=120
		fi
		shift 2
	done
	[ "$n" = 0 ] || sync . || r=120
	set +f
	for p in ./*; do
		[ ! -f "$p" ] || [ -L "$p" ] || set -- "$@" "$p"
	done
	head -c 16384 /dev/null "$@"
	return "$r"
}

# Programs.

# found FOLDER PROGRAM [TRUSTED]…: fails if there is no such program, as seen from the folder.
# Sets $as_owner for the paths that the program trusts.
found() {
	enter "$1"
	case $2 in
	*/*) [ -e "$2" ] || die noprogram "$2" ;;
	*)
		p=$PATH:
		until [ -z "$p" ] || { [ -f "${p%%:*}/$2" ] && [ -x "${p%%:*}/$2" ]; }; do p=${p#*:}; done
		[ -n "$p" ] || die noprogram "$2"
		;;
	esac
	cd /
	shift 2
	as_owner=
	for p; do
		[ -n "$as_owner" ] || find_owner "$p"
	done
}

# program FOLDER ASSIGNMENT… PROGRAM ARGUMENT…: becomes that program, in a new session.
program() {
	cd -- "$1" || exit 126
	shift
	umask 022
	exec 3<&- setsid $as_owner /usr/bin/env -i "$@"
}

# take SIZE FILE: reads SIZE bytes from the connection into FILE.
take() {
	room
	head -c "$1" <&3 >"$2"
	[ "$(stat -c %s -- "$2")" = "$1" ] && return
	rm -f -- "$2"
	die short "the input is incomplete"
}

# run INPUT FOLDER …: runs a program as a change. Its stdin is the file INPUT, which is
# removed first, or empty.
run() {
	if [ -n "$1" ]; then
		exec <"$1"
		rm -f -- "$1"
	fi
	shift
	read -r s </proc/self/stat
	printf '%s\n' "${s%% *}" >"$I.pid"
	program "$@"
}

# query SIZE FOLDER …: runs a program whose output goes straight to the connection. Its
# stdin is SIZE bytes from the connection.
query() {
	exec 6>&1 7>&2
	r=$({ { {
		ask "$@" 5>&- 7>&-
		printf '%s\n' "$?" >&5
	} | some >&6; } 2>&1 | some >&7; } 5>&1)
	exit "$r"
}

# some: copies its input up to the limit. It reads the rest too, so that the program does
# not fail with a broken pipe.
some() {
	head -c "$((keep + 64))"
	IFS= read -r s && exec cat >/dev/null
}

ask() {
	size=$1
	shift
	if [ "$size" = 0 ]; then
		alone "$@"
		return
	fi
	head -c "$size" <&3 | {
		alone "$@"
		r=$?
		cat >/dev/null
		exit "$r"
	}
}

# alone FOLDER …: prints the process ID and then runs the program. The ID goes straight to
# the connection: some would hold it back until the program ends.
alone() {
	exec 4>&2 2>/dev/null
	(
		exec 2>&4 4>&-
		read -r s </proc/self/stat
		printf 'pid %s\n' "${s%% *}" >&6
		exec 6>&-
		program "$@"
	)
}
