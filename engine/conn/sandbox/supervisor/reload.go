//go:build linux

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/internal/unitfile"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// reloadedUnit returns the unit if the request is the command with which a task reloads it; else "". A sandbox refuses any other
// use of systemctl.
func reloadedUnit(req Request) string {
	if req.Op != Run || req.Command == nil || len(req.Command.Argv) == 0 {
		return ""
	}
	argv := lists.Map(req.Command.Argv, func(word []byte) string { return string(word) })
	unit := argv[len(argv)-1]
	isReload := slices.Equal(argv, []string{"systemctl", "--no-ask-password", "reload", "--", unit})
	if !isReload || unitfile.CheckName(unit) != nil {
		return ""
	}
	return unit
}

// reloadProcess runs ExecReload=, and answers as systemctl reload does. A failure leaves the service running.
func (s *service) reloadProcess(ctx context.Context) (Reply, error) {
	finished := make(chan error, 1)
	s.sendToLoop(func() {
		switch {
		case s.state.active() != "active":
			finished <- errors.New("the unit is not active")
		case s.unit.svc == nil || len(s.unit.svc.ExecReload) == 0:
			finished <- errors.New("the unit has no ExecReload=")
		default:
			s.runReloadCommands(s.unit.svc.ExecReload, finished)
		}
	})
	select {
	case err := <-finished:
		if err != nil {
			return Reply{Result: &conn.Result{ExitCode: 1, Stderr: fmt.Appendf(nil, "Failed to reload %s: %v\n", s.name, err)}}, nil
		}
		return Reply{Result: &conn.Result{}}, nil
	case <-s.gone:
		return Reply{}, errOff
	case <-ctx.Done():
		return Reply{}, fmt.Errorf("%w: %w", conn.ErrOutcomeUnknown, context.Cause(ctx))
	}
}

func (s *service) runReloadCommands(commands []unitfile.Command, finished chan<- error) {
	if len(commands) == 0 {
		s.logf(6, "Reloaded %s.", s.displayName())
		finished <- nil
		return
	}
	next := func(result string) {
		hasFailed := result != "success" && !commands[0].IgnoreFailure
		if hasFailed || s.state.active() != "active" || s.unit.svc == nil {
			finished <- fmt.Errorf("%s ended with the result %s, and the unit is %s", commands[0].Path, result, s.state.active())
			return
		}
		s.runReloadCommands(commands[1:], finished)
	}
	p, err := s.launch(commands[0], false)
	if err != nil {
		next(err.Error())
		return
	}
	p.afterReload = next
}
