#!/bin/bash
# restore.sh SNAPSHOT: restores it as etcd's documentation says, on all hosts at once. A compressed one is unpacked first.
. "$(dirname "$0")/ssh.sh"
id=$RANDOM
initial=demo-etcd-1=http://10.240.0.1:2380,demo-etcd-2=http://10.240.0.2:2380,demo-etcd-3=http://10.240.0.3:2380
file=$1
if [[ $file == *.zst ]]; then
	zstd -q -d "$file" -o "$tmp/snapshot.db"
	file=$tmp/snapshot.db
fi
restore() {
	on "$1" "set -e
		cat >/var/lib/etcd.db
		/opt/etcd/etcdutl snapshot restore /var/lib/etcd.db --data-dir /var/lib/etcd.new --name demo-etcd-${1##*.} \
			--initial-cluster $initial --initial-cluster-token t$id --initial-advertise-peer-urls http://$1:2380
		chown -R etcd: /var/lib/etcd.new
		rm /var/lib/etcd.db
		systemctl stop etcd-member
		mv /var/lib/etcd /var/lib/etcd.before-$id
		mv /var/lib/etcd.new /var/lib/etcd" <"$file"
}
start() { on "$1" systemctl start etcd-member; }
on_all restore
on_all start
on "${hosts[0]}" "$healthy"
