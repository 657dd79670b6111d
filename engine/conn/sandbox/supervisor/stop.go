//go:build linux

package supervisor

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/program"
)

// linger is the interval at which process groups are checked that should end. killGrace is
// how long a killed one may remain, as a zombie whose parent does not wait for it.
const (
	linger    = 20 * time.Millisecond
	killGrace = 2 * time.Second
)

// recordFailure records the first failure since the start as the result of the service.
func (s *service) recordFailure(result string) {
	if s.result == "success" {
		s.result = result
	}
}

// enterStop begins an orderly stop: ExecStop=, then the signals.
func (s *service) enterStop(result string) {
	s.recordFailure(result)
	s.state = stopping
	s.setTimer(s.unit.svc.TimeoutStop, func() { s.timedOut("stop") })
	s.runCommands(s.unit.svc.ExecStop, func(result string) { s.enterSignal(stopSigterm, result) })
}

// enterSignal ends the remaining processes of the service by signals, and then the service.
// It may be called in any state.
func (s *service) enterSignal(to state, result string) {
	s.recordFailure(result)
	s.queue, s.queueDone = nil, nil
	s.state = to
	u := s.unit.svc
	sig := u.KillSignal
	if to == stopSigkill {
		sig = syscall.SIGKILL
	}
	switch {
	case u.KillMode == "control-group", u.KillMode == "mixed" && to == stopSigkill:
		for group := range s.groups {
			sendSignal(-group, sig)
		}
	case s.main != nil:
		sendSignal(s.main.pid, sig)
	}
	if s.control != nil {
		sendSignal(-s.control.pid, sig)
	}
	if to == stopSigterm {
		if s.main != nil { // as systemd does, so that a frozen process acts on the signal
			sendSignal(s.main.pid, syscall.SIGCONT)
		}
		s.setTimer(u.TimeoutStop, func() {
			s.logf(4, "%s: State 'stop-sigterm' timed out. Killing.", s.name)
			s.enterSignal(stopSigkill, "timeout")
		})
	} else {
		s.setTimer(killGrace, func() { s.groups = map[int]bool{}; s.continueStop() })
	}
	s.continueStop()
}

// sendSignal signals a process or, if pid is negative, a process group. It is no error if
// that has ended already.
func sendSignal(pid int, sig syscall.Signal) { _ = syscall.Kill(pid, sig) }

// continueStop continues a stop by signals once no process of the service is left.
func (s *service) continueStop() {
	if s.state != stopSigterm && s.state != stopSigkill {
		return
	}
	if s.main != nil || s.control != nil {
		return // called again when they have ended
	}
	if s.unit.svc.KillMode != "process" && s.pruneGroups() {
		time.AfterFunc(linger, func() { s.sendToLoop(s.continueStop) })
		return
	}
	s.groups = map[int]bool{}
	s.state = stopPost
	s.setTimer(s.unit.svc.TimeoutStop, func() {
		s.recordFailure("timeout")
		if s.control != nil {
			sendSignal(-s.control.pid, syscall.SIGKILL)
		}
	})
	s.runCommands(s.unit.svc.ExecStopPost, func(result string) {
		s.recordFailure(result)
		s.enterDead()
	})
}

// pruneGroups forgets the process groups that have no process any more, and reports whether
// any is left.
func (s *service) pruneGroups() bool {
	maps.DeleteFunc(s.groups, func(group int, _ bool) bool { return errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) })
	return len(s.groups) > 0
}

// afterMainEnded continues when the main process has ended.
func (s *service) afterMainEnded() {
	switch s.state {
	case startPre, stopPost:
	case starting: // of Type=notify: it ended before READY=1
		s.recordFailure("protocol")
		s.enterSignal(stopSigterm, s.result)
	case startPost:
		// afterMainStarted handles this after ExecStartPost=.
	case running:
		if s.unit.svc.RemainAfterExit && s.result == "success" {
			s.state = exited
			return
		}
		s.enterStop(s.result)
	default:
		s.continueStop()
	}
}

// afterProcessEnded handles the end of a process.
func (s *service) afterProcessEnded(p *process, ws syscall.WaitStatus) {
	result := resultOf(ws)
	s.pruneGroups() // if its group is empty now, forget it before the kernel reuses the number
	if p.afterReload != nil {
		p.afterReload(result)
	}
	if p == s.main {
		s.main, s.mainPID, s.exitStatus = nil, 0, exitStatusOf(ws)
		s.logf(5, "%s: Main process exited, code=%s", s.name, describeExit(ws))
		if !s.stopRequested || result != "success" {
			s.recordFailure(result)
		}
		s.afterMainEnded()
		return
	}
	if p != s.control {
		return
	}
	s.control = nil
	if p.isMain { // of Type=oneshot
		s.mainPID, s.exitStatus = 0, exitStatusOf(ws)
	}
	if result != "success" {
		s.logf(5, "%s: Control process exited, code=%s", s.name, describeExit(ws))
		if s.machine.twin != nil { // who reads this has no access to the real host's journal
			s.logf(5, "%s: %s%s", s.name, FailedCommand, strings.Join(p.command.Argv, " "))
		}
		if p.command.IgnoreFailure {
			result = "success"
		}
	}
	if s.queueDone == nil {
		s.continueStop()
		return
	}
	s.runNextCommand(result)
}

// exitStatusOf returns systemd's ExecMainStatus: the exit code, or the number of the signal.
func exitStatusOf(ws syscall.WaitStatus) int {
	if ws.Signaled() {
		return int(ws.Signal())
	}
	return ws.ExitStatus()
}

// resultOf returns systemd's Result for the end of a process. The signals that request the
// end of a process are no failure.
func resultOf(ws syscall.WaitStatus) string {
	switch {
	case ws.CoreDump():
		return "core-dump"
	case ws.Signaled():
		switch ws.Signal() {
		case syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGPIPE:
			return "success"
		}
		return "signal"
	case ws.ExitStatus() != 0:
		return "exit-code"
	}
	return "success"
}

func describeExit(ws syscall.WaitStatus) string {
	if ws.Signaled() {
		return fmt.Sprintf("killed, status=%d/%s (as a shell says it: %d)", int(ws.Signal()), ws.Signal(), program.Code(ws))
	}
	return fmt.Sprintf("exited, status=%d", ws.ExitStatus())
}

// enterDead ends the service, or schedules its restart.
func (s *service) enterDead() {
	s.stopTimer()
	s.groups = map[int]bool{}
	if s.notify != nil {
		s.notify.close()
		s.notify = nil
	}
	s.removeRuntimeDirs()
	if s.result == "success" {
		s.state = dead
	} else {
		s.state = failed
		s.logf(4, "%s: Failed with result '%s'.", s.name, s.result)
	}
	for _, t := range s.stopTickets {
		t.finished <- nil
	}
	if len(s.stopTickets) > 0 {
		s.logf(6, "Stopped %s.", s.displayName())
	}
	s.stopTickets = nil
	if s.startAfterStop {
		s.nRestarts = 0
		s.beginStart()
		return
	}
	if len(s.startTickets) > 0 {
		s.logf(3, "Failed to start %s.", s.displayName())
		s.failStart(fmt.Errorf("the start failed: result %s, status %d; see the unit's log in journalctl", s.result, s.exitStatus))
	}
	if s.stopRequested || !s.shouldRestart() {
		return
	}
	s.state = autoRestart
	s.setTimer(s.unit.svc.RestartDelay, func() {
		s.nRestarts++
		s.logf(6, "%s: Scheduled restart job, restart counter is at %d.", s.name, s.nRestarts)
		s.beginStart()
	})
}

// shouldRestart reports whether Restart= applies to the result.
func (s *service) shouldRestart() bool {
	clean := s.result == "success"
	switch s.unit.svc.Restart {
	case "always":
		return true
	case "on-success":
		return clean
	case "on-failure":
		return !clean
	case "on-abnormal":
		return s.result == "signal" || s.result == "core-dump" || s.result == "timeout"
	case "on-abort":
		return s.result == "signal" || s.result == "core-dump"
	}
	return false
}

// killAll kills all processes at once because the host is switched off, and reports this to
// everyone who waits for a job.
func (s *service) killAll() {
	s.stopTimer()
	for group := range s.groups {
		sendSignal(-group, syscall.SIGKILL)
	}
	for _, p := range []*process{s.main, s.control} {
		if p != nil {
			<-p.ended
		}
	}
	if s.notify != nil {
		s.notify.close()
	}
	err := fmt.Errorf("%w: the host was switched off", conn.ErrOutcomeUnknown)
	s.finishStart(err)
	for _, t := range s.stopTickets {
		t.finished <- err
	}
}
