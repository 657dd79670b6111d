#!/bin/bash
# recover.sh: follows etcd's guide. It keeps a copy of the first member's data, forces a new cluster there, and adds the others.
# shellcheck disable=SC1091,SC2154 # ssh.sh sets the variables
. "$(dirname "$0")/ssh.sh"
survivor=${hosts[0]}
ask="/opt/etcd/etcdctl --endpoints=http://$survivor:2379 --command-timeout=20s"
dropins=systemd/system/etcd-member.service.d

on "$survivor" "set -e
	systemctl stop etcd-member
	cp -a /var/lib/etcd /var/lib/etcd.before-script
	mkdir -p /run/$dropins
	printf '[Service]\\nEnvironment=ETCD_FORCE_NEW_CLUSTER=true\\n' >/run/$dropins/98-force.conf
	systemctl daemon-reload
	systemctl start etcd-member
	rm /run/$dropins/98-force.conf
	systemctl daemon-reload"

for address in "${hosts[@]:1}"; do
	added=$(on "$survivor" "until $ask member add demo-etcd-${address##*.} --learner --peer-urls=http://$address:2380 2>/dev/null; do sleep 0.1; done")
	id=$(awk '/^Member/ {print $2}' <<<"$added")
	eval "$(grep '^ETCD_' <<<"$added")"
	on "$address" "set -e
		sed -i -E 's|(--initial-cluster=)[^ ]*|\\1$ETCD_INITIAL_CLUSTER|; s|(--initial-cluster-state=)[^ ]*|\\1existing|' /etc/$dropins/*.conf
		systemctl daemon-reload
		systemctl start --no-block etcd-member
		until /opt/etcd/etcdctl --endpoints=http://$address:2379 --dial-timeout=1s get x --consistency=s >/dev/null 2>&1; do sleep 0.1; done
		until $ask member promote $id >/dev/null 2>&1; do sleep 0.1; done"
done
on "$survivor" "$healthy"
