package schedule

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// Recorder is the continuous backup beside the timer of a Job. It has the user, the program, the settings and the limits
// of that job. Its units are a service that always runs, and a timer that does each minute what the job's service does
// around each run.
type Recorder struct{ Job Job }

// Name is the name of the service, without its suffix.
func (r Recorder) Name() string { return Prefix + "record-" + r.Job.Playbook + "-" + r.Job.Cluster }

func (r Recorder) refresher() string {
	return Prefix + "refresh-" + r.Job.Playbook + "-" + r.Job.Cluster
}

// ProofFile is in the runtime directory of the service. The recorder writes its $INVOCATION_ID there when each
// destination has its first segment.
const ProofFile = "stored"

// Units returns the contents of the files of all units, by their paths.
func (r Recorder) Units() map[string]string {
	const dir = "/etc/systemd/system/"
	return map[string]string{
		dir + r.Name() + ".service":      r.service(),
		dir + r.refresher() + ".service": r.refreshService(),
		dir + r.refresher() + ".timer":   r.refreshTimer(),
	}
}

func (r Recorder) command(flags ...string) []string {
	j := r.Job
	return slices.Concat([]string{j.Program(), "record", j.Source}, flags, j.inventory(), j.Arguments)
}

// service never gives up restarting. The recorder itself outlasts failures of the cluster and of the destinations.
func (r Recorder) service() string {
	j := r.Job
	settings := replaceSettings(append(j.settings(j.Origin()), survivesKill), "Type=exec", "TimeoutStartSec=15min", "TimeoutStopSec=3min")
	return fmt.Sprintf(`# Written by etcdplay schedule, which also changes and removes it.
[Unit]
Description=etcdplay record on cluster %s
Wants=network-online.target
After=network-online.target remote-fs.target
StartLimitIntervalSec=0

[Service]
%sExecStart=%s
ExecStopPost=-%s record --report-stop
Restart=always
RestartSec=3
RuntimeDirectory=%s
RuntimeDirectoryPreserve=restart

%s
[Install]
WantedBy=multi-user.target
`, j.Cluster, j.formatPreparation(), commandLine(r.command()), j.Program(), r.Name(), formatSettings(settings))
}

// refreshService runs apart from the recorder, so the metrics are also written while that is stopped.
func (r Recorder) refreshService() string {
	j := r.Job
	var commands strings.Builder
	for _, dir := range j.Backups { // a backup that root has made by hand is a base for the recorder too
		give := []string{"/usr/bin/find", dir, "-maxdepth", "1", "!", "-user", j.user(), "-exec", "/bin/chown", "-h", j.user() + ":", "{}", "+"}
		fmt.Fprintf(&commands, "ExecStart=-+%s\n", commandLine(give))
	}
	for _, command := range j.copyCommands() { // with -C, a copy is not missing for a moment each minute
		fmt.Fprintf(&commands, "ExecStart=-+%s\n", commandLine(slices.Insert(command, 1, "-C")))
	}
	if j.Textfile != "" {
		commands.WriteString(j.formatMetrics("ExecStart", "refreshed.prom", r.refresher()))
	}
	if commands.Len() == 0 {
		commands.WriteString("ExecStart=/bin/true\n")
	}
	settings := replaceSettings(j.settings(j.Origin()), "TimeoutStartSec=2min", "TimeoutStopSec=10s")
	return fmt.Sprintf(`# Written by etcdplay schedule, which also changes and removes it.
[Unit]
Description=%s

[Service]
%sStandardOutput=null
StandardError=journal
SyslogLevel=warning
LogLevelMax=notice

%s`, r.describeRefresher(), commands.String(), formatSettings(settings))
}

func (r Recorder) describeRefresher() string {
	return "Metrics and certificates of " + r.Name()
}

func (r Recorder) refreshTimer() string {
	return fmt.Sprintf(`# Written by etcdplay schedule, which also changes and removes it.
[Unit]
Description=%s

[Timer]
OnActiveSec=1s
OnUnitActiveSec=1min
AccuracySec=1s

[Install]
WantedBy=timers.target
`, r.describeRefresher())
}

// replaceSettings returns the settings with other values for some of their names.
func replaceSettings(all []string, others ...string) []string {
	all = slices.Clone(all)
	for _, other := range others {
		name, _, _ := strings.Cut(other, "=")
		all[slices.IndexFunc(all, func(s string) bool { return strings.HasPrefix(s, name+"=") })] = other
	}
	return all
}

// ScriptPath is where the host has the script of the method Script.
func (r Recorder) ScriptPath() string { return path.Join(path.Dir(r.Job.Program()), "recorder.sh") }

// Script returns a shell script with one argument:
//
//   - start enables and restarts the units, and succeeds when each destination has a new segment.
//   - check succeeds if they are enabled, and the recorder has stored a segment since its files were written.
//   - stop disables and stops the units.
//   - end notes in the destinations that the recording has ended on purpose.
func (r Recorder) Script() string {
	j := r.Job
	var limits strings.Builder
	for _, setting := range j.settings(j.Origin()) {
		fmt.Fprintf(&limits, "    -p %s \\\n", advice.Shell(setting))
	}
	end := strings.ReplaceAll(advice.Shell(r.command("--end")...), "$", "$$")
	return fmt.Sprintf(`# Written by etcdplay schedule. It starts, checks, stops or ends the recorder.
recorder=%s refresher=%s
proof=/run/$recorder/%s

has_stored() {
  systemctl is-active --quiet "$recorder.service" &&
    [ "$(head -c 32 "$proof" 2>/dev/null)" = "$(systemctl show --value -p InvocationID "$recorder.service")" ]
}

case $1 in
start)
  since=$(date +%%s)
  systemctl daemon-reload && systemctl enable --quiet "$recorder.service" "$refresher.timer" && systemctl restart "$recorder.service" || exit
  until has_stored; do
    if [ $(($(date +%%s) - since)) -ge 45 ]; then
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
    [ -z "$(find %s "/etc/systemd/system/$recorder.service" -newer "$proof")" ]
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
%s    %s || exit 3
  systemctl start "$refresher.service" 2>/dev/null # so that the metrics show the end
  systemctl reset-failed "$refresher.service" 2>/dev/null
  exit 0
  ;;
esac
`, r.Name(), r.refresher(), ProofFile, advice.Shell(j.Settings(), j.Program(), j.Origin()), limits.String(), end)
}
