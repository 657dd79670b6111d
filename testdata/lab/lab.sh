#!/bin/bash
# The lab: real hosts on this machine. Each is a container with a root file
# system, a systemd, an sshd and a network namespace of its own; a bridge in one
# more namespace, the hub, joins them with the addresses 10.240.0.N. Nothing of
# it is reachable from outside the hub.
#
#   lab.sh up LAB ROOTFS ETCD N   boots N hosts; their files live in the folder LAB
#   lab.sh cluster LAB N [LISTEN] makes an etcd cluster of the first N hosts, as
#                                 Container Linux had them, and LAB/inventory.hcl
#   lab.sh save LAB DISKS         ends everything, and keeps the hosts' disks in the folder DISKS
#   lab.sh load LAB DISKS         boots a copy of these
#   lab.sh boot LAB HOST          boots a host that was killed
#   lab.sh kill LAB HOST          takes a host's power away
#   lab.sh destroy LAB HOST       the same, and its disk is gone
#   lab.sh disk LAB HOST          boots a host without data again, with /var/lib/etcd on a loop device
#   lab.sh exec LAB COMMAND…      runs a command inside the hub
#   lab.sh on LAB HOST COMMAND    runs a shell command on a host as root, not by ssh
#   lab.sh down LAB               ends everything and removes LAB
#
# ETCD is a folder with the binaries etcd and etcdctl, seen on the hosts as
# /opt/etcd. LAB/id is a key that root, core, ops and csh accept; LAB/known_hosts
# has the hosts' keys.
#
# A host with a loop device runs in the blkio cgroup etcdplay-NAME-HOST, where NAME
# is the last element of LAB. Taking the power away thaws that device and lifts its
# limits. down also removes a cpu cgroup of the same name.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)

name() { basename "$1"; }
hub() { echo "etcdplay-$(name "$1")"; }
netns() { echo "etcdplay-$(name "$1")-$2"; }

make_network() { # LAB HOST
	local hub ns
	hub=$(hub "$1") ns=$(netns "$1" "$2")
	ip netns add "$ns"
	ip link add "h$2" netns "$hub" type veth peer name host0 netns "$ns"
	ip -n "$hub" link set "h$2" master br0 up
	ip -n "$ns" addr add "10.240.0.$2/24" dev host0
	ip -n "$ns" link set lo up
	ip -n "$ns" link set host0 up
}

# Each host's systemd and what it runs take six inotify instances or so, and the
# kernel gives all of root's processes together 128 by default; a systemd that
# gets none hangs without a word.
make_room() {
	local limit=/proc/sys/fs/inotify/max_user_instances
	[ "$(cat $limit)" -ge 1024 ] || echo 1024 >$limit || echo "cannot raise $limit: some hosts may not boot" >&2
}

boot() { # LAB HOST
	local lab=$1 host=$2 dir=$1/$2 ns
	ns=$(netns "$lab" "$host")
	mkdir -p "$dir/upper" "$dir/work" "$dir/root"
	# redirect_dir: without it a folder of the shared file system cannot be renamed.
	mountpoint -q "$dir/root" || mount -t overlay overlay \
		-o "redirect_dir=on,lowerdir=$(cat "$lab/rootfs"),upperdir=$dir/upper,workdir=$dir/work" "$dir/root"
	if [ ! -e "$dir/root/etc/ssh/ssh_host_ed25519_key" ]; then
		echo "demo-etcd-$host" >"$dir/root/etc/hostname"
		echo "127.0.0.1 localhost demo-etcd-$host" >"$dir/root/etc/hosts"
		systemd-id128 new >"$dir/root/etc/machine-id"
		ssh-keygen -q -t ed25519 -N '' -f "$dir/root/etc/ssh/ssh_host_ed25519_key"
		ssh-keygen -q -t ecdsa -N '' -f "$dir/root/etc/ssh/ssh_host_ecdsa_key"
		local user home
		for user in root core ops csh; do
			home=$dir/root/home/$user
			[ "$user" = root ] && home=$dir/root/root
			install -d -m 0700 "$home/.ssh"
			install -m 0600 "$lab/id.pub" "$home/.ssh/authorized_keys"
			chroot "$dir/root" chown -R "$user:" "${home#"$dir/root"}/.ssh"
		done
		awk -v a="10.240.0.$host" '{print a, $1, $2}' "$dir/root/etc/ssh/ssh_host_ed25519_key.pub" >>"$lab/known_hosts"
	fi
	# For containers on the host: runc needs two more system calls, and containerd a
	# folder that is not an overlay. The host sees only cgroup v2. kubelet wants a default
	# route, though the hub forwards nothing.
	local more=()
	if [ -e "$dir/root/usr/bin/containerd" ]; then
		mkdir -p "$dir/containerd"
		ip -n "$ns" route replace default via 10.240.0.254
		more=(--resolv-conf=off --system-call-filter='@keyring bpf' --bind="$dir/containerd:/var/lib/containerd")
	fi
	# dockerd sets up networks, within the host's own namespace.
	[ ! -e "$dir/root/usr/sbin/dockerd" ] || more+=(--capability=CAP_NET_ADMIN)
	# nspawn must not inherit this script's output: whoever waits for it would wait for the host.
	(
		join_cgroups "$ns"
		[ ! -e "$dir/disk" ] || join_blkio "$ns"
		[ ${#more[@]} = 0 ] || export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
		grep -q '^12' "$dir/root/etc/debian_version" || export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 # its systemd refuses cgroup v1
		[ ! -e "$dir/root/usr/sbin/dockerd" ] || export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
		exec setsid systemd-nspawn --quiet --keep-unit --register=no --boot --console=pipe --link-journal=no \
			--network-namespace-path="/run/netns/$ns" --bind-ro="$(cat "$lab/etcd"):/opt/etcd" \
			"${more[@]}" -D "$dir/root"
	) </dev/null >"$dir/console" 2>&1 &
	echo $! >"$dir/pid"
}

# cgroups lists where this machine has trees of them that a systemd would use.
cgroups() {
	local d
	for d in /sys/fs/cgroup /sys/fs/cgroup/unified /sys/fs/cgroup/systemd; do
		[ ! -w "$d/cgroup.procs" ] || echo "$d"
	done
}

# join_cgroups puts this process into groups of its own: nspawn makes those of the
# host below, by the same names for every host, and then one host's systemd would
# remove the group of another's unit in the moment in which it starts.
join_cgroups() { # NAME
	local d
	for d in $(cgroups); do
		mkdir -p "$d/$1"
		echo 0 >"$d/$1/cgroup.procs"
	done
}

# join_blkio lets a limit on a device apply to all processes of a host, as a slow disk would.
join_blkio() { # NAME
	local d=/sys/fs/cgroup/blkio
	[ -w "$d/cgroup.procs" ] || return 0
	mkdir -p "$d/$1"
	echo 0 >"$d/$1/cgroup.procs"
}

leave_cgroups() { # NAME
	local d n
	for d in $(cgroups) /sys/fs/cgroup/{blkio,cpu}; do
		for n in $(seq 100); do
			[ -e "$d/$1" ] || break
			find "$d/$1" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.05
		done
	done
}

await() { # LAB HOST: until its sshd answers
	if ! ip netns exec "$(hub "$1")" timeout 180 bash -c '
		until exec 3<>"/dev/tcp/$0/22" && read -r -t 2 line <&3 && [[ $line == SSH-* ]]; do sleep 0.1; done
	' "10.240.0.$2" 2>/dev/null; then
		echo "host $2 did not boot:" >&2
		tail -20 "$1/$2/console" >&2
		return 1
	fi
}

# add_disk mounts with -o loop, so the kernel frees the loop device with its last mount.
add_disk() { # LAB HOST
	local dir=$1/$2
	truncate -s 4G "$dir/disk"
	# Without a journal, a process writes its own blocks, and so the limits of its cgroup apply.
	mkfs.ext4 -q -m 0 -N 1024 -O ^has_journal -E lazy_itable_init=0 "$dir/disk"
	mount -o loop "$dir/disk" "$dir/root/var/lib/etcd"
	rmdir "$dir/root/var/lib/etcd/lost+found"
	chroot "$dir/root" install -d -m 0700 -o etcd -g etcd /var/lib/etcd
}

# release_disk ends all waits for a host's loop device: not even SIGKILL ends a process that waits for a disk.
release_disk() { # LAB HOST
	local data=$1/$2/root/var/lib/etcd limit
	[ -e "$1/$2/disk" ] && mountpoint -q "$data" || return 0
	fsfreeze --unfreeze "$data" 2>/dev/null || true # it fails if the disk is not frozen
	for limit in "/sys/fs/cgroup/blkio/$(netns "$1" "$2")"/blkio.throttle.write_{iops,bps}_device; do
		[ ! -e "$limit" ] || echo "$(mountpoint -d "$data") 0" >"$limit"
	done
}

poweroff() { # LAB HOST: the container's own PID 1 has to go, not only nspawn
	local dir=$1/$2 pid child
	[ -e "$dir/pid" ] || return 0
	release_disk "$1" "$2"
	pid=$(cat "$dir/pid")
	for child in $(cat "/proc/$pid/task/$pid/children" 2>/dev/null); do
		kill -9 "$child" 2>/dev/null || true
	done
	kill -9 "$pid" 2>/dev/null || true
	while kill -0 "$pid" 2>/dev/null; do sleep 0.02; done
	rm -f "$dir/pid"
}

unmount() { # LAB HOST
	local n
	for n in $(seq 100); do
		mountpoint -q "$1/$2/root" || return 0
		umount -R "$1/$2/root" 2>/dev/null || sleep 0.05
	done
	umount -R -l "$1/$2/root"
}

hosts() { # LAB
	local d
	for d in "$1"/[0-9]*; do
		[ -d "$d" ] && basename "$d"
	done
	return 0
}

start() { # LAB HOST…
	local lab=$1 host hub
	hub=$(hub "$lab")
	shift
	make_room
	ip netns add "$hub"
	ip -n "$hub" link set lo up
	ip -n "$hub" link add br0 type bridge
	ip -n "$hub" addr add 10.240.0.254/24 dev br0
	ip -n "$hub" link set br0 up
	for host; do
		make_network "$lab" "$host"
		boot "$lab" "$host"
	done
	for host; do await "$lab" "$host"; done
}

stop() { # LAB
	local host
	for host in $(hosts "$1"); do poweroff "$1" "$host" & done
	wait
	for host in $(hosts "$1"); do
		unmount "$1" "$host"
		ip netns del "$(netns "$1" "$host")" 2>/dev/null || true
		leave_cgroups "$(netns "$1" "$host")"
	done
	ip netns del "$(hub "$1")" 2>/dev/null || true
}

copy_disk() { # FROM TO
	mkdir "$2"
	cp -a --sparse=always "$1/upper" "$2/"
	[ -d "$1/containerd" ] || return 0
	# The images are large and never change, so they are linked. Only containerd's databases do.
	cp -al "$1/containerd" "$2/" 2>/dev/null || cp -a "$1/containerd" "$2/"
	(cd "$1" && find containerd -maxdepth 2 -name '*.db' -exec cp -p --parents --remove-destination -t "$2" {} +)
}

on() { # LAB HOST COMMAND
	local pid
	pid=$(cat "$1/$2/pid") && pid=$(cat "/proc/$pid/task/$pid/children") && [ "$pid" ] || { echo "host $2 does not run" >&2; return 255; }
	nsenter -t "${pid%% *}" -a env -i HOME=/root USER=root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -c "cd; $3"
}

configure() { # LAB HOST INITIAL LISTEN: the drop-in of a first member, and its start
	local conf=/etc/systemd/system/etcd-member.service.d/20-clct-etcd-member.conf
	on "$1" "$2" "mkdir -p ${conf%/*} && cat >$conf && systemctl daemon-reload && systemctl start --no-block etcd-member" <<-CONF
		[Service]
		ExecStart=
		ExecStart=/usr/lib/coreos/etcd-wrapper \$ETCD_OPTS \\
		  --name="demo-etcd-$2" \\
		  --listen-peer-urls="http://0.0.0.0:2380" \\
		  --listen-client-urls="${4//%h/10.240.0.$2}" \\
		  --initial-advertise-peer-urls="http://10.240.0.$2:2380" \\
		  --initial-cluster="$3" \\
		  --initial-cluster-state="new" \\
		  --initial-cluster-token="lab-token" \\
		  --advertise-client-urls="http://10.240.0.$2:2379"
	CONF
}

inventory() { # LAB N
	local host members=
	for host in $(seq "$2"); do members="$members\"demo-etcd-$host\", "; done
	cat <<-HCL
		inventory {
		  language = 1
		}

		connection "ssh" {
		  user           = "core"
		  become         = "sudo"
		  identity_files = ["id"]
		  known_hosts    = "known_hosts"
		}

		cluster "lab" {
		  token   = "lab-token"
		  members = [${members%, }]
		}
	HCL
	for host in $(hosts "$1"); do
		printf '\nhost "demo-etcd-%s" {\n  address = "10.240.0.%s"\n}\n' "$host" "$host"
	done
}

case ${1:-} in
up)
	mkdir -p "$2"
	echo "$3" >"$2/rootfs"
	echo "$4" >"$2/etcd"
	: >"$2/known_hosts"
	ssh-keygen -q -t ed25519 -N '' -C lab -f "$2/id"
	start "$2" $(seq "$5")
	;;
save)
	stop "$2"
	mv -T "$2" "$3"
	;;
load)
	mkdir -p "$2"
	find "$3" -maxdepth 1 -type f -exec cp -p -t "$2" {} +
	for host in $(hosts "$3"); do copy_disk "$3/$host" "$2/$host"; done
	start "$2" $(hosts "$3")
	;;
cluster)
	initial=
	for host in $(seq "$3"); do initial="$initial,demo-etcd-$host=http://10.240.0.$host:2380"; done
	for host in $(seq "$3"); do
		configure "$2" "$host" "${initial#,}" "${4:-http://%h:2379,http://0.0.0.0:4001}"
	done
	inventory "$2" "$3" >"$2/inventory.hcl"
	;;
boot)
	boot "$2" "$3"
	await "$2" "$3"
	;;
disk)
	poweroff "$2" "$3"
	add_disk "$2" "$3"
	boot "$2" "$3"
	await "$2" "$3"
	;;
on) on "$2" "$3" "$4" ;;
kill) poweroff "$2" "$3" ;;
destroy)
	poweroff "$2" "$3"
	unmount "$2" "$3"
	rm -rf "$2/$3/upper" "$2/$3/work" "$2/$3/containerd"
	;;
help)
	cat <<-HELP
		Hosts: $(for host in $(hosts "$2"); do printf '10.240.0.%s ' "$host"; done)
		  $0 exec $2 ssh -i $2/id -o UserKnownHostsFile=$2/known_hosts core@10.240.0.1
		  $0 exec $2 bin/etcdplay plan scale -i $2/inventory.hcl --var new=demo-etcd-4
		make lab-down ends it.
	HELP
	;;
exec)
	ns=$(hub "$2")
	shift 2
	exec ip netns exec "$ns" "$@"
	;;
down)
	stop "$2"
	rm -rf "$2"
	;;
*)
	sed -n '2,/^set/p' "$0" | sed '$d; s/^# \{0,1\}//'
	exit 2
	;;
esac
