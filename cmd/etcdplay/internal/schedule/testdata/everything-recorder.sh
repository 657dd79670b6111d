# Written by etcdplay schedule. It starts, checks, stops or ends the recorder.
recorder=etcdplay-record-nightly-prod refresher=etcdplay-refresh-nightly-prod
proof=/run/$recorder/stored

has_stored() {
  systemctl is-active --quiet "$recorder.service" &&
    [ "$(head -c 32 "$proof" 2>/dev/null)" = "$(systemctl show --value -p InvocationID "$recorder.service")" ]
}

case $1 in
start)
  since=$(date +%s)
  systemctl daemon-reload && systemctl enable --quiet "$recorder.service" "$refresher.timer" && systemctl restart "$recorder.service" || exit
  until has_stored; do
    if [ $(($(date +%s) - since)) -ge 45 ]; then
      systemctl restart "$refresher.timer"
      journalctl --sync
      set -f
      echo "the recorder has not stored a segment in each backup destination, and keeps trying. journalctl -u $recorder ends with:" \
        $(journalctl --quiet --output=cat --since="@$since" --unit="$recorder.service" --identifier=etcdplay | tail -n 8) >&2
      exit 1
    fi
    sleep 0.2
  done
  systemctl restart "$refresher.timer"
  ;;
check)
  systemctl is-enabled --quiet "$recorder.service" && systemctl is-enabled --quiet "$refresher.timer" &&
    systemctl is-active --quiet "$refresher.timer" && has_stored &&
    [ -z "$(find /etc/etcdplay-nightly-prod /opt/etcdplay-nightly-prod/etcdplay /opt/etcdplay-nightly-prod/origin.json "/etc/systemd/system/$recorder.service" -newer "$proof")" ]
  ;;
stop)
  for unit in "$refresher.timer" "$refresher.service" "$recorder.service"; do
    [ ! -e "/etc/systemd/system/$unit" ] || systemctl disable --quiet --now "$unit" || exit
    systemctl reset-failed "$unit" 2>/dev/null
  done
  exit 0
  ;;
end)
  systemd-run --quiet --collect --unit="$recorder-end-$$" -p SyslogIdentifier="$recorder" \
    -p Type=oneshot \
    -p User=alice \
    -p 'Environment=HOME=/var/lib/etcdplay-nightly-prod XDG_STATE_HOME=/var/lib/etcdplay-nightly-prod ETCDPLAY_SCHEDULE=/opt/etcdplay-nightly-prod/origin.json' \
    -p StateDirectory=etcdplay-nightly-prod \
    -p 'ReadWritePaths="-/srv/etcd backups"' \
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
    /opt/etcdplay-nightly-prod/etcdplay record /etc/etcdplay-nightly-prod/site/nightly.hcl --end --inventory=/etc/etcdplay-nightly-prod/inventory.hcl --cluster=prod '--var=note=it'\''s "50%" of $$HOME' || exit 3
  systemctl start "$refresher.service" 2>/dev/null # so that the metrics show the end
  systemctl reset-failed "$refresher.service" 2>/dev/null
  exit 0
  ;;
esac
