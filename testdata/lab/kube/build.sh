#!/bin/bash
# build.sh KUBE ROOTFS ETCD makes a Kubernetes control plane of three hosts of the
# lab with kubeadm, and keeps their disks in the folder KUBE. kube.sh boots copies.
# It does so once, and again when what they were made of has changed or their
# certificates are a month old.
#
# containerd and runc come from Debian, Kubernetes from conda-forge. No image is
# pulled: they are made here, that of etcd from the programs in the folder ETCD.
set -euo pipefail
version=1.34.3
here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$1"
kube=$(realpath "$1") rootfs=$(realpath "$2") etcd=$(realpath "$3")
exec 9>"$kube/lock"
flock 9
made=$({
	echo "$kube $rootfs $etcd"
	"$etcd/etcd" --version
	cd "$here" && find build.sh pause.go node ../layer.sh -type f | sort | xargs cat "$rootfs/.complete"
} | sha256sum)
[ "$(find "$kube" -maxdepth 1 -name .complete -mtime -30 -exec cat {} +)" != "$made" ] || exit 0

bin=$kube/conda-$version/bin
if [ ! -x "$bin/kubeadm" ]; then
	if ! command -v micromamba >/dev/null; then
		echo "micromamba is missing: it installs Kubernetes $version from conda-forge. Install it, and run this again." >&2
		exit 1
	fi
	rm -rf "$kube"/conda-*
	micromamba create --yes --quiet --prefix "${bin%/bin}" --override-channels --channel conda-forge kubernetes-{server,node,client}=$version
fi
"$here/../layer.sh" "$rootfs" "$kube/containerd" containerd runc

work=$(mktemp -d "$kube/kube.XXXXXX")
lab=$work/${work##*/}
lab() { "$here/../lab.sh" "$1" "$lab" "${@:2}" 9>&-; }
trap 'lab down; rm -rf "$work"' EXIT
rm -rf "$kube"/{.complete,disks,node}

cp -r "$here/node" "$kube/node"
mkdir -p "$kube"/node/{usr/bin,usr/lib/systemd/system,etc/default,etc/init.d,etc/systemd/system/multi-user.target.wants,var/lib}
cp "$bin"/{kubeadm,kubelet,kubectl} "$kube/node/usr/bin/"
ln -s ../kubelet.service "$kube/node/etc/systemd/system/multi-user.target.wants/"
chmod -R u=rwX,go=rX "$kube/node"
# A node has no other etcd. These are whiteouts, which hide the files of the layer below.
for file in usr/bin/etcd{,ctl} usr/lib/{coreos,systemd/system/etcd.service} etc/{default,init.d}/etcd etc/systemd/system/etcd{,2,-member}.service var/lib/etcd; do
	mknod "$kube/node/$file" c 0 0
done
lab up "$kube/node:$kube/containerd:$rootfs" "$etcd" 3

# image gives each host an image of one layer with these programs, and no shell.
image() { # NAME:TAG PROGRAM…
	local name=$1 dir=$work/image host loader
	shift
	rm -rf "$dir" && mkdir -p "$dir/root/usr/local/bin" && mkdir -m 1777 "$dir/root/tmp"
	install "$@" "$dir/root/usr/local/bin/"
	# Those of Kubernetes use no library, but name the loader.
	if loader=$(head -c 4096 "$1" | grep -ao '/lib[0-9]*/ld-[a-z0-9_.-]*'); then install -D "$loader" "$dir/root$loader"; fi
	tar -C "$dir/root" -cf "$dir/layer.tar" .
	printf '{"architecture":"%s","os":"linux","config":{"Env":["PATH=/usr/local/bin"],"Cmd":["%s"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
		"$(dpkg --print-architecture)" "${1##*/}" "$(sha256sum <"$dir/layer.tar" | cut -c1-64)" >"$dir/config.json"
	printf '[{"Config":"config.json","RepoTags":["lab.invalid/%s"],"Layers":["layer.tar"]}]' "$name" >"$dir/manifest.json"
	for host in 1 2 3; do
		tar -C "$dir" -c layer.tar config.json manifest.json | on $host 'systemctl start containerd && ctr -n k8s.io images import -'
	done
}

on() { # HOST COMMAND: prints its output only if it fails
	lab on "$@" >"$work/log" 2>&1 && return
	{ echo "host $1: $2:" && cat "$work/log" && lab on "$1" 'journalctl -n 40 -u kubelet -u containerd'; } >&2
	return 1
}

CGO_ENABLED=0 go build -C "$here" -o "$work/pause" pause.go
image pause:3.10.1 "$work/pause"
for program in kube-apiserver kube-controller-manager kube-scheduler; do image "$program:v$version" "$bin/$program"; done
image "etcd:$("$etcd/etcd" --version | sed -n 's/^etcd Version: //p')-0" "$etcd"/{etcd,etcdctl,etcdutl}
echo "kubeadm init, after $SECONDS s"
on 1 'lab-kubeadm init && lab-kubeadm invite'
for host in 2 3; do
	echo "kubeadm join, after $SECONDS s"
	on $host 'lab-kubeadm join'
done
lab on 1 'cat /etc/kubernetes/admin.conf' >"$lab/admin.conf"
lab save "$kube/disks"
echo "$made" >"$kube/.complete"
echo "the control plane is made, after $SECONDS s"
