package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Timer installs or removes a timer and the service that it starts.
func Timer() *engine.Type {
	return engine.Define(engine.Spec[timerArgs, timerState, timerResults]{
		Name: "systemd_timer",
		Doc: "Writes a timer and its service, reloads systemd, and enables and starts the timer; or removes all of " +
			"that. The service itself is not started, not even if a newly scheduled time has passed since its last run. A timer whose service is running is not removed.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Writes: []string{"name"}, Usual: engine.Usual{Seconds: 0.4},
		Check: checkTimer, Observe: observeTimer, Plan: plans.Saying("install or remove a timer", planTimer), Guard: guardTimer, Apply: applyTimer,
		Settle: settleTimer, Verify: verifyTimer, Advance: advanceTimer,
		Footprint: footprintOfTimer, Purpose: engine.InstallsTimer,
	})
}

type timerArgs struct {
	Name    string  `play:"name,required,filename,nosecret" doc:"The name of both units, without a suffix."`
	Service *string `play:"service,nosecret" doc:"The content of the service's file; required unless state is absent." default:"none"`
	Timer   *string `play:"timer,nosecret" doc:"The content of the timer's file; required unless state is absent." default:"none"`
	State   *string `play:"state" enum:"present absent" doc:"Whether the timer should exist." default:"present"`
}

type timerResults struct {
	Changed bool `play:"changed" doc:"Whether anything had to be done."`
}

func (a timerArgs) absent() bool { return a.State != nil && *a.State == "absent" }

func (a timerArgs) timer() string   { return a.Name + ".timer" }
func (a timerArgs) service() string { return a.Name + ".service" }

// paths are the files of the service and of the timer, in the order in which they are written.
func (a timerArgs) paths() [2]string {
	return [2]string{"/etc/systemd/system/" + a.service(), "/etc/systemd/system/" + a.timer()}
}

// contents are those of the files; empty if they should be absent, or are not known yet.
func (a timerArgs) contents() (c [2]string) {
	if !a.absent() && a.Service != nil && a.Timer != nil {
		c = [2]string{*a.Service, *a.Timer}
	}
	return c
}

// link is what enables the timer.
func (a timerArgs) link() string {
	return "/etc/systemd/system/timers.target.wants/" + a.timer()
}

// stamp has the time of the last run. A later timer of the same name, with Persistent=, would
// conclude from it that runs were missed.
func (a timerArgs) stamp() string { return "/var/lib/systemd/timers/stamp-" + a.timer() }

type timerState struct {
	Files   [2]timerFile `json:"files"` // in the order of paths
	Left    []string     `json:"left"`  // other files of the timer, if it should be absent
	Enabled bool         `json:"enabled"`
	Active  bool         `json:"active"`
	Reload  bool         `json:"reload"`  // systemd has not read the files since they changed
	Running bool         `json:"running"` // the service
}

type timerFile struct {
	Exists bool   `json:"exists"`
	SHA256 string `json:"sha256"`
	before string
}

func checkTimer(a timerArgs) error {
	if a.absent() {
		return nil
	}
	for _, file := range []struct {
		arg, section string
		content      *string
	}{{"service", "[Service]", a.Service}, {"timer", "[Timer]", a.Timer}} {
		if file.content == nil {
			return &engine.ArgError{Arg: file.arg, Text: `Set the content of the file, or state = "absent".`}
		}
		if _, err := parseDropin(*file.content); err != nil {
			return &engine.ArgError{Arg: file.arg, Text: err.Error() + "."}
		}
		if !strings.Contains("\n"+*file.content, "\n"+file.section) {
			return &engine.ArgError{Arg: file.arg, Text: "The content has no section " + file.section + "."}
		}
	}
	if !strings.Contains(*a.Timer, "\nWantedBy=timers.target") {
		return &engine.ArgError{Arg: "timer", Text: "Without WantedBy=timers.target in its section [Install], the timer would not start at boot."}
	}
	return nil
}

func observeTimer(ctx context.Context, l engine.Look, a timerArgs) (s timerState, err error) {
	if strings.HasPrefix(a.Name, "etcdplay-") && !a.absent() {
		if err := inspect.CheckSystemdRelease(ctx, l.Host, "a timer of etcdplay"); err != nil {
			return s, err
		}
	}
	for i, file := range a.paths() {
		content, err := l.Host.ReadFile(ctx, file)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return s, err
		default:
			s.Files[i] = timerFile{Exists: true, SHA256: conn.HashText(string(content)), before: string(content)}
		}
	}
	for _, name := range []string{a.service(), a.timer()} {
		u, err := l.Host.Unit(ctx, name)
		switch {
		case errors.Is(err, conn.ErrNoUnit):
			continue
		case err != nil:
			return s, err
		}
		s.Reload = s.Reload || u.NeedDaemonReload
		active := u.ActiveState != "inactive" && u.ActiveState != "failed"
		if name == a.service() {
			s.Running = active
			continue
		}
		s.Enabled, s.Active = u.UnitFileState == "enabled", active
	}
	if !a.absent() {
		return s, nil
	}
	for _, file := range []string{a.link(), a.stamp()} {
		if _, err := l.Host.Stat(ctx, file); err == nil {
			s.Left = append(s.Left, file)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return s, err
		}
	}
	return s, nil
}

// written reports whether a file is as wanted.
func (s timerState) written(a timerArgs, i int) bool {
	if a.absent() {
		return !s.Files[i].Exists
	}
	return s.Files[i].Exists && s.Files[i].SHA256 == conn.HashText(a.contents()[i])
}

func (s timerState) matches(a timerArgs) bool {
	if !s.written(a, 0) || !s.written(a, 1) {
		return false
	}
	if a.absent() {
		return !s.Active && len(s.Left) == 0
	}
	return s.Enabled && s.Active && !s.Reload
}

func planTimer(p engine.Planning, a timerArgs, s timerState) (engine.Planned, timerResults) {
	r := timerResults{Changed: true}
	if p.Unknown["name"] || p.Unknown["service"] || p.Unknown["timer"] || p.Unknown["state"] {
		return engine.Planned{Needed: true, Summary: "timer (known during the run)", Unknown: []string{"changed"}}, r
	}
	planned := engine.Planned{Needed: true, Summary: a.timer() + ": write, enable and start"}
	planned.Action = engine.Action{Do: "install and start " + a.timer() + " on", Whom: p.Host}
	if a.absent() {
		planned.Summary = a.timer() + ": stop, disable and remove"
		planned.Action.Do = "stop and remove " + a.timer() + " on"
	}
	if !p.Observed {
		planned.Unknown = []string{"changed"}
		return planned, r
	}
	if s.matches(a) {
		r.Changed = false
		return engine.Planned{Summary: a.timer() + map[bool]string{false: ": already up to date", true: ": does not exist"}[a.absent()]}, r
	}
	for i, file := range a.paths() {
		if s.written(a, i) {
			continue
		}
		d := engine.Diff{Path: file, Before: s.Files[i].before, After: a.contents()[i], Exists: s.Files[i].Exists, Removed: a.absent(), Action: "create"}
		switch {
		case a.absent():
			d.Action = "remove"
		case d.Exists:
			d.Action = "update"
		}
		planned.Diffs = append(planned.Diffs, d)
	}
	return planned, r
}

func footprintOfTimer(_ context.Context, _ engine.Look, a timerArgs, _ timerState) engine.Footprint {
	return engine.FootprintOf(a.paths()[0])
}

func guardTimer(_ string, a timerArgs, s timerState, _ *world.World) (v world.Verdict) {
	if a.absent() && s.Running {
		v.Checks = append(v.Checks, world.Check{
			ID: "not-running", Text: a.service() + " is running", Help: "wait until it has finished, or stop it with systemctl stop " + a.service(),
		})
	}
	return v
}

func applyTimer(ctx context.Context, h engine.Hands, a timerArgs, s timerState) (timerResults, error) {
	if s.matches(a) {
		return timerResults{}, nil
	}
	if a.absent() {
		return timerResults{Changed: true}, removeTimer(ctx, h.Host, a, s)
	}
	// systemd counts from the last run, at each reload and start. It would take a new time that has passed
	// since then for a missed one, and start the service at once.
	if !s.written(a, 1) || !s.Active || s.Reload {
		if err := forgetLastRun(ctx, h.Host, a, s); err != nil {
			return timerResults{}, err
		}
	}
	for i, file := range a.paths() {
		if s.written(a, i) {
			continue
		}
		if err := h.Host.WriteFile(ctx, file, conn.TextFile(a.contents()[i], conn.Attr{Mode: dropinMode})); err != nil {
			return timerResults{}, err
		}
	}
	units := h.Host.Units()
	if err := units.Enable(ctx, a.timer()); err != nil { // this also reloads
		return timerResults{}, err
	}
	return timerResults{Changed: true}, units.Start(ctx, a.timer(), true)
}

// forgetLastRun stops the timer, and removes its stamp.
func forgetLastRun(ctx context.Context, h conn.Host, a timerArgs, s timerState) error {
	if s.Active {
		if err := h.Units().Stop(ctx, a.timer()); err != nil {
			return err
		}
	}
	return pathstate.Remove(ctx, h, a.stamp())
}

func removeTimer(ctx context.Context, h conn.Host, a timerArgs, s timerState) error {
	if err := forgetLastRun(ctx, h, a, s); err != nil {
		return err
	}
	files := a.paths()
	if err := pathstate.Remove(ctx, h, a.link(), files[1], files[0]); err != nil {
		return err
	}
	return h.Units().Reload(ctx)
}

func settleTimer(ctx context.Context, l engine.Look, a timerArgs, before timerState) (engine.Settlement, timerResults, error) {
	now, err := observeTimer(ctx, l, a)
	switch {
	case err != nil:
		return "", timerResults{}, err
	case now.matches(a):
		return engine.Done, timerResults{Changed: true}, nil
	}
	for i := range now.Files {
		if now.Files[i].SHA256 != before.Files[i].SHA256 && !now.written(a, i) {
			return engine.Conflict, timerResults{}, nil
		}
	}
	if now.Files[0].SHA256 == before.Files[0].SHA256 && now.Files[1].SHA256 == before.Files[1].SHA256 && now.Active == before.Active {
		return engine.NotDone, timerResults{}, nil
	}
	return engine.Partial, timerResults{}, nil
}

func verifyTimer(ctx context.Context, l engine.Look, a timerArgs, _ timerResults) error {
	s, err := observeTimer(ctx, l, a)
	switch {
	case err != nil || s.matches(a):
		return err
	case a.absent():
		return fmt.Errorf("%s is not removed completely", a.timer())
	case !s.written(a, 0) || !s.written(a, 1):
		return fmt.Errorf("the files of %s do not have the expected content", a.timer())
	}
	return fmt.Errorf("%s does not run: enabled %t, active %t; see systemctl status %s", a.timer(), s.Enabled, s.Active, a.timer())
}

func advanceTimer(host, _ string, a timerArgs, _ timerResults, w *world.World) {
	w.Host(host).Reloaded = true
	for i, file := range a.paths() {
		switch content := a.contents()[i]; {
		case a.absent():
			w.Host(host).Remove(file)
		case content == "": // not known yet
			w.Host(host).Write(file, nil)
		default:
			w.Host(host).Write(file, []byte(content))
		}
	}
}
