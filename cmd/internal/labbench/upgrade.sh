#!/bin/bash
# Takes the members at the addresses to another program of etcd by hand, one after the other and
# the leader last: what somebody writes who knows etcd and ssh well. One ssh connection for each
# host, opened once; etcdctl runs here. The program is copied to all hosts while the snapshot is
# saved. It checks health and versions, and leaves the old program beside the new one.
#
#   upgrade.sh UNIT PROGRAM VERSION SNAPSHOT KEY KNOWN_HOSTS ADDRESS…
set -euo pipefail
unit=$1 program=$2 version=$3 snapshot=$4 key=$5 known=$6
shift 6
endpoints=$(printf ',http://%s:2379' "$@")
export ETCDCTL_ENDPOINTS=${endpoints#,}

tmp=$(mktemp -d)
on() { ssh -S "$tmp/$1" -o BatchMode=yes -i "$key" -o UserKnownHostsFile="$known" "root@$1" "${@:2}"; }
trap 'for a; do on "$a" -O exit 2>/dev/null || true; done; rm -rf "$tmp"' EXIT

etcdctl endpoint health >"$tmp/health" 2>&1 || { cat "$tmp/health"; exit 1; }
copies=()
for a; do
	{ on "$a" -M -N -f && on "$a" 'cat >/usr/local/bin/etcd.new && chmod 0755 /usr/local/bin/etcd.new && sync /usr/local/bin/etcd.new' <"$program"; } &
	copies+=($!)
done
ETCDCTL_ENDPOINTS=http://$1:2379 etcdctl snapshot save "$snapshot" >"$tmp/snapshot" 2>&1
etcdctl endpoint status >"$tmp/status"
leader=$(sed -n 's|^http://\(.*\):2379, .*, true, false, .*|\1|p' "$tmp/status")
others=()
for a; do [ "$a" = "$leader" ] || others+=("$a"); done
heir=$(awk -F', ' -v e="http://${others[0]}:2379" '$1 == e {print $2}' "$tmp/status")
for copy in "${copies[@]}"; do wait "$copy"; done

for a in "${others[@]}" "$leader"; do
	[ "$a" != "$leader" ] || ETCDCTL_ENDPOINTS=http://$a:2379 etcdctl move-leader "$heir"
	on "$a" "cd /usr/local/bin && ln -f etcd etcd.old && mv etcd.new etcd && systemctl restart $unit"
	for try in {1..1000}; do
		! etcdctl endpoint health >"$tmp/health" 2>&1 || continue 2
		sleep 0.02
	done
	cat "$tmp/health"
	exit 1
done
etcdctl endpoint status >"$tmp/status"
[ "$(grep -c ", $version, " "$tmp/status")" = $# ] || { cat "$tmp/status"; exit 1; }
