# The part of a start probe that runs on the host; probe.go explains it.
#
#   begin RECORD FLAG DATA USER [SUM FILE]...  keeps the files, locks the database, and prints its inode
#   end RECORD FLAG OURS                       undoes and empties RECORD; OURS is "" if another job may have used the host since
#
# SUM is the SHA-256 of what the probe is going to write to FILE. begin exits with 3 if no safe probe is possible.
# It records each change before it makes it. The working directory is the host's root, which is not / in a sandbox.
root=${PWD%/}
verb=$1 record=$root$2 flag=$root$3
shift 3

# It is not a database, so an etcd that gets the lock after all panics instead of starting without data.
placeholder='Placeholder of a start probe of etcdplay. This is not a database, and can be removed.'

# The holder has the locked database as descriptor 9. It ends when the flag $1 is gone, on a signal, or after three minutes.
# An etcd that has that file open is waiting for the lock, and must not get it.
holder='
	rounds=3600
	trap rounds=0 HUP TERM
	[ -e /proc/$$/fd/9 ] || exit
	echo holding
	exec >/dev/null
	while [ -e "$1" ] && [ $((rounds -= 1)) -gt 0 ]; do sleep 0.05; done
	rm -f "$1"
	for name in $(grep -l ^etcd /proc/[0-9]*/comm); do
		process=${name%/*}
		for file in "$process"/fd/*; do
			if [ "$file" -ef /proc/$$/fd/9 ]; then kill -9 "${process##*/}"; fi
		done
	done'

give_up() { # CODE TEXT
	echo "$2" >&2
	exit "$1"
}

note() { printf '%s\n' "$*" >>"$record"; }

# as_user keeps root from following a link that etcd's user has put into the data directory.
as_user() {
	if [ "$user" = - ]; then "$@"; else chroot "--userspec=$user" / "$@"; fi
}

make_directory() {
	[ ! -d "$1" ] || return 0
	make_directory "$(dirname "$1")"
	note directory - "$1"
	beside "$1" mkdir -m 755 "$1"
}

name_kept() { kept=${1%/*}/.${1##*/}.etcdplay-probe; }

# The file is replaced by a rename, so a second link keeps it with all its attributes.
keep_file() { # SUM FILE
	make_directory "${2%/*}"
	name_kept "$2"
	if [ -e "$2" ]; then
		note changed "$1" "$2"
		beside "$2" ln -f "$2" "$kept" || give_up 3 "the user who owns a directory above ${2#"$root"} cannot keep that file"
	else
		note created "$1" "$2"
	fi
}

# The data directory gets the owner that the run would give it.
provide_database() { # DATA
	make_directory "$1"
	note attributes "$(stat -Lc %u:%g/%a "$1")" "$1"
	[ "$user" = - ] || beside "$1" chown "$user" "$1/"
	beside "$1" chmod 700 "$1/"
	[ -e "$1/fixtures" ] || note fixtures "$user" "$1/fixtures"
	for directory in "$1/member" "$1/member/snap"; do
		if [ ! -e "$directory" ]; then
			note directory "$user" "$directory"
			as_user mkdir -m 700 "$directory" || return 1
		fi
	done
	if [ ! -s "$db" ]; then
		[ -e "$db" ] && note emptied "$user" "$db" || note placeholder "$user" "$db"
		as_user sh -c 'echo "$1" >"$0"' "$db" "$placeholder" || return 1
	fi
	as_user sh -c '[ -w "$0/member" ] && [ -w "$0/member/snap" ] && [ -f "$1" ] && [ -r "$1" ] && [ -w "$1" ]' "$1" "$db"
}

# The pipe ends only when the holder has left this session, whose processes may be ended with this script.
# Its text is in a variable, because systemd-run may expand the dollar signs in an argument.
start_holder() { # [WRAPPER...]
	[ "$(HOLDER=$holder setsid "$@" sh -c 'eval "$HOLDER"' holder "$flag" </dev/null 2>/dev/null 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- &)" = holding ]
}

# With KillUserProcesses=yes, only a unit of its own lets the holder outlive the login. A sandbox has no units.
start_holder_in_scope() {
	[ -z "$root" ] && start_holder systemd-run --quiet --no-ask-password --scope --description='Start probe of etcdplay'
}

begin() {
	set -e
	data=$root$1 db=$root$1/member/snap/db user=$2
	shift 2
	for tool in flock setsid sha256sum; do
		command -v $tool >/dev/null || give_up 3 "the host does not have $tool"
	done
	case $(id -u):$user in 0: | 0:root | 0:root:root | [1-9]*) user=- ;; esac
	as_user true 2>/dev/null || give_up 3 "chroot --userspec=$user does not work there"
	while [ $# -gt 0 ]; do
		keep_file "$1" "$root$2"
		shift 2
	done
	provide_database "$data" 2>/dev/null || give_up 3 "etcd's user cannot write the old data, in which a probe has to lock the database"
	exec 9<>"$db"
	flock -w 3 9 || give_up 1 "another process has locked ${db#"$root"}, although the unit is stopped"
	note lock - "$db"
	sync "$record" "${record%/*}"
	mkdir -p "${flag%/*}"
	: >"$flag"
	start_holder_in_scope || start_holder || give_up 3 "the process that holds the lock on the database does not start"
	stat -Lc %i "$db"
}

has_sum() { [ -f "$2" ] && [ "$(sha256sum <"$2")" = "$1  -" ]; }
is_placeholder() { [ -f "$1" ] && printf '%s\n' "$placeholder" | sha256sum | { read -r sum _ && has_sum "$sum" "$1"; }; }

put_back_attributes() { # OWNER/MODE DIRECTORY
	[ "$(stat -Lc %u:%g/%a "$2")" != "$1" ] || return 0
	beside "$2" chown "${1%/*}" "$2/" && beside "$2" chmod "${1#*/}" "$2/"
}

# undo leaves alone what somebody else has changed since. It can be repeated.
undo() { # KIND DETAIL PATH
	user=$2
	case $1 in
	lock) [ -z "$is_held" ] || [ ! -e "$3" ] || flock -w 20 "$3" true ;;
	changed)
		name_kept "$3"
		if [ -e "$kept" ] && [ ! "$kept" -ef "$3" ] && has_sum "$2" "$3"; then beside "$3" mv -f "$kept" "$3"; else beside "$3" rm -f "$kept"; fi
		;;
	created) ! has_sum "$2" "$3" || beside "$3" rm "$3" ;;
	placeholder) ! is_placeholder "$3" || as_user rm "$3" ;;
	emptied) ! is_placeholder "$3" || as_user truncate -s 0 "$3" ;;
	fixtures) [ -z "$is_held" ] || as_user rm -rf "$3" ;; # the certificates of auto-tls
	directory) as_user rmdir "$3" 2>/dev/null || true ;;
	attributes) [ -z "$is_ours" ] || [ ! -d "$3" ] || put_back_attributes "$2" "$3" ;;
	esac
}

end() {
	[ -e "$record" ] || return 0
	is_held= is_ours=$1
	[ ! -e "$flag" ] || is_held=yes
	rm -f "$flag"
	tac "$record" | while read -r kind detail file; do
		undo "$kind" "$detail" "$file" </dev/null || give_up 1 "cannot put back ${file#"$root"}"
		case $kind in changed | created) sync "${file%/*}" 2>/dev/null || true ;; esac
	done || exit 1
	: >"$record"
}

"$verb" "$@"
