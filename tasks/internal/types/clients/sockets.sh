# Prints the TCP sockets of some ports, and the processes that have them.
#
#	$1  the process of etcd; 0 for none, or "container" to look for it
#	$2  the ports, as in 094B|094D
pid=$1
if [ "$pid" = container ]; then
	pid=$(for comm in $(grep -lsx etcd /proc/[0-9]*/comm); do
		proc=${comm%/comm}
		echo "$(readlink "$proc/ns/net") ${proc#/proc/}"
	done | awk '!seen[$1]++ { n++; pid = $2 } END { print n == 1 ? pid : 0 }')
fi
echo "order $(printf '\001\000' | od -An -tx2)"

parent=$$
while [ "${parent:-0}" -gt 1 ]; do
	echo "ancestor $parent"
	parent=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$parent/status")
done

list_sockets() {
	echo "table etcd $1"
	cat "/proc/$pid/net/tcp" "/proc/$pid/net/tcp6"
	[ "/proc/$pid/ns/net" -ef /proc/self/ns/net ] && return
	echo "table host $1"
	cat /proc/net/tcp /proc/net/tcp6
}

# A connection that is in both lists was open while the processes were listed.
{ list_sockets 1; ls -ln /proc/[0-9]*/fd; list_sockets 2; } 2>/dev/null | awk -v ports=":($2)\$" '
	$1 == "table" { table = $2; round = $3; next }
	/^\/proc\/[0-9]+\/fd:$/ { split($0, part, "/"); process = part[3]; next }
	$NF ~ /^socket:\[/ { inode = $NF; gsub(/[^0-9]/, "", inode); owned[inode " " process]; next }
	$1 ~ /^[0-9]+:$/ && ($4 == "01" || $4 == "0A") {
		socket = table " " $2 " " $3 " " $4
		if (round == 1) first[socket]
		else if ($2 ~ ports && !(socket in first)) next
		if (round == 2 || $2 !~ ports) inodes[socket] = $10
		if ($2 ~ ports || $3 ~ ports) { wanted[socket]; needed[$10] }
	}
	END {
		for (pair in owned) {
			split(pair, part, " ")
			if (!(part[2] in names)) {
				file = "/proc/" part[2] "/comm"
				getline names[part[2]] <file
				close(file)
			}
			if (names[part[2]] ~ /^(sshd|dropbear)/) login[part[1]]
			else if (!(part[1] in needed)) continue
			print "owner", pair, names[part[2]]
		}
		for (socket in inodes) if (socket in wanted || inodes[socket] in login) print "socket", socket, inodes[socket]
		print "end"
	}'
