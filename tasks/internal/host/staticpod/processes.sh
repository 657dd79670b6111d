# list_processes NAME ARGUMENT [DATABASE] prints the IDs of the processes of a static pod. A node may
# run other programs of that name in other pods. Those have another network, or another ARGUMENT,
# and do not lock DATABASE.
list_processes() {
	inode=$(stat -L -c %i "$3" 2>/dev/null)
	for comm in $(grep -lsx "$1" /proc/[0-9]*/comm); do
		proc=${comm%/comm}
		if { [ "$proc/ns/net" -ef /proc/self/ns/net ] && tr '\0' '\n' <"$proc/cmdline" | grep -qxF -e "$2"; } 2>/dev/null ||
			grep -q "FLOCK.* WRITE  *${proc#/proc/} .*:${inode:-none} " /proc/locks; then
			echo "${proc#/proc/}"
		fi
	done
}
list_etcd() { list_processes etcd "$etcd_argument" "$database"; }

# list_logs prints the logs of etcd's containers, the newest last. Each start gets a new one.
list_logs() { ls -tr /var/log/pods/kube-system_etcd-*/etcd/*.log 2>/dev/null; }

is_job_running() { [ -L /run/systemd/units/invocation:etcdplay-pod.service ]; }
