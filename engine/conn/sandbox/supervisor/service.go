//go:build linux

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/internal/unitfile"
)

// state is the state of a service. The values are systemd's names of sub-states.
type state string

const (
	dead        state = "dead"
	startPre    state = "start-pre"
	starting    state = "start"
	startPost   state = "start-post"
	running     state = "running"
	exited      state = "exited"
	stopping    state = "stop"
	stopSigterm state = "stop-sigterm"
	stopSigkill state = "stop-sigkill"
	stopPost    state = "stop-post"
	failed      state = "failed"
	autoRestart state = "auto-restart"
)

// active returns systemd's ActiveState for the sub-state.
func (s state) active() string {
	switch s {
	case dead:
		return "inactive"
	case failed:
		return "failed"
	case running, exited:
		return "active"
	case startPre, starting, startPost, autoRestart:
		return "activating"
	}
	return "deactivating"
}

type job int

const (
	jobStart job = iota
	jobStop
	jobRestart
)

// ticket reports the result of a job: queued receives whether it was accepted, finished
// how it ended. A refused job sends its error to both.
type ticket struct{ queued, finished chan error }

func newTicket() ticket { return ticket{make(chan error, 1), make(chan error, 1)} }

func (t ticket) refuse(err error) { t.queued <- err; t.finished <- err }

// service is one unit. Only the goroutine of loop uses the fields below gone. It handles
// one event of inbox after the other: jobs, ended processes, notifications, timers. So
// they need no lock.
type service struct {
	name    string
	machine *machine
	inbox   chan func()
	gone    chan struct{} // closed when the host is off and all processes have ended

	unit   loadedUnit
	state  state
	result string

	main            *process
	control         *process
	queue           []unitfile.Command // commands to run one after the other
	queueDone       func(result string)
	groups          map[int]bool // process groups that may still have a process
	notify          *notifier
	timer           *time.Timer
	timerGeneration int // of timer; a replaced timer that fires late is ignored

	invocation     string
	began          time.Time // the latest start
	mainPID        int
	exitStatus     int
	nRestarts      int
	stopRequested  bool
	startAfterStop bool // start the service as soon as it has stopped
	startTickets   []ticket
	stopTickets    []ticket
	recentStarts   []time.Time // within StartLimitIntervalSec=
}

func newService(on context.Context, m *machine, name string) *service {
	s := &service{
		name: name, machine: m, inbox: make(chan func(), 64), gone: make(chan struct{}),
		state: dead, result: "success", groups: map[int]bool{},
	}
	s.unit = m.loadUnit(name)
	go s.loop(on)
	return s
}

func (s *service) loop(on context.Context) {
	defer close(s.gone)
	for {
		select {
		case f := <-s.inbox:
			f()
		case <-on.Done():
			s.killAll()
			return
		}
	}
}

// sendToLoop makes loop call f. It drops f if the host is off.
func (s *service) sendToLoop(f func()) {
	select {
	case s.inbox <- f:
	case <-s.gone:
	}
}

// runInLoop makes loop call f and waits for it. It returns false if the host is off.
func (s *service) runInLoop(f func()) bool {
	done := make(chan struct{})
	s.sendToLoop(func() { f(); close(done) })
	select {
	case <-done:
		return true
	case <-s.gone:
		return false
	}
}

// requestJob requests a start, stop or restart and returns without waiting for it.
func (s *service) requestJob(j job) ticket {
	t := newTicket()
	go func() {
		if !s.runInLoop(func() { s.acceptJob(j, t) }) {
			t.refuse(errOff)
		}
	}()
	return t
}

func (s *service) acceptJob(j job, t ticket) {
	if j != jobStop {
		if s.unit.state == "not-found" {
			s.unit = s.machine.loadUnit(s.name) // like systemd, which needs no reload for a new unit
		}
		if err := s.unit.startErr; err != nil {
			t.refuse(err)
			return
		}
		// The start limit applies only to automatic restarts.
		s.recentStarts = nil
	} else if s.unit.state == "not-found" && s.state == dead {
		t.refuse(s.unit.startErr)
		return
	}
	t.queued <- nil
	switch j {
	case jobStart:
		s.runStartJob(t)
	case jobStop:
		s.startAfterStop = false
		s.failStart(errors.New("the start was cancelled by a stop"))
		s.runStopJob(t)
	case jobRestart:
		if s.state.active() == "inactive" || s.state == failed || s.state == autoRestart {
			s.runStartJob(t)
			return
		}
		s.startAfterStop = true
		s.startTickets = append(s.startTickets, t)
		s.runStopJob(newTicket())
	}
}

func (s *service) runStartJob(t ticket) {
	if s.state.active() == "active" {
		t.finished <- nil
		return
	}
	s.startTickets = append(s.startTickets, t)
	switch s.state {
	case dead, failed, autoRestart:
		s.stopTimer()
		s.nRestarts = 0
		s.beginStart()
	case stopping, stopSigterm, stopSigkill, stopPost:
		s.startAfterStop = true
	}
}

func (s *service) runStopJob(t ticket) {
	switch s.state {
	case dead, failed:
		t.finished <- nil
		return
	case autoRestart:
		s.stopTimer()
		s.state = dead
		t.finished <- nil
		return
	}
	s.stopTickets = append(s.stopTickets, t)
	s.stopRequested = true
	switch s.state {
	case running, exited:
		s.logf(6, "Stopping %s...", s.displayName())
		s.enterStop("success")
	case startPre, starting, startPost:
		s.logf(6, "Stopping %s...", s.displayName())
		s.enterSignal(stopSigterm, "success")
	}
}

// beginStart starts the service with the settings that were last read.
func (s *service) beginStart() {
	u := s.unit.svc
	s.stopRequested, s.startAfterStop = false, false
	if err := s.unit.startErr; err != nil {
		s.result = "resources"
		s.stopRequested = true // no automatic restart
		s.enterDead()
		return
	}
	for _, c := range u.Conditions {
		if _, err := s.machine.root.Resolve(c.Path); (err == nil) == c.Negate {
			s.logf(6, "%s was skipped because of an unmet condition check (ConditionPathExists=%s).", s.displayName(), c.Path)
			s.state = dead
			s.finishStart(nil)
			return
		}
	}
	if s.hitsStartLimit(u) {
		s.logf(4, "%s: Start request repeated too quickly.", s.name)
		s.recordFailure("start-limit-hit")
		s.stopRequested = true // no further automatic restart
		s.enterDead()
		return
	}
	s.invocation = NewID()
	s.result, s.exitStatus = "success", 0
	s.logf(6, "Starting %s...", s.displayName())
	dirs := slices.Clone(u.Directories)
	for _, dir := range u.RuntimeDirectory {
		dirs = append(dirs, path.Join("/run", dir))
	}
	for _, dir := range dirs {
		if err := s.machine.root.Mkdir(context.Background(), dir, conn.Attr{Mode: 0o755}); err != nil {
			s.logf(3, "%s: Failed to set up its directory: %v", s.name, err)
			s.enterSignal(stopSigterm, "resources")
			return
		}
	}
	s.began = time.Now()
	s.limitStart()
	s.state = startPre
	s.runStartCommands(u.ExecStartPre, s.startMain)
}

// limitStart applies TimeoutStartSec= to the start that is under way.
func (s *service) limitStart() {
	left := s.unit.svc.TimeoutStart
	if left != unitfile.Infinity {
		left -= time.Since(s.began)
	}
	s.setTimer(left, func() { s.timedOut("start") })
}

// hitsStartLimit reports whether this start exceeds the start limit. If not, it counts the
// start.
func (s *service) hitsStartLimit(u *unitfile.Service) bool {
	if u.StartLimitInterval <= 0 || u.StartLimitBurst <= 0 {
		return false
	}
	now := time.Now()
	s.recentStarts = slices.DeleteFunc(s.recentStarts, func(t time.Time) bool { return now.Sub(t) > u.StartLimitInterval })
	if len(s.recentStarts) >= u.StartLimitBurst {
		return true
	}
	s.recentStarts = append(s.recentStarts, now)
	return false
}

// runStartCommands runs the commands of a step of the start, and then next. If one fails, the service stops.
func (s *service) runStartCommands(commands []unitfile.Command, next func()) {
	s.runCommands(commands, func(result string) {
		if result != "success" {
			s.enterSignal(stopSigterm, result)
			return
		}
		next()
	})
}

func (s *service) startMain() {
	u := s.unit.svc
	s.state = starting
	if u.Type == "oneshot" {
		s.runStartCommands(u.ExecStart, s.afterMainStarted)
		return
	}
	p, err := s.launch(u.ExecStart[0], true)
	if err != nil {
		s.logf(3, "%s: Failed to execute %s: %v", s.name, u.ExecStart[0].Path, err)
		s.exitStatus = 203
		s.enterSignal(stopSigterm, "exit-code")
		return
	}
	s.main, s.mainPID = p, p.pid
	if u.Type != "notify" {
		s.afterMainStarted()
	}
}

// afterMainStarted continues the start once the main process is up: it runs ExecStartPost=,
// then the service is active.
func (s *service) afterMainStarted() {
	s.state = startPost
	s.runStartCommands(s.unit.svc.ExecStartPost, func() {
		s.stopTimer()
		u := s.unit.svc
		if u.Type == "oneshot" && !u.RemainAfterExit {
			s.logf(6, "Finished %s.", s.displayName())
			s.finishStart(nil)
			s.enterSignal(stopSigterm, "success")
			return
		}
		s.logf(6, "Started %s.", s.displayName())
		s.state = running
		s.finishStart(nil)
		switch {
		case s.main != nil:
		case u.Type == "oneshot":
			s.state = exited
		default: // it ended while ExecStartPost= ran
			s.afterMainEnded()
		}
	})
}

func (s *service) timedOut(what string) {
	s.logf(4, "%s: %s operation timed out. Terminating.", s.name, what)
	s.enterSignal(stopSigterm, "timeout")
}

// finishStart reports the result of the start to everyone who waits for it.
func (s *service) finishStart(err error) {
	for _, t := range s.startTickets {
		t.finished <- err
	}
	s.startTickets = nil
}

func (s *service) failStart(err error) {
	s.finishStart(fmt.Errorf("%s: %w", s.name, err))
}

func (s *service) displayName() string {
	if s.unit.svc != nil && s.unit.svc.Description != "" {
		return s.unit.svc.Description
	}
	return s.name
}

// logf writes a message of systemd about the unit to the journal.
func (s *service) logf(priority int, format string, args ...any) {
	s.machine.journal.add(s.name, journalRecord{
		Time: time.Now(), Priority: priority, PID: 1, PID1: true, Message: fmt.Sprintf(format, args...),
	})
}

// setTimer runs f after d, unless stopTimer or another setTimer is called before.
func (s *service) setTimer(d time.Duration, f func()) {
	s.stopTimer()
	if d == unitfile.Infinity {
		return
	}
	generation := s.timerGeneration
	s.timer = time.AfterFunc(d, func() {
		s.sendToLoop(func() {
			if generation == s.timerGeneration {
				f()
			}
		})
	})
}

func (s *service) stopTimer() {
	s.timerGeneration++
	if s.timer != nil {
		s.timer.Stop()
	}
}

// removeRuntimeDirs removes the directories of RuntimeDirectory= when the service ends.
func (s *service) removeRuntimeDirs() {
	if s.unit.svc == nil {
		return
	}
	for _, dir := range s.unit.svc.RuntimeDirectory {
		err := s.machine.root.Remove(context.Background(), path.Join("/run", dir), true)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, os.ErrPermission) {
			s.logf(4, "%s: runtime directory %s: %v", s.name, dir, err)
		}
	}
}
