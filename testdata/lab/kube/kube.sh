#!/bin/bash
# A Kubernetes control plane on three hosts of the lab, as build.sh has made it.
#
#   kube.sh up LAB KUBE             boots a copy of the one in the folder KUBE, and waits
#   kube.sh wait LAB [HOST…]        until these API servers are ready, and their kubelets
#                                   have reached them since they booted
#   kube.sh kubectl LAB HOST ARG…   runs kubectl against the API server of a host
#   kube.sh run LAB COMMAND…        runs a command in the hub, with a home whose key the
#                                   hosts accept: etcdplay check ssh://core@10.240.0.1
#   kube.sh join LAB HOST           kubeadm join --control-plane, after a kubeadm reset
#
# All commands of lab.sh work too, such as on, kill, boot and down.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
[ $# -ge 2 ] || { sed -n '2,/^set/p' "$0" | sed '$d; s/^# \{0,1\}//'; exit 2; }
verb=$1 lab=$2
shift 2

lab() { "$here/../lab.sh" "$1" "$lab" "${@:2}"; }

kubectl() { # HOST ARG…
	lab exec "$lab/kubectl" --kubeconfig="$lab/admin.conf" --cache-dir="$lab/home/.kube" --server="https://10.240.0.$1:6443" "${@:2}"
}

# A mirror pod shows the container that runs now only when kubelet has had its pods from the API server.
ready() { # HOST
	local id
	id=$(kubectl "$1" --request-timeout=5s get --raw "/api/v1/namespaces/kube-system/pods/etcd-demo-etcd-$1" | grep -o 'containerd://[0-9a-f]*') &&
		lab on "$1" 'ls /run/containerd/io.containerd.runtime.v2.task/k8s.io' | grep -F "${id//containerd:\/\//}" &&
		kubectl "$1" --request-timeout=5s get --raw /readyz
}

await() { # HOST…
	local host limit=$((SECONDS + 300))
	for host; do
		until said=$(ready "$host" 2>&1); do
			[ $SECONDS -lt $limit ] || { echo "Kubernetes on host $host is not ready after 5 minutes: $said" >&2; return 1; }
			sleep 2
		done
	done
}

case $verb in
up)
	[ -e "$1/.complete" ] || { echo "$1 has no control plane: build.sh makes it" >&2; exit 1; }
	lab load "$1/disks"
	ln -s "$(realpath "$1")/node/usr/bin/kubectl" "$lab/kubectl"
	install -d -m 0700 "$lab/home/.ssh"
	cp -p "$lab/id" "$lab/home/.ssh/id_ed25519"
	cp "$lab/known_hosts" "$lab/home/.ssh/"
	await 1 2 3
	;;
wait) await ${@:-1 2 3} ;;
kubectl) kubectl "$@" ;;
run) exec "$here/../lab.sh" exec "$lab" env -u SSH_AUTH_SOCK HOME="$lab/home" XDG_STATE_HOME="$lab/home/state" "$@" ;;
join)
	lab on 1 'lab-kubeadm invite'
	lab on "$1" 'lab-kubeadm join'
	;;
*) exec "$here/../lab.sh" "$verb" "$lab" "$@" ;;
esac
