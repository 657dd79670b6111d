# Written by etcdplay schedule. It plans the playbook with the settings of etcdplay-backup-prod.service.
# With the argument run, it runs the playbook, and records the result as the service does.
unit=etcdplay-backup-prod-trial-$$ result=success
has_policy=$(systemctl show --value -p DefaultOOMPolicy)
systemd-run --quiet --collect --unit="$unit" -p SyslogIdentifier="$unit" ${has_policy:+-p OOMPolicy=continue} \
  -p Type=oneshot \
  -p User=etcdplay \
  -p 'Environment=HOME=/var/lib/etcdplay-backup-prod XDG_STATE_HOME=/var/lib/etcdplay-backup-prod ETCDPLAY_SCHEDULE=trial' \
  -p StateDirectory=etcdplay-backup-prod \
  -p RemoveIPC=yes \
  -p StateDirectoryMode=0700 \
  -p TimeoutStartSec=8h \
  -p TimeoutStopSec=15min \
  -p KillMode=mixed \
  -p UMask=0077 \
  -p ProtectSystem=strict \
  -p ProtectHome=yes \
  -p PrivateTmp=yes \
  -p PrivateDevices=yes \
  -p ProtectKernelTunables=yes \
  -p ProtectKernelModules=yes \
  -p ProtectControlGroups=yes \
  -p CapabilityBoundingSet= \
  -p NoNewPrivileges=yes \
  -p 'RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6' \
  -p RestrictNamespaces=yes \
  -p RestrictRealtime=yes \
  -p LockPersonality=yes \
  -p MemoryDenyWriteExecute=yes \
  -p SystemCallArchitectures=native \
  -p SystemCallFilter=@system-service \
  -p 'SystemCallFilter=~@privileged @resources' \
  -p SystemCallFilter=setpriority \
  -p SystemCallErrorNumber=EPERM \
  /opt/etcdplay-backup-prod/etcdplay "${1:-plan}" ${1:+--yes} backup --inventory=/etc/etcdplay-backup-prod/inventory.hcl --cluster=prod || result=exit-code
[ -z "$1" ] || runuser -u etcdplay -- sh -c "echo $result >/var/lib/etcdplay-backup-prod/last-result"
if [ "$result" != success ]; then
  journalctl --sync
  error=$(journalctl --quiet --output=cat --identifier="$unit" | sed -n '/^Error/,$p' |
    sed -E '/^ +on .* line |^ *[0-9]* [|]/d; /^ +(The ([0-9]+ )?changes? |Nothing (else )?was changed|Fix the cause)/,$d' | head -n 12)
  set -f
  echo $error "(journalctl -u $unit)" >&2
  exit 1
fi
[ -z "$1" ] || systemctl reset-failed etcdplay-backup-prod.service 2>/dev/null
exit 0
