#!/bin/bash
# write.sh COMMIT BINARY has the etcdplay of a release store one of everything, and packs that into COMMIT.zip beside
# this script. It works on a host of the lab, because a timer needs systemd. So it needs root, and make etcds.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../../..
cache=$root/.cache
lab=$(mktemp -d)/stored$$
on() { "$root/testdata/lab/lab.sh" on "$lab" 1 "$1"; }

"$root/testdata/tools.sh" etcd lab/rootfs
trap '"$root/testdata/lab/lab.sh" down "$lab"; rm -r "$(dirname "$lab")"' EXIT
"$root/testdata/lab/lab.sh" up "$lab" "$(realpath "$cache/lab/rootfs")" "$(realpath "$cache/etcd/3.6")" 1
on 'install /dev/stdin /usr/local/bin/etcdplay' <"$2"
tar -c -C "$here" site | on 'tar -x -C /srv'
on "cat >/srv/jobs.sh" <"$here/jobs.sh"
on "bash /srv/jobs.sh $1" </dev/null
on 'tar -c -C /srv site' | tar -x -C "$(dirname "$lab")"
cd "$(dirname "$lab")/site"
rm -f "$here/$1.zip"
zip -q -9 -r -X -D "$here/$1.zip" .
