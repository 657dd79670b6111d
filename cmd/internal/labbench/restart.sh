#!/bin/bash
# Restarts the members at the addresses by hand, one after the other and the leader last: what
# somebody writes who knows etcd and ssh well. One ssh connection for each host, opened once;
# etcdctl runs here. It stops if a member is not healthy, or does not become healthy again.
#
#   restart.sh UNIT KEY KNOWN_HOSTS ADDRESS…
set -euo pipefail
unit=$1 key=$2 known=$3
shift 3
endpoints=$(printf ',http://%s:2379' "$@")
export ETCDCTL_ENDPOINTS=${endpoints#,}

tmp=$(mktemp -d)
on() { ssh -S "$tmp/$1" -o BatchMode=yes -i "$key" -o UserKnownHostsFile="$known" "root@$1" "${@:2}"; }
trap 'for a; do on "$a" -O exit 2>/dev/null || true; done; rm -rf "$tmp"' EXIT
for a; do on "$a" -M -N -f & done

etcdctl endpoint health >"$tmp/health" 2>&1 || { cat "$tmp/health"; exit 1; }
etcdctl endpoint status >"$tmp/status"
leader=$(sed -n 's|^http://\(.*\):2379, .*, true, false, .*|\1|p' "$tmp/status")
others=()
for a; do [ "$a" = "$leader" ] || others+=("$a"); done
heir=$(awk -F', ' -v e="http://${others[0]}:2379" '$1 == e {print $2}' "$tmp/status")
wait

for a in "${others[@]}" "$leader"; do
	[ "$a" != "$leader" ] || ETCDCTL_ENDPOINTS=http://$a:2379 etcdctl move-leader "$heir"
	on "$a" systemctl restart "$unit"
	for try in {1..1000}; do
		! etcdctl endpoint health >"$tmp/health" 2>&1 || continue 2
		sleep 0.02
	done
	cat "$tmp/health"
	exit 1
done
