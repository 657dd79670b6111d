#!/bin/bash
# Saves the snapshot of one member on its own host, which is the least that a comparison has to read.
# shellcheck disable=SC1091,SC2154 # ssh.sh sets the variables
. "$(dirname "$0")/ssh.sh"
on "${hosts[1]}" "/opt/etcd/etcdctl --endpoints=http://${hosts[1]}:2379 snapshot save /var/tmp/saved.db >&2 && rm /var/tmp/saved.db"
