# shellcheck shell=sh
# A user who owns a directory can replace everything below it, for example with a link. So root neither runs a program
# from there, nor lets a program change files there by their paths: the program runs as that user instead.

# find_owner PATH: sets $owner to the ID of the user who owns the first directory on the way to PATH that is not root's,
# and $as_owner to the words that run a program as that user. What PATH itself leads to does not count. Both are empty
# if there is no such directory, if that user cannot reach it, or if this shell is not root's. It follows links itself,
# since the user could change a link between two looks. It starts no process for a path that is root's and has no link.
find_owner() {
	owner='' as_owner='' walked='' unwalked=$1 hops=0
	# shellcheck disable=SC3067 # dash, bash and BusyBox have -O
	[ -O / ] && [ -z "${SANDBOX_ROOT:-}" ] || return 0
	while [ -n "$unwalked" ]; do
		step=${unwalked%%/*}
		unwalked=${unwalked#"$step"}
		unwalked=${unwalked#/}
		case $step in
		'' | .) continue ;;
		..) walked=${walked%/*} && continue ;;
		esac
		if [ -L "$walked/$step" ]; then
			[ $((hops += 1)) -le 40 ] || return 0
			step=$(readlink -- "$walked/$step") || return 0
			case $step in /*) walked= ;; esac
			unwalked=$step/$unwalked
		elif [ ! -d "$walked/$step" ] || has_no_name "$unwalked"; then
			return 0
		elif [ -O "$walked/$step" ]; then
			walked=$walked/$step
		else
			take_owner "$walked" "$step"
			return
		fi
	done
}

has_no_name() { case $1 in *[!/]*) return 1 ;; esac; }

# take_owner PARENT NAME: is the end of find_owner. If chroot fails, it will fail for the program too.
take_owner() {
	owner=$(stat -c %u -- "$1/$2")
	as_owner="chroot --userspec=$owner:$(id -g "$owner" 2>/dev/null || echo 65534) /"
	step=0
	# shellcheck disable=SC2016 # the inner shell expands it
	$as_owner sh -c '[ -x "$0/" ]' "$1" 2>/dev/null || step=$?
	[ "$step" != 1 ] || owner='' as_owner=''
}

# beside FILE COMMAND…: runs a command that creates, changes or removes FILE.
beside() {
	find_owner "${1%/*}"
	shift
	$as_owner "$@"
}
