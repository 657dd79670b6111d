package fleetcmd

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// scheduleFleet creates, replaces or removes the timer or the schedule of a fleet run.
func (p *fleets) scheduleFleet(flags fleetFlags) error {
	name, err := p.nameSchedule(flags)
	if err != nil {
		return err
	}
	if flags.cron == "off" {
		return p.unscheduleFleet(name, flags)
	}
	times, err := fleet.ParseCron(flags.cron)
	if err != nil {
		return exit.Usagef("Write minute, hour, day, month and day of the week, in quotes: --cron '0 4 * * *'", "--cron %q: %v.", flags.cron, err)
	}
	f, inputs, _, err := p.prepareFleet(flags)
	if err != nil {
		return err
	}
	f.ID = "" // each time has its own
	zone := time.Local
	if p.usesTemporal() {
		zone = time.UTC
	}
	p.ui.Findings(timers.WarnOfSkipped(times.Calendars(), zone, time.Now()), nil)
	if !p.usesTemporal() {
		return p.writeTimer(name, times, f, flags)
	}
	if !flags.yes && !p.ui.CanAsk() {
		return console.NoTerminal("--yes creates the schedule without asking.")
	}
	p.printWaves(f)
	if err := p.confirmFleet(flags.yes, "Do this regularly?"); err != nil {
		return err
	}
	times.Zone = cmp.Or(times.Zone, "UTC")
	if _, err := p.askTemporal(fleet.Request{Verb: fleet.VerbSchedule, ID: name, Fleet: f, Inputs: &inputs, Cron: times}); err != nil {
		return err
	}
	p.ui.PrintText("schedule", name, fmt.Sprintf("Schedule %s runs it at %s.\nThe schedule keeps today's clusters and files. Run the same command to update it, or use --cron off to remove it.\n",
		name, strings.Join(times.Calendars(), " and ")))
	return nil
}

// reportNotBegun sends a notice about a fleet run that nobody watches and that cannot begin. It returns err.
func (p *fleets) reportNotBegun(flags fleetFlags, err error) error {
	if flags.yes && !flags.spec.Dry {
		operation.ReportUnopened(p.ui.Site, flags.spec.Playbook, flags.Target, err)
	}
	return err
}

// nameSchedule returns a name that is the same for the same playbook and selection. At a Temporal, it does
// not depend on where an operator has the files.
func (p *fleets) nameSchedule(flags fleetFlags) (string, error) {
	playbook := site.UnitName(flags.spec.Playbook)
	if !site.FitsUnit.MatchString(playbook) {
		return "", exit.Usagef("", "A schedule cannot have the name %q. Rename the playbook, with letters, digits, dots and dashes.", playbook)
	}
	where, err := filepath.Abs(flags.spec.Inventory)
	if p.usesTemporal() {
		where = filepath.Join(p.temporal.Queue, filepath.Base(filepath.Dir(where)), filepath.Base(where))
	}
	sum := sha256.Sum256(report.JSON(append([]string{where}, flags.patterns...)))
	return fmt.Sprintf("etcdplay-fleet-%s-%x", playbook, sum[:3]), err
}

// findUnitDir returns the folder of the user's units, and the command that manages them.
func (p *fleets) findUnitDir(given string) (dir, systemctl string) {
	if os.Geteuid() == 0 {
		return cmp.Or(given, "/etc/systemd/system"), "systemctl"
	}
	config := cmp.Or(p.ui.Site.Env["XDG_CONFIG_HOME"], filepath.Join(p.ui.Site.Env["HOME"], ".config"))
	return cmp.Or(given, filepath.Join(config, "systemd", "user")), "systemctl --user"
}

// writeTimer writes the units that run the same command regularly, as this user and in this folder.
func (p *fleets) writeTimer(name string, times *fleet.Cron, f *fleet.Fleet, flags fleetFlags) error {
	for variable, isGiven := range f.Secrets {
		if isGiven {
			return exit.Usagef("Write it into a file, and use --vars-file.", "var.%s is sensitive, and everybody on this machine could read it in the unit.", variable)
		}
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	timer := schedule.Fleet{
		Playbook: f.Name, Calendars: times.Calendars(), Dir: f.Dir, Command: append([]string{self}, scheduledArguments(f, flags)...),
		Env: []string{"HOME=" + p.ui.Site.Env["HOME"], "XDG_STATE_HOME=" + filepath.Dir(p.state)},
	}
	dir, systemctl := p.findUnitDir(flags.unitDir)
	timer.Name, timer.Systemctl = name, systemctl
	file, stop := filepath.Join(dir, name), ""
	if _, err := os.Stat(file + ".timer"); err == nil {
		// At a reload, a timer that is active takes a new time that has passed since its last run for a missed one.
		stop = "  " + systemctl + " stop " + name + ".timer\n"
	}
	if err = os.MkdirAll(dir, 0o755); err == nil {
		err = site.ReplaceFile(file+".service", []byte(timer.Service()))
	}
	if err == nil {
		err = site.ReplaceFile(file+".timer", []byte(timer.Timer()))
	}
	if err != nil {
		return engine.Tag(fmt.Errorf("%w; use --unit-dir to choose another directory", err), runs.ErrInput)
	}
	text := fmt.Sprintf("Wrote %s.timer and its service, for %s.\nThe service has no SSH agent and none of this shell's variables. "+
		"To start the timer, run:\n\n%s  %s daemon-reload\n  %[4]s enable --now %s.timer\n",
		file, strings.Join(timer.Calendars, " and "), stop, systemctl, name)
	if os.Geteuid() != 0 {
		text += "  loginctl enable-linger\n"
	}
	p.printWaves(f)
	p.ui.PrintText("schedule", file+".timer", text)
	return nil
}

func scheduledArguments(f *fleet.Fleet, flags fleetFlags) []string {
	words := []string{
		"fleet", "run", f.Playbook, "--yes", "--inventory=" + f.Inventory, fmt.Sprint("--canary=", flags.canary), "--waves=" + flags.waves,
		fmt.Sprint("--parallel=", f.Parallel), fmt.Sprint("--pause=", f.Pause), fmt.Sprint("--keep-going=", f.KeepGoing),
	}
	if f.Between > 0 {
		words = append(words, fmt.Sprint("--between=", f.Between))
	}
	if flags.noRecheck {
		words = append(words, "--no-recheck")
	}
	add := func(flag string, values []string) {
		for _, v := range values {
			words = append(words, flag+v)
		}
	}
	add("--select=", flags.patterns)
	add("--vars-file=", f.VarsFiles)
	add("--var=", f.Vars)
	return words
}

func (p *fleets) unscheduleFleet(name string, flags fleetFlags) error {
	if p.usesTemporal() {
		_, err := p.askTemporal(fleet.Request{Verb: fleet.VerbUnschedule, ID: name})
		if err == nil {
			p.ui.PrintText("schedule", name, "Schedule "+name+" is removed.\n")
		}
		return err
	}
	dir, systemctl := p.findUnitDir(flags.unitDir)
	for i, file := range []string{name + ".timer", name + ".service", "timers.target.wants/" + name + ".timer"} {
		switch err := os.Remove(filepath.Join(dir, file)); {
		case errors.Is(err, fs.ErrNotExist) && i == 0:
			return exit.Usagef("Pass the same playbook, inventory and --select as when the timer was created.", "There is no %s in %s.", file, dir)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	p.ui.PrintText("schedule", name, fmt.Sprintf("Removed %s.timer and its service. To stop the timer, run:\n\n  %s stop %[1]s.timer\n  %[2]s daemon-reload\n", name, systemctl))
	return nil
}
