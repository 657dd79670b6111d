# Stops etcd's pod, starts it, or both. This runs as a unit of its own, so that it ends as it was
# meant to if the connection is lost. It says in $0.why why it has failed.
cd "$dir" || exit
why=
fail() {
	why=${why:-$1}
	return 1
}

# rename FROM TO replaces TO durably, if FROM exists.
rename() {
	[ -e "$1" ] || return 0
	mv -f "$1" "$2" && sync . || fail "$dir/$1 cannot be renamed"
}

# await_end WHAT LIST... waits until LIST has printed no process for a while: kubelet may just have been
# starting one. A kubelet that has not reached an API server since its own start stops no pod, so the
# processes get a signal every three seconds. At the second one, an API server stops waiting for its clients.
await_end() {
	what=$1 ticks=0 quiet=0
	shift
	while [ $quiet -lt 4 ]; do
		found=$("$@")
		ticks=$((ticks + 1)) quiet=$((quiet + 1))
		if [ -n "$found" ]; then
			quiet=0
			[ $((ticks % 15)) != 0 ] || kill -TERM $found
			[ $ticks -lt 150 ] || kill -KILL $found
			[ $ticks -lt 200 ] || fail "$what has not ended, even after SIGKILL (process $found)" || return
		fi
		sleep 0.2
	done
}

# kubelet asks its own API server before it starts a pod. One that has lost its etcd lets each
# request hang for half a minute, while one that is stopped refuses it at once.
stop() {
	if [ -n "$server_argument" ]; then
		rename kube-apiserver.yaml .kube-apiserver.yaml.parked &&
			await_end "the API server" list_processes kube-apiserver "$server_argument" || return
	fi
	rename etcd.yaml .etcd.yaml.parked && await_end etcd list_etcd || return
	[ ! -e "$database" ] || ! command -v flock >/dev/null || flock -s -w 10 "$database" true ||
		fail "etcd has ended, but another process has locked $database"
}

# await_start waits until etcd runs, or has ended. A kubelet that could not stop a pod starts no
# changed one either, until it is restarted.
await_start() {
	ticks=0 seen=0 ended=0
	while [ $seen -lt 3 ]; do
		ticks=$((ticks + 1))
		log=$(list_logs | tail -n 1)
		if [ -n "$(list_etcd)" ]; then
			seen=$((seen + 1)) ended=0
		elif [ -s "$log" ] && [ "$log" -nt "$0" ]; then
			seen=0 ended=$((ended + 1))
			[ $ended -lt 5 ] || fail "etcd has ended at once" || return
		elif [ $ticks = 50 ]; then
			systemctl restart kubelet.service
		elif [ $ticks -ge 400 ]; then
			fail "kubelet has not started etcd, even after its own restart. Its log says why, such as a missing image: journalctl -u kubelet" || return
		fi
		sleep 0.2
	done
}

# A staged manifest would restart an etcd that runs.
start() {
	if [ -e .etcd.yaml.next ] && [ -z "$(list_etcd)" ]; then
		rename .etcd.yaml.next etcd.yaml || return
		rm -f .etcd.yaml.parked .etcd.yaml.origin
	fi
	[ -e etcd.yaml ] || rename .etcd.yaml.parked etcd.yaml || return
	rm -f "$mask"
	systemctl start kubelet.service || fail "kubelet cannot be started: systemctl status kubelet" || return
	await_start
}

[ -z "$stops" ] || stop
if [ -n "$starts" ]; then # also after a stop that has failed
	touch "$0"
	start
fi
if [ -n "$starts" ] || [ -e etcd.yaml ]; then
	[ -e kube-apiserver.yaml ] || rename .kube-apiserver.yaml.parked kube-apiserver.yaml
fi
[ -z "$why" ] && exec rm -f "$0"
echo "$why" >"$0.why"
exit 1
