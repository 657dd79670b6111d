#!/bin/bash
# jobs.sh COMMIT is the part of write.sh that runs on the host. It leaves the samples in /srv/site.
set -euo pipefail
release=$1
# since fails for a release before the one that it names. A release that is not listed is later than all of these.
since() { [[ "ca1b789 1cdec81 88beb955 f38a79fe 16cd1461 bdfc2540 5aec565e" != *"$release"*"$1"* ]]; }
last_run() { basename "$(dirname "$(stat -c '%.9Y %n' "$XDG_STATE_HOME"/etcdplay/runs/*/journal | sort -n | tail -1 | cut -d' ' -f2)")"; }
put() { /opt/etcd/etcdctl --endpoints "$url" put "$@"; }

cd /srv/site
export XDG_STATE_HOME=$PWD/state ETCDPLAY_PROGRESS=off
box=$XDG_STATE_HOME/etcdplay/sandboxes/demo
export ETCDPLAY_INVENTORY=$box/inventory.hcl
etcdplay sandbox up --spares 0
url=$(etcdplay sandbox list | grep -o 'http://\S*' | head -1)
put /app/a in-backup

# Run journals: one that has ended, and one that is open at the end.
etcdplay sandbox wreck demo-etcd-2
if since 1cdec81; then
	etcdplay plan replace-member --var failed=demo-etcd-2 -o plan.json
	etcdplay run plan.json --yes
	etcdplay report --html report.html
else
	etcdplay run replace-member --var failed=demo-etcd-2 --yes
fi

if since 1cdec81; then
	cat backups.hcl >>"$ETCDPLAY_INVENTORY"
	etcdplay run backup --yes
	etcdplay rehearse snapshot-v3 --json | grep '"type":"rehearsal"' >rehearsal.json
	etcdplay fleet run write.hcl -i fleet.hcl --yes
fi

if since 88beb955; then
	for name in alice bob; do
		ssh-keygen -q -t ed25519 -N '' -C '' -f "/srv/$name"
		echo "$name@example.com $(cat "/srv/$name.pub")" >>approvers
	done
	printf 'approval {\n  required = 2\n  allowed_signers = "approvers"\n}\n' | cat fleet.hcl - >approved.hcl
	etcdplay fleet run write.hcl -i approved.hcl -o fleet-plan.json
	etcdplay plan write.hcl -i approved.hcl --cluster one -o approved-plan.json
	for plan in fleet-plan.json approved-plan.json; do
		for name in alice bob; do etcdplay approve "$plan" -i approved.hcl --key "/srv/$name" --yes; done
	done
	etcdplay fleet run fleet-plan.json --yes

	cat "$ETCDPLAY_INVENTORY" hooks.hcl >hooked.hcl
	etcdplay run restart-member --var member=demo-etcd-2 -i hooked.hcl --yes

	sed "s|@URL@|$url|" timer.hcl >/srv/timer.hcl
	etcdplay schedule backup --on here -i /srv/timer.hcl --yes
	mkdir timer
	cp /opt/etcdplay-backup-*/origin.json timer
fi

if since f38a79fe; then
	/opt/etcd/etcdctl --endpoints "$url" del /app/a
	etcdplay run restore-keys --var prefix=/app/ --var from=latest --yes
fi

if since 16cd1461; then
	etcdplay record &
	for value in first second; do
		sleep 15
		put /app/b "$value"
	done
	sleep 15
	kill -INT $!
	wait $!
fi

if since bdfc2540; then
	etcdplay keys ls /app/ --values --json >export.json
fi

/opt/etcd/etcdctl --endpoints "$url" snapshot save /srv/snapshot.db
etcdplay run restore-v3 --var snapshot=/srv/snapshot.db --var even_if_healthy=true --confirm 'replace the living cluster' --yes ||
	! since 1cdec81 # in the first release it stops at the test restore, which leaves a change with an unknown outcome
etcdplay run fail.hcl --yes && exit 1
last_run >open-run
if since 1cdec81; then
	etcdplay reproduce "$(cat open-run)" --export bug-report.tar.gz
fi

if since bdfc2540; then
	etcdplay sandbox wreck demo-etcd-3 --how database-meta-damaged
	etcdplay salvage "$box/hosts/demo-etcd-3/var/lib/etcd" -o salvaged.db || [ $? = 10 ] # a partial result has more fields
fi

mkdir host
find "$box/hosts/demo-etcd-1/var/lib" -maxdepth 2 -name '*.json' -exec cp {} host \;
if since 5aec565e; then
	cp -r "$box/leases/demo-etcd-1/notes" host
fi
etcdplay sandbox down
rm -rf "$box" hooked.hcl
