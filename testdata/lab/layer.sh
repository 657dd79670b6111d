#!/bin/bash
# layer.sh ROOTFS LAYER PACKAGE… installs Debian's packages into the folder LAYER,
# once. Hosts that need them boot from LAYER:ROOTFS. No service is started.
set -euo pipefail
base=$(realpath "$1") layer=$2
shift 2
made=$(cat "$0" "$base/.complete" - <<<"$*" | sha256sum)
[ "$(cat "$layer/.complete" 2>/dev/null)" = "$made" ] && exit 0
rm -rf "$layer"
mkdir -p "$layer"
layer=$(realpath "$layer")

work=$(mktemp -d "$layer.XXXXXX")
trap 'umount "$work/root" 2>/dev/null || true; rm -rf "$work"' EXIT
mkdir -p "$work/root" "$work/work" "$work/debs/partial" "$work/lists/partial"
# The packages come from the sources of ROOTFS, since this machine may have another distribution.
apt=(apt-get -qq -o APT::Sandbox::User=root -o Debug::NoLocking=1 -o Acquire::Languages=none
	-o Dir::Etc::sourcelist="$base/etc/apt/sources.list" -o Dir::Etc::sourceparts="$base/etc/apt/sources.list.d"
	-o Dir::Etc::trustedparts="$base/etc/apt/trusted.gpg.d" -o Dir::Etc::preferencesparts="$base/etc/apt/preferences.d"
	-o Dir::State::status="$base/var/lib/dpkg/status" -o Dir::State::lists="$work/lists"
	-o Dir::Cache="$work" -o Dir::Cache::archives="$work/debs")
"${apt[@]}" update
"${apt[@]}" install --yes --no-install-recommends --download-only "$@" >/dev/null
mount -t overlay overlay -o "lowerdir=$base,upperdir=$layer,workdir=$work/work" "$work/root"
cp "$work"/debs/*.deb "$work/root/tmp/"
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$work/root/usr/sbin/policy-rc.d"
DEBIAN_FRONTEND=noninteractive chroot "$work/root" sh -c 'dpkg --unpack --force-depends /tmp/*.deb && dpkg --configure -a' >"$work/log" 2>&1 || { cat "$work/log" >&2; exit 1; }
rm -f "$work"/root/tmp/*.deb "$work/root/usr/sbin/policy-rc.d"
echo "$made" >"$work/root/.complete"
