#!/bin/bash
# Times check and a backup on three hosts with and without SSH forwarding, and prints medians and ratios. Needs root and nft.
#
#   bench-forwarding.sh ETCDPLAY ROOTFS ETCD [ROUNDS [MEGABYTES]]
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
etcdplay=$(realpath "$1") rootfs=$(realpath "$2") etcd=$(realpath "$3") rounds=${4:-5} megabytes=${5:-100}
work=$(mktemp -d)
export XDG_STATE_HOME=$work HOME=$work ETCDPLAY_INVENTORY=$work/fw$$/inventory.hcl NO_COLOR=1

lab() { "$here/lab.sh" "$1" "$work/fw$$" "${@:2}"; }
ctl() { lab exec "$etcd/etcdctl" --endpoints http://10.240.0.1:2379 --command-timeout 60s "$@" >/dev/null; }
trap 'lab down; rm -rf "$work"' EXIT

# choose ROUTE leaves forwarding, the direct connection, or only the relay.
choose() {
	local host disabled=yes rule=
	[ "$1" != forwarding ] || disabled=no
	[ "$1" != relay ] || rule='ip daddr 10.240.0.0/24 tcp dport != 22 drop;'
	for host in 1 2 3; do
		lab on "$host" "echo DisableForwarding $disabled >/etc/ssh/sshd_config.d/00.conf; systemctl reset-failed ssh; systemctl restart ssh"
	done
	lab exec nft "add table ip bench; delete table ip bench; table ip bench { chain out { type filter hook output priority 0; $rule }; }"
}

# measure FILE WORDS ARGUMENT… appends the milliseconds of a command that has to print these words.
measure() {
	local began code=0
	began=$(date +%s%N)
	lab exec "$etcdplay" "${@:3}" >"$work/out" 2>&1 </dev/null || code=$?
	echo $((($(date +%s%N) - began) / 1000000)) >>"$work/$1"
	[ "$3" != check ] || code=0 # it has warnings about the lab
	if [ "$code" != 0 ] || ! grep -q "$2" "$work/out"; then
		cat "$work/out" >&2
		exit 1
	fi
}

median() { sort -n "$work/$1" | sed -n "$(((rounds + 1) / 2))p"; }

lab up "$rootfs" "$etcd" 3
lab cluster 3
echo "backup \"here\" { directory = \"$work/backups\" }" >>"$ETCDPLAY_INVENTORY"
for key in $(seq "$megabytes"); do head -c 750000 /dev/urandom | base64 -w0 | ctl put "/large/$key"; done

routes=(forwarding direct relay)
for _ in $(seq "$rounds"); do
	for route in "${routes[@]}"; do
		choose "$route"
		measure "backup-$route" backup run backup --yes
		measure "check-$route" '3 of 3 members serve' check
		rm -rf "$work/backups"
	done
done

printf '| route | check | ratio | backup | ratio |\n|---|--:|--:|--:|--:|\n'
for route in "${routes[@]}"; do
	printf '| %s |' "$route"
	for job in check backup; do
		awk -v ms="$(median "$job-$route")" -v base="$(median "$job-forwarding")" 'BEGIN { printf " %.2f s | %.2f |", ms / 1000, ms / base }'
	done
	echo
done
