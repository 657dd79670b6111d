#!/bin/bash
# Looks after a cluster by hand: members, status with versions and sizes, health, alarms, whether
# all have the same data, and on each host the free space and the certificates that end within 30
# days. What somebody writes who knows etcd well: all of it is asked at the same time.
#
#   check.sh KEY KNOWN_HOSTS ADDRESS…
set -euo pipefail
key=$1 known=$2
shift 2
endpoints=$(printf ',http://%s:2379' "$@")
export ETCDCTL_ENDPOINTS=${endpoints#,}

tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
jobs=()
look() { # NAME COMMAND…
	"${@:2}" >"$tmp/$1" 2>&1 &
	jobs+=($!)
}
look 1-members etcdctl member list
look 2-status etcdctl endpoint status
look 3-health etcdctl endpoint health
look 4-alarms etcdctl alarm list
look 5-data etcdctl endpoint hashkv
for a; do
	look "6-$a" ssh -o BatchMode=yes -i "$key" -o UserKnownHostsFile="$known" "root@$a" '
		df -h /var/lib/etcd
		for cert in /etc/etcd/*.crt /etc/ssl/etcd/*.pem; do
			[ ! -e "$cert" ] || openssl x509 -in "$cert" -noout -checkend 2592000 >/dev/null || echo "$cert ends soon"
		done'
done
failed=0
for job in "${jobs[@]}"; do wait "$job" || failed=1; done
cat "$tmp"/*
[ ! -s "$tmp/4-alarms" ] || failed=1
[ "$(cut -d, -f2- "$tmp/5-data" | sort -u | wc -l)" = 1 ] || failed=1
exit $failed
