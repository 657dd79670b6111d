# Prints what /proc shows of the processes that may be etcd, one fact a line. What the login may not
# read is left out. The last line is "end".
exec 2>/dev/null
[ -z "$SANDBOX_ROOT" ] || { cd -P "$SANDBOX_ROOT" && printf 'root %s\n' "$PWD" "$SANDBOX_ROOT"; }

print_cgroups() {
	while read -r line; do
		case $line in 0::* | *:name=systemd:*) echo "$1 ${line#*:*:}" ;; esac
	done <"$2/cgroup"
}

# print_links prints the files and the sockets of the process $1. After a chroot, /proc puts its root before each file.
print_links() {
	[ "$1/root" -ef / ] && root=/ || root=$(readlink "$1/root")
	{ ls -ln "$1/exe" "$1/cwd" "$1/fd/"; cat "$1/net/tcp" "$1/net/tcp6"; } | awk -v root="$root/" '
		(at = index($0, " -> ")) {
			target = substr($0, at + 4)
			if (index(target "/", root) == 1) target = "/" substr(target, length(root) + 1)
			n = split(substr($0, 1, at - 1), words, "[ /]")
			if (target ~ /^socket:/) own[substr(target, 9, length(target) - 9)]
			else if (target ~ /^\// && target !~ /^\/dev\/[a-z]*$/) print "link", words[n], target
			next
		}
		$4 == "0A" && ($10 in own) { print "listens", $2; ports[substr($2, length($2) - 3)] }
		$4 == "01" && ($7 != "00000000" || $9 > 0) { stalled = 1 }
		$4 == "01" && ($10 in own) && (substr($2, length($2) - 3) in ports) {
			way = $2 " " substr($3, 1, length($3) - 4) "0"
			if (!(way in ways) && accepted[$2]++ < 20) print "accepted", way
			ways[way]
		}
		END { if (stalled) print "stalled" }'
}

# print_files adds the inodes and the locks of files to the lines of print_links, and the user.
print_files() {
	p=$1
	while read -r line; do
		printf '%s\n' "$line"
		case $line in "link "[0-9]*) fd=${line#link } && fd=${fd%% *} ;; *) continue ;; esac
		set -- "$@" "$p/fd/$fd"
		file=${line#link "$fd" }
		[ "$p/fd/$fd" -ef "$p/root$file" ] || [ "$p/fd/$fd" -ef "$file" ] || echo "hidden $fd"
		while read -r key _ kind _; do
			[ "$key$kind" != lock:FLOCK ] || echo "locked $fd"
		done <"$p/fdinfo/$fd"
	done
	stat -Lc 'inode %n %i %u %g %U %G' "$@"
}

# print_volumes prints where the host has each mount of the process $1.
print_volumes() {
	awk 'NR == FNR { if (!($3 in from) || length($4) < length(from[$3])) { from[$3] = $4; at[$3] = $5 }; next }
		$5 != "/" && ($3 in from) && (from[$3] == "/" || index($4 "/", from[$3] "/") == 1) {
			print "volume", $5, at[$3] "/" substr($4, length(from[$3]) + 1)
		}' /proc/self/mountinfo "$1/mountinfo"
}

if [ -n "$SANDBOX_ROOT" ]; then # its hosts share /proc, and their etcd may be a part of this program
	found=$(grep -lzxF -e "SANDBOX_ROOT=$SANDBOX_ROOT" /proc/[0-9]*/environ)
	echo complete
else
	found=$(grep -l '^etcd' /proc/[0-9]*/comm)
	for p in $found; do set -- "$@" "${p%/*}/environ"; done
	[ -z "$found" ] || others=$(grep -lz '^SANDBOX_ROOT=.' "$@") # sandboxes on this machine run those
	[ -r /proc/1/comm ] && echo complete && print_cgroups top /proc/1
fi
for p in $found; do
	p=${p%/*}
	read -r stat <"$p/stat" && set -- ${stat##*) } && [ "${18}" -gt 1 ] || continue # etcd has threads, and a script has none
	case $others in *"$p/"*) continue ;; esac
	if [ -z "$uptime" ]; then
		echo "order $(printf '\001\000' | od -An -tx2)"
		read -r uptime _ </proc/uptime && echo "clock $(date +%s.%N) $uptime"
	fi
	echo "process ${p#/proc/} ${stat##*) }"
	printf 'argv %s\n' "$(tr '\000\n' '\001 ' <"$p/cmdline")"
	variables=$(tr '\000\n' '\n ' <"$p/environ") && printf '%s\n' "environ" "$variables" | sed -n '1p; s/^ETCD_/variable &/p'
	print_links "$p" | print_files "$p"
	[ -n "$SANDBOX_ROOT" ] || print_cgroups cgroup "$p"
	[ ! -e "$p/root" ] || [ "$p/root" -ef / ] || { echo contained && print_volumes "$p"; }
	while set -- ${stat##*) } && [ "$2" -gt 1 ] && read -r stat <"/proc/$2/stat"; do
		echo "ancestor $2"
	done
done
echo end
