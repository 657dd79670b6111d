package schedule

import (
	"fmt"
	"strings"
)

// Fleet is a fleet run that a timer starts on the operator's own machine. Unlike a Job it has no copies,
// so it finds clusters that are added later.
type Fleet struct {
	Playbook  string
	Calendars []string // values of OnCalendar=
	Dir       string
	Env       []string
	Command   []string
	// Name is that of the units, without suffix, and Systemctl the command that manages them.
	Name, Systemctl string
}

func (f Fleet) header() string {
	return "# Written by etcdplay fleet run --cron, which also changes and removes it.\n[Unit]\nDescription=Fleet run of etcdplay: " + f.Playbook + "\n"
}

// Timer returns the content of the timer's file. A missed time is not caught up: a restart that was meant
// for the night must not begin at noon.
func (f Fleet) Timer() string {
	return f.header() + "\n[Timer]\nOnCalendar=" + strings.Join(f.Calendars, "\nOnCalendar=") + "\n\n[Install]\nWantedBy=timers.target\n"
}

// Service returns the content of the service's file. A stop lets the runs that have begun finish.
//
// If a time passes while the service runs, systemd starts it again as soon as it ends, at any hour. A timer
// that is restarted counts from now. DeferReactivation= does the same, but needs systemd 257.
func (f Fleet) Service() string {
	restart := ""
	if f.Name != "" {
		restart = fmt.Sprintf("ExecStopPost=-%s try-restart %s.timer\n", f.Systemctl, f.Name)
	}
	return f.header() + fmt.Sprintf(`Wants=network-online.target
After=network-online.target

[Service]
Type=oneshot
WorkingDirectory=%s
Environment=%s
ExecStart=%s
%sKillMode=mixed
TimeoutStopSec=15min
`, strings.ReplaceAll(f.Dir, "%", "%%"), strings.ReplaceAll(commandLine(f.Env), "$$", "$"), commandLine(f.Command), restart)
}
