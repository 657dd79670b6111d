# Files.

packed='' original=''
entry='%n\0%f\0%s\0%u\0%g\0%d\0%i\0%.9Y\0%U\0%G\0'

# mounts: prints the mounts. For several glances this is done once, at the end.
mounts() { exec cat /proc/self/mountinfo; }
glances=

# glance MARK COMMAND…: runs one of several glances, and prints the mark and its status.
glance() {
	k=$1
	shift
	("$@")
	over $?
}

over() {
	printf '\n%s %s\n' "$k" "$1"
	printf '\n%s %s\n' "$k" "$1" >&2
}

# looks MARK FOLDERS PLACES FOLDER… FOLDER NAME FOLDER NAME…: describes the content of so
# many folders and so many other files. For each it prints the physical path, and at the
# end one stat describes all of these paths: starting a process is what takes most time.
looks() {
	k=$1 m=$2 n=$3
	shift 3
	while [ "$m" -gt 0 ]; do
		if absent "$1"; then
			missing "$1"
			over 120
		elif cd -P -- "$1" 2>/dev/null && [ -r . ] && few ./* ./.[!.]* ./..?*; then
			printf '%s' "$PWD"
			over 0
			for p in ./* ./.[!.]* ./..?*; do
				[ ! -e "$p" ] && [ ! -L "$p" ] || set -- "$@" "${PWD%/}/${p#./}"
			done
		else
			(list "$1")
			over $?
		fi
		shift
		m=$((m - 1))
	done
	while [ "$n" -gt 0 ]; do
		if ! cd -P -- "$1" 2>/dev/null; then
			(lstat "$1" "$2")
			over $?
		elif absent "./$2"; then
			missing "$2"
			over 120
		else
			p=${PWD%/}/$2
			[ "$2" != . ] || p=/
			printf '%s' "$p"
			over 0
			set -- "$@" "$p"
		fi
		shift 2
		n=$((n - 1))
	done
	printf '\0'
	# A file that was removed in the meantime is looked up again by the caller.
	[ $# = 0 ] || stat --printf "$entry" -- "$@" 2>/dev/null || :
	printf '\0'
	over 0
}

few() { [ $# -lt 100 ]; }

# lstat FOLDER NAME: describes one file, then prints the mounts, unless nothing is mounted
# on the file.
lstat() {
	enter "$1"
	! absent "./$2" || nothing "$2"
	printf '%s\0' "$PWD"
	[ -n "$glances" ] || ! unmounted "$2" || exec stat --printf "$entry\0" -- "./$2"
	stat --printf "$entry" -- "./$2" || exit 120
	printf '\0'
	[ -n "$glances" ] || mounts
}

# unmounted NAME: succeeds if certainly nothing is mounted on this file: it is in the same
# mount as its folder.
unmounted() {
	[ "$1" != . ] && [ ! -L "./$1" ] && [ -r . ] && [ -r "./$1" ] || return
	[ -f "./$1" ] || [ -d "./$1" ] || return
	{
		mount_of 5
		p=$m
		mount_of 6
		[ -n "$m" ] && [ "$m" = "$p" ]
	} 2>/dev/null 5<"./$1" 6<.
}

# mount_of DESCRIPTOR: sets $m to the number of the mount that the open file is in.
mount_of() {
	while read -r k m; do [ "$k" != mnt_id: ] || return 0; done <"/proc/self/fdinfo/$1"
	m=
}

# list FOLDER: describes its entries, then prints the mounts.
list() {
	enter "$1"
	[ -r . ] || die perm "$1"
	printf '%s\0' "$PWD"
	set -- ./* ./.[!.]* ./..?*
	while [ $# -gt 0 ]; do
		n=0
		some=
		while [ $# -gt 0 ] && [ "$n" -lt 500 ]; do
			n=$((n + 1))
			some="$some \"\${$n}\""
			[ "$n" -lt $# ] || break
		done
		# Skip files that were removed in the meantime, and patterns without a match.
		eval "stat --printf \"\$entry\" -- $some" 2>/dev/null || :
		shift "$n"
	done
	printf '\0'
	[ -n "$glances" ] || mounts
}

# content FILE LIMIT: prints the file. One byte more than LIMIT means that it is too big.
content() {
	! absent "$1" || nothing "$1"
	if [ ! -f "$1" ]; then
		stat -L -c %F -- "$1" >/dev/null || exit 120
		die irregular "it is not a regular file"
	fi
	exec head -c "$(($2 + 1))" -- "$1"
}

free() {
	p=$1
	until [ -e "$p" ] || [ "$p" = / ]; do
		p=${p%/*}
		p=${p:-/}
	done
	exec stat -f -c '%a %S' -- "$p"
}

# put ID EPOCH WAIT FOLDER NAME SIZE SHA256 MODE USER GROUP MASK: replaces a file. The new
# one gets an unpredictable name beside the old one, and is used only through its
# descriptor until it is complete; then it is renamed. The content is $text or that of the file $original, or comes over
# the connection, compressed if $packed is set. MASK is the umask that gives the file its mode from the beginning, or
# empty.
put() {
	id=$1 turn=$2 patience=$3 name=$5 size=$6 sum=$7 mode=$8 user=$9 group=${10} mask=${11}
	enter "$4"
	[ ! -d "./$name" ] || [ -L "./$name" ] || die isdir "$name"
	[ "$size" -lt 1048576 ] || room_for "$size" || die nospace "$size bytes are needed and $s are free"
	myself
	set -- "$4" $s
	t=.etcdplay-$id-$2-$3-$4.tmp
	old=
	[ ! -f "./$name" ] || [ -L "./$name" ] || old=./$name mask=
	set -C
	umask "${mask:-077}"
	exec 8>"./$t"
	umask 077
	set +C
	trap 'rm -f -- "./$t"' 0
	safe "$1" /proc/self/fd/8 ${old:+"$old"}
	set -- $seen
	if [ $# -gt 1 ]; then
		[ "$mode" != 0 ] || mode=${2##*:}
		o=${2%:*} n=${1%:*}
		[ -n "$user" ] || [ "${o%:*}" = "${n%:*}" ] || user=${o%:*}
		[ -n "$group" ] || [ "${o#*:}" = "${n#*:}" ] || group=${o#*:}
	fi
	[ "$mode" != 0 ] || mode=600
	tidy
	if [ -n "$user$group" ]; then
		chown -- "$user${group:+:$group}" /proc/self/fd/8 || exit 120
	fi
	[ -r "$old" ] || old= # the attributes of a file cannot be read without the file
	[ -n "$old" ] || label_as "${PWD%/}/$name" /proc/self/fd/8 || exit 120
	fill
	o='' c=
	[ -z "$old" ] && [ "$((0${1##*:}))" = "$((0$mode))" ] || c=1 # it may not be readable after
	if same_text; then
		s=$sum
	elif [ "${packed:-gzip}" = gzip ]; then
		if [ -z "$c" ]; then
			sync /proc/self/fd/8 &
			o=$!
		fi
		sum
	fi
	if [ "${s%% *}" != "$sum" ]; then
		n=$(stat -L -c %s /proc/self/fd/8)
		if [ "$n" -ge "$size" ]; then
			printf 'sum: SHA-256 of what was written is %s, not %s\n' "${s%% *}" "$sum" >&2
		else
			room_for "$((size - n))" || printf 'nospace: %s bytes are needed and %s are free\n' "$((size - n))" "$s" >&2
			printf 'short: %s of %s bytes were written\n' "$n" "$size" >&2
		fi
		exit 120
	fi
	if [ -n "$o" ]; then
		wait "$o" || exit 120
	else
		[ -z "$old" ] || inherit "${2##*:}" || exit 120
		[ -z "$c" ] || chmod -- "00$mode" /proc/self/fd/8 || exit 120
		sync /proc/self/fd/8 || exit 120
	fi
	op "$id" "$turn" "$patience" name || return
	trap - 0
}

# tidy: removes temporary files in this folder whose writers were killed. Their names
# have the words of myself.
tidy() {
	for p in ./.etcdplay-*-*-*-*.tmp; do
		[ -f "$p" ] && [ ! -L "$p" ] && [ -O "$p" ] || continue
		a=${p%.tmp}
		a=${a#./.etcdplay-*-}
		n=${a#*-}
		! gone "${a%%-*}" "${n%%-*}" "${n#*-}" || rm -f -- "$p"
	done
}

# room_for BYTES: succeeds if there is so much free space here. Sets $s to the free bytes.
room_for() {
	s=$(stat -f -c '%a %S' .) || exit 120
	s=$((${s% *} * ${s#* }))
	[ "$s" -ge "$1" ]
}

# fill: writes the content. $packed is gzip, or a command as conn.File.Unpacker describes
# it; then $s is set to the SHA-256 of the content.
fill() {
	if [ -n "${text+set}" ]; then
		printf %s "$text" >&8
	elif [ -n "$original" ]; then
		head -c "$((size + 1))" -- "$original" >&8 # one byte more shows that it has grown
	elif [ "$packed" = gzip ]; then
		gzip -dc <&3 >&8 3<&-
	elif [ -n "$packed" ]; then
		s=$(eval "$packed" 2>&1 <&3 >&8 3<&-)
	elif [ "$size" -lt 1048576 ]; then
		head -c "$size" <&3 >&8
	else
		dd bs=1M iflag=fullblock,count_bytes count="$size" status=none <&3 >&8
	fi
}

# same_text: succeeds if the new file has the content $text. It starts no process, and is
# for short texts only: the shell reads them byte by byte. No shell changes printable
# characters, so $text is what was sent.
same_text() {
	[ -n "${text+set}" ] && [ "$size" -le 1024 ] && [ "${#text}" = "$size" ] || return
	case $text in *[!"	
 "-~]*) return 1 ;; esac
	a=
	while IFS= read -r b; do
		a="$a$b
"
	done 2>/dev/null </proc/self/fd/8 && [ "$a$b" = "$text" ]
}

# sum: sets $s to text that begins with the SHA-256 of the new file. openssl is several
# times as fast as sha256sum on processors with SHA instructions.
sum() {
	if [ "$size" -ge 16777216 ] && command -v openssl >/dev/null; then
		s=$(openssl dgst -sha256 -r </proc/self/fd/8 2>/dev/null)
		case ${s%% *} in ????????????????????????????????????????????????????????????????) return ;; esac
	fi
	s=$(sha256sum </proc/self/fd/8)
}

# inherit OLD_MODE: gives the new file the extended attributes of $old. An ACL brings its mode along, so
# another mode is set on an empty file first: the new content is never open to those who could read the old.
inherit() {
	if [ "$((0$1))" = "$((0$mode))" ]; then
		copy_attributes "$old" /proc/self/fd/8 || return
	else
		empty=./.etcdplay-0${t#.etcdplay-}
		set -C
		exec 6>"$empty"
		set +C
		copy_attributes "$old" /proc/self/fd/6 &&
			chmod -- "00$mode" /proc/self/fd/6 &&
			chmod u+r /proc/self/fd/6 &&
			copy_attributes "$empty" /proc/self/fd/8
		s=$?
		exec 6>&-
		rm -f -- "$empty"
		[ "$s" = 0 ] || return 1
	fi
	[ "$me" != 0 ] || drop_signatures /proc/self/fd/8
}

name() {
	mv -T -- "./$t" "./$name" || exit 120
	if ! [ "./$name" -ef /proc/self/fd/8 ] || [ -L "./$name" ]; then
		printf 'unsafe: %s was swapped\n' "$name" >&2
		exit 122
	fi
	sync .
	exit
}

# makedir PATH MODE USER GROUP
makedir() {
	p=$1 made='' above='' m=
	[ ! -L "$p" ] || die notdir "$p"
	until [ -e "$p" ] || [ -L "$p" ]; do
		p=${p%/*}
		p=${p:-/}
	done
	rest=${1#"$p"}
	rest=${rest#/}
	enter "$p"
	if [ -n "$rest" ]; then
		safe "${p%/}/x"
		# In another user's directory, root could not work in a directory of its own.
		[ -z "$tree_owner" ] || [ "$3" = "$tree_owner" ] || [ "$(id -u -- "$3" 2>/dev/null)" = "$tree_owner" ] ||
			die unsafe "a directory above $1 belongs to another user than root"
	elif [ "$2$3$4" != 0 ] && [ "$PWD" != "$1" ]; then # a link has led here
		enter "${1%/*}/"
		safe "${1%/*}"
		descend "${1##*/}"
	fi
	set -- "$1" "$2" "$3" "$4" .
	while [ -n "$rest" ]; do
		c=${rest%%/*}
		rest=${rest#"$c"}
		rest=${rest#/}
		m=755
		[ -n "$rest" ] || m=700
		mkdir -m "$m" -- "./$c" || exit 120
		made=1
		descend "$c" 122
		[ -z "$rest" ] || [ -z "$tree_owner" ] || chown -- "$tree_owner" . || exit 122
		set -- "$@" "$above.."
		above=$above../
	done
	[ -z "$made" ] || [ "$((0$2))" != 448 ] || [ -g . ] || m=0 # 0700, as it was made
	[ "$m" = 0 ] || m=$2
	attributes . "$m" "$3" "$4" || exit "$((120 + 2 * ${made:-0}))"
	shift 4
	sync "$@"
	exit
}

# descend NAME [STATUS]: enters a directory in the working directory, unless a link has taken its place.
descend() {
	here=${PWD%/}/$1
	cd -P -- "./$1" || exit "${2:-120}"
	[ "$PWD" != "$here" ] || return 0
	printf 'unsafe: %s was swapped\n' "$here" >&2
	exit "${2:-121}"
}

# attributes FILE MODE USER GROUP: sets them. With a MODE, FILE must not be a symbolic link.
attributes() {
	if [ -n "$3$4" ]; then
		chown -h -- "$3${4:+:$4}" "$1" || return 1
	fi
	[ "$2" = 0 ] || chmod -- "00$2" "$1"
}

# setattr FOLDER NAME MODE USER GROUP RECURSIVE
setattr() {
	enter "$1"
	safe "$1"
	t=./$2
	exists "$t"
	if [ -L "$t" ]; then
		attributes "$t" 0 "$4" "$5" || exit 120
	elif [ -d "$t" ]; then
		here=${PWD%/}/$2
		[ "$2" != . ] || here=$PWD
		cd -P -- "$t" 2>/dev/null || die perm "$t"
		[ "$PWD" = "$here" ] || die unsafe "$here was swapped"
		if [ "$6" = 1 ] && [ -n "$4$5" ]; then
			tree "$4${5:+:$5}" || exit 122
		fi
		attributes . "$3" "$4" "$5" || exit 120
	elif [ -f "$t" ] && [ -r "$t" ]; then
		exec 8<"$t"
		[ "$(stat -c %d:%i -- "$t")" = "$(stat -L -c %d:%i /proc/self/fd/8)" ] || die unsafe "$t was swapped"
		if [ -n "$4$5" ]; then
			chown -- "$4${5:+:$5}" /proc/self/fd/8 || exit 120
		fi
		[ "$3" = 0 ] || chmod -- "00$3" /proc/self/fd/8 || exit 120
		sync /proc/self/fd/8 || exit 122
	else
		# Without a descriptor, another user could replace the file by a link between the
		# check and the change. For a user other than root that is no risk.
		exists "$t"
		[ "$me" != 0 ] || die unsafe "$t is not a file or directory, or was swapped"
		attributes "$t" "$3" "$4" "$5" || exit 120
	fi
	sync . 2>/dev/null || :
}

# tree OWNER: sets the owner of everything below the working directory, except on other
# file systems.
tree() {
	own=$1
	set --
	while read -r _ _ _ _ m _; do
		case $m in "${PWD%/}"/*) ;; *) continue ;; esac
		case $m in *[][*?\\]*) printf 'xdev: %s\n' "$m" >&2; return 1 ;; esac
		set -- "$@" -path ".${m#"${PWD%/}"}" -prune -o
	done </proc/self/mountinfo
	if [ $# = 0 ]; then
		chown -hRP -- "$own" .
	else
		find . -xdev "$@" -exec chown -h -- "$own" {} +
	fi
}

# move FOLDER NAME FOLDER NAME
move() {
	enter "$3"
	safe "$3"
	exec 7<.
	if [ "$1" != "$3" ]; then
		enter "$1"
		safe "$1"
	fi
	exists "./$2"
	f=/proc/self/fd/7/$4
	[ ! -e "$f" ] && [ ! -L "$f" ] || die exist "$3/$4"
	what=./$2
	[ ! -L "$what" ] || what=.
	s=$(stat -c '%d %m' -- /proc/self/fd/7/. . "$what") || exit 120
	one_place "$s" || die xdev "$1/$2 and $3 are on different file systems"
	i=
	if [ "$what" != . ] && [ -r "$what" ] && { [ -f "$what" ] || [ -d "$what" ]; }; then
		exec 6<"$what"
	else
		i=$(stat -c %d:%i -- "./$2")
	fi
	rename_to "$f" "./$2"
	[ ! -e "./$2" ] && [ ! -L "./$2" ] || die exist "$3/$4"
	if [ -n "$i" ]; then
		[ "$(stat -c %d:%i -- "$f")" = "$i" ] || exit 122
	else
		[ "$f" -ef /proc/self/fd/6 ] || exit 122
	fi
	sync . /proc/self/fd/7
	exit
}

# rename_to TO FROM: renames without overwriting and without copying. The kernel can
# refuse a rename with EXDEV although device and mount are the same: on some overlays, or
# between folders with different quotas. mv would then copy. For a file, the limit of four
# descriptors prevents that: copying needs one more. It does not prevent mv from moving a
# folder piece by piece, so a folder is renamed with perl, or with mv --no-copy, if the
# host has one of them.
rename_to() {
	if [ ! -d "$2" ] || [ -L "$2" ]; then
		case $(stat -f -c %T .) in
		ext2/ext3 | xfs | btrfs | tmpfs | overlayfs) ;;
		*) link_or_lock "$@" ;;
		esac
		s=$(exec 2>&1 3<&- 6<&- && ulimit -n 4 && exec mv -nT -- "$2" "$1") && return
		case $s in *'Too many open files') die xdev "$2 cannot be renamed to that directory" ;; esac
		printf '%s\n' "$s" >&2
	elif command -v perl >/dev/null; then
		perl -e '
			# By word size, byte order and machine, as perl itself was built for.
			my %renameat2 = ("0201003e" => 316, "020100b7" => 276, "020100f3" => 276, "02010015" => 357, "02020016" => 347);
			my ($to, $from) = @ARGV;
			my $head = "";
			if (open my $self, "<", "/proc/self/exe") { read $self, $head, 20 }
			my ($class, $order, $machine) = unpack "x4 a a x12 a2", $head . "\0" x 20;
			$machine = reverse $machine if $order eq "\1";
			my $call = $renameat2{unpack "H*", $class . $order . $machine};
			exit 0 if $call && syscall($call, -100, $from, -100, $to, 1) == 0;
			die "rename: $!\n" if $call && $! != 38 && $! != 22;
			exit 0 if rename $from, $to;
			die "rename: $!\n";
		' "$@" && return
	elif mv --no-copy --version >/dev/null 2>&1; then
		mv --no-copy -nT -- "$2" "$1" && return
	else
		mv -nT -- "$2" "$1" && return
	fi
	[ -e "$2" ] || [ -L "$2" ] || exit 122
	exit 120
}

# link_or_lock TO FROM: is for file systems that may lack RENAME_NOREPLACE, such as NFS. There,
# mv -n tests and then renames, and overwrites a file that appears in between. So this moves the
# file with a hard link and exits. Without hard links, it locks the target directory for mv.
link_or_lock() {
	if ln -PT -- "$2" "$1" 2>/dev/null; then
		exec 6<&- # NFS keeps an open file under a hidden name
		rm -f -- "$2" || exit 122
		sync . /proc/self/fd/7
		exit
	fi
	if ! flock -w 30 7; then
		echo "the target directory cannot be locked; lslocks shows whether another process has locked it" >&2
		exit 120
	fi
	[ ! -e "$1" ] && [ ! -L "$1" ] || die exist "${1##*/}"
}

# one_place LINES: succeeds if all three lines, each a device and a mount, are the same.
one_place() {
	set -f
	IFS='
'
	set -- $1
	unset IFS
	set +f
	[ "$1" = "$2" ] && [ "$2" = "$3" ]
}

# remove FOLDER NAME RECURSIVE
remove() {
	enter "$1"
	safe "$1"
	exists "./$2"
	if [ ! -d "./$2" ] || [ -L "./$2" ]; then
		rm -f -- "./$2" || exit 120
	elif [ "$3" != 1 ]; then
		rmdir -- "./$2" || exit 120
	else
		! mounted "${PWD%/}/$2" || die xdev "something is mounted below"
		rm -rf --one-file-system -- "./$2" || exit 122
	fi
	sync .
	exit
}
