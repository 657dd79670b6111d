// Package schedule computes what a host needs to run a playbook regularly: a timer and a service
// of systemd, an inventory for that host, and the files that it names. It must not know how they
// get there: the playbook schedule writes them. Begin reading at Job and at Prepare.
package schedule

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Prefix begins the names of all units and directories.
const Prefix = "etcdplay-"

// User is the system user of the scheduled runs of a host, unless Job.User names another. It stays when they are removed,
// since backups may belong to it.
const User = "etcdplay"

// Job is a playbook that runs regularly on a host.
type Job struct {
	Playbook  string   // its name
	Cluster   string   // its name
	Source    string   // the playbook as an argument of etcdplay run, on the host
	Arguments []string // further ones

	At       string   // as OnCalendar= takes it; "" means every night
	Backups  []string // directories on the host that have backups of the cluster, and no others
	Textfile string   // the folder that Prometheus' node exporter reads; "" for no metrics
	User     string   // that the service runs as; "" means User

	copies [][2]string // files of the host, each with where the service gets a copy
}

// UseHostFiles has the host's own client certificate copied for the user of the service before each run, so
// that a renewed one counts. It returns the paths of the copies, which are on that host too.
func (j *Job) UseHostFiles(files engine.TLSFiles) *engine.TLSFiles {
	for _, f := range []struct {
		name string
		path *string
	}{{"etcd-ca.pem", &files.CAFile}, {"etcd-client.pem", &files.CertFile}, {"etcd-client-key.pem", &files.KeyFile}} {
		if *f.path != "" {
			to := path.Join(path.Dir(j.Program()), f.name) // only root can write to that folder
			j.copies = append(j.copies, [2]string{*f.path, to})
			*f.path = to
		}
	}
	return &files
}

// copyCommands returns what root runs before each run.
func (j Job) copyCommands() (all [][]string) {
	for _, c := range j.copies {
		all = append(all, []string{"/usr/bin/install", "-m", "0400", "-o", j.user(), c[0], c[1]})
	}
	return all
}

func (j Job) user() string { return cmp.Or(j.User, User) }

// Name is the name of the units, without suffix, and of the directories.
func (j Job) Name() string { return Prefix + j.Playbook + "-" + j.Cluster }

// Settings is the folder with the inventory and the files that it names.
func (j Job) Settings() string { return "/etc/" + j.Name() }

// State is the folder with the records of runs.
func (j Job) State() string { return "/var/lib/" + j.Name() }

// LastResult is a file in the folder of Job.State, which is written at the end of each run. It has the
// result of the service: success, or why it has failed. systemd forgets that at a reboot.
const LastResult = "last-result"

// Program is the program on the host. It has a folder of its own, so that a job does not change
// when etcdplay is updated for another one.
func (j Job) Program() string { return "/opt/" + j.Name() + "/etcdplay" }

// Origin is the file that says where the job comes from. Everybody on the host can read it.
func (j Job) Origin() string { return "/opt/" + j.Name() + "/origin.json" }

// OriginVariable is the environment variable of the service that names Job.Origin. In a trial, it is InTrial.
const OriginVariable, InTrial = "ETCDPLAY_SCHEDULE", "trial"

// Shell returns what root types on the host in the place of the word etcdplay, to work with the job's runs.
func (j Job) Shell() string {
	return advice.Shell("runuser", "-u", j.user(), "--", "env", "XDG_STATE_HOME="+j.State(), OriginVariable+"="+j.Origin(), j.Program())
}

// Metrics is the file for the node exporter; "" for none.
func (j Job) Metrics() string {
	if j.Textfile == "" {
		return ""
	}
	return path.Join(j.Textfile, j.Name()+".prom")
}

func (j Job) inventory() []string {
	return []string{"--inventory=" + j.Settings() + "/inventory.hcl", "--cluster=" + j.Cluster}
}

// description is in both units. ParseDescription reads it.
func (j Job) description() string {
	return fmt.Sprintf("etcdplay run %s on cluster %s", j.Playbook, j.Cluster)
}

var descriptionForm = lazyregexp.New(`^etcdplay run (\S+) on cluster (\S+)$`)

// ParseDescription returns the playbook and the cluster of a unit; ok is false if it is not one of
// a job.
func ParseDescription(text string) (playbook, cluster string, ok bool) {
	m := descriptionForm.FindStringSubmatch(text)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}

// nightly is the default of Job.At. No change to summer time leaves it out. With the spread and a day of 25
// hours, a backup must not get older than the default of max_age in an inventory.
const nightly = "*-*-* 04:00:00"

// Timer returns the content of the timer's file.
func (j Job) Timer() string {
	at, spread := j.At, ""
	if at == "" {
		at, spread = nightly, "RandomizedDelaySec=30min\n"
	}
	return fmt.Sprintf(`# Written by etcdplay schedule, which also changes and removes it.
[Unit]
Description=%s

[Timer]
OnCalendar=%s
%sPersistent=true

[Install]
WantedBy=timers.target
`, j.description(), at, spread)
}

// Service returns the content of the service's file. It has only settings that systemd 241 knows.
func (j Job) Service() string {
	run := append([]string{j.Program(), "run", j.Source, "--yes"}, append(j.inventory(), j.Arguments...)...)
	var b strings.Builder
	fmt.Fprintf(&b, `# Written by etcdplay schedule, which also changes and removes it.
[Unit]
Description=%s
Wants=network-online.target
After=network-online.target

[Service]
`, j.description())
	b.WriteString(j.formatPreparation())
	fmt.Fprintf(&b, "ExecStart=%s\n", commandLine(run))
	help := fmt.Sprintf(`echo "$SERVICE_RESULT" >%s; [ "$SERVICE_RESULT" = success ] || echo "<3>%s has failed; the reason is above. To run it again: systemctl start %s. To continue a run that was interrupted: %s resume"`,
		path.Join(j.State(), LastResult), j.description(), j.Name(), withinDoubleQuotes(j.Shell()))
	fmt.Fprintf(&b, "ExecStopPost=%s\n", commandLine([]string{"/bin/sh", "-c", help}))
	fmt.Fprintf(&b, "ExecStopPost=-%s schedule --report-kill\n", j.Program())
	if j.Textfile != "" {
		b.WriteString(j.formatMetrics("ExecStopPost", "backups.prom", j.Name()))
	}
	b.WriteString("\n" + formatSettings(append(j.settings(j.Origin()), survivesKill)))
	return b.String()
}

// formatPreparation returns the lines with what root does before a service starts.
func (j Job) formatPreparation() string {
	var b strings.Builder
	for _, dir := range j.Backups {
		// Backups that root has made by hand would be out of reach. If the directory is gone, the run
		// reports that, and stores the backup in the other places.
		fmt.Fprintf(&b, "ExecStartPre=-+%s\n", commandLine([]string{"/bin/chown", "-R", "-h", j.user() + ":", dir}))
	}
	for _, command := range j.copyCommands() { // if the files are gone for a while, the last copies still work
		fmt.Fprintf(&b, "ExecStartPre=-+%s\n", commandLine(command))
	}
	return b.String()
}

// formatMetrics returns the lines with which a unit writes the metrics to a file in the state folder, and publishes them.
// Only root may write to the exporter's folder. It copies a link as a link, so that the user of the service cannot have
// it read another file.
func (j Job) formatMetrics(setting, file, unit string) string {
	own, temporary := path.Join(j.State(), file), path.Join(j.Textfile, "."+unit)
	write := append([]string{j.Program(), "backups", "--textfile=" + own}, j.inventory()...)
	publish := "umask 022 && " + advice.Shell("cp", "-P", own, temporary) + " && " + advice.Shell("mv", "-f", temporary, j.Metrics())
	return fmt.Sprintf("%[1]s=-%[2]s\n%[1]s=+%[3]s\n", setting, commandLine(write), commandLine([]string{"/bin/sh", "-c", publish}))
}

func formatSettings(settings []string) string {
	return strings.ReplaceAll(strings.Join(settings, "\n"), "%", "%%") + "\n"
}

// settings are those of the service but for its commands. The trial has them too. origin is the value of
// OriginVariable.
func (j Job) settings(origin string) []string {
	all := []string{
		"Type=oneshot",
		"User=" + j.user(),
		fmt.Sprintf("Environment=HOME=%[1]s XDG_STATE_HOME=%[1]s %s=%s", j.State(), OriginVariable, origin),
		"StateDirectory=" + j.Name(),
	}
	for _, dir := range j.Backups {
		all = append(all, "ReadWritePaths="+strings.NewReplacer("%%", "%", "$$", "$").Replace(word("-"+dir)))
	}
	if j.user() == User { // a person may have other processes
		all = append(all, "RemoveIPC=yes")
	}
	return append(all, strings.Split(limits, "\n")...)
}

// survivesKill lets a run go on when the kernel has killed its test restore for memory. It is not one of the limits,
// because systemd before 243 lacks it: that only warns of it in a unit file, but refuses it in systemd-run.
const survivesKill = "OOMPolicy=continue"

// limits leave the priority as it is, since a snapshot that is received slowly makes the member's database grow. A test
// restore lowers its own, with setpriority.
const limits = `StateDirectoryMode=0700
TimeoutStartSec=8h
TimeoutStopSec=15min
KillMode=mixed
UMask=0077
ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectControlGroups=yes
CapabilityBoundingSet=
NoNewPrivileges=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6
RestrictNamespaces=yes
RestrictRealtime=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallFilter=~@privileged @resources
SystemCallFilter=setpriority
SystemCallErrorNumber=EPERM`

// hiddenFolders are those that the limits take away from the service, or replace by empty ones.
var hiddenFolders = []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp", "/dev"}

// publishLine matches the command of a service that moves the metrics into place. metricsForm matches the last word
// of its script, plain or as advice.Shell quotes it.
var (
	publishLine = lazyregexp.New(`(?m)^ExecStopPost=\+(.* && mv -f .*)$`)
	metricsForm = lazyregexp.New(` && mv -f (?:'(?:[^']|'\\'')*'|\S+) (?:'(/(?:[^']|'\\'')*\.prom)'|(/\S+\.prom))$`)
)

// MetricsOf returns the file for the node exporter that an existing service writes; "" for none.
func MetricsOf(service string) string {
	line := publishLine.FindStringSubmatch(service)
	if line == nil {
		return ""
	}
	argv, err := unittext.Words(line[1])
	if err != nil {
		return ""
	}
	script := strings.NewReplacer("%%", "%", "$$", "$").Replace(argv[len(argv)-1])
	file := metricsForm.FindStringSubmatch(script)
	if file == nil {
		return ""
	}
	return cmp.Or(strings.ReplaceAll(file[1], `'\''`, "'"), file[2])
}

// withinDoubleQuotes escapes what a shell would interpret between double quotes.
func withinDoubleQuotes(text string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`").Replace(text)
}

// commandLine returns the arguments in the syntax of ExecStart=.
func commandLine(argv []string) string {
	return strings.Join(lists.Map(argv, word), " ")
}

var plainWord = lazyregexp.New(`^[A-Za-z0-9@_./:,=+-]+$`)

func word(w string) string {
	if plainWord.MatchString(w) {
		return w
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, `$`, `$$`, "\n", `\n`, "\t", `\t`).Replace(w) + `"`
}
