package rehearsecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/twin"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// repairTimeout is how long the start of a member may take that got the settings of another one.
const repairTimeout = 20 * time.Second

// repairMembers has the members of a new sandbox run that did not start with what their hosts have:
// they get the settings of another member, so that the rehearsal can go on. Each is a finding.
func (r *realHosts) repairMembers(ctx context.Context, s *sandbox.Sandbox, unstarted map[string]error) error {
	waiting := []string{}
	model := r.chooseModel(s, func(name string) bool { return unstarted[name] == nil })
	if model == "" { // without a quorum, those with the right settings do not get ready either
		model = r.chooseModel(s, func(name string) bool { return errors.Is(unstarted[name], sandbox.ErrNotReady) })
	}
	if model == "" {
		return r.explainNone(ctx, s, unstarted)
	}
	var findings []rehearsal.Finding
	for _, name := range slices.Sorted(maps.Keys(unstarted)) {
		if name == model {
			continue
		}
		h := r.cluster.Host(name)
		if errors.Is(unstarted[name], sandbox.ErrNotReady) && unstarted[model] != nil {
			waiting = append(waiting, name)
			continue
		}
		if r.matters(h) {
			f, isNew, err := r.describeStart(ctx, s, h, unstarted[name])
			if err != nil {
				return err
			}
			if isNew || !slices.Contains(r.unfit, name) { // else the reason was found before
				findings = append(findings, f)
			}
		}
		if err := r.repair(ctx, s, name, model); err != nil {
			return err
		}
	}
	for _, name := range r.unfit { // else the run would stop at what was found before
		if name == model || unstarted[name] != nil && !slices.Contains(waiting, name) {
			continue
		}
		if err := r.cluster.RepairCertificates(s, name, model); err != nil {
			return err
		}
	}
	for _, name := range append(waiting, model) {
		if err := s.WaitReady(ctx, name); err != nil {
			return fmt.Errorf("%s in the sandbox: %w", name, err)
		}
	}
	r.keepStarts(findings)
	return nil
}

// chooseModel returns a member that may be a model for others, if possible one on whose host nothing was
// found; "" if there is none.
func (r *realHosts) chooseModel(s *sandbox.Sandbox, may func(name string) bool) (model string) {
	for _, h := range s.Hosts() {
		switch {
		case h.Spare || !may(h.Name):
		case !slices.Contains(r.unfit, h.Name):
			return h.Name
		case model == "":
			model = h.Name
		}
	}
	return model
}

func (r *realHosts) repair(ctx context.Context, s *sandbox.Sandbox, name, model string) error {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	if err := r.cluster.Repair(ctx, s, name, model); err != nil {
		return fmt.Errorf("%s in the sandbox, with the settings of %s: %w", name, model, err)
	}
	return nil
}

// matters reports whether it is a finding that etcd does not start on a host: not if the
// real one is down too and the run leaves it alone.
func (r *realHosts) matters(h *twin.Host) bool {
	name := h.Spec.Name
	return h.Unread == nil && (!r.isDown(name) || slices.Contains(r.changed, name))
}

// errNoneStarts says that a sandbox has no member that starts, so that nothing can be rehearsed. The
// findings have the reasons.
var errNoneStarts = errors.New("no member starts with the configuration of the real hosts")

// explainNone keeps the reasons why no member starts.
func (r *realHosts) explainNone(ctx context.Context, s *sandbox.Sandbox, unstarted map[string]error) error {
	var findings []rehearsal.Finding
	for _, name := range slices.Sorted(maps.Keys(unstarted)) {
		f, _, err := r.describeStart(ctx, s, r.cluster.Host(name), unstarted[name])
		if err != nil {
			return err
		}
		findings = append(findings, f)
	}
	r.keepStarts(findings)
	return errNoneStarts
}

// keepStarts keeps what the first sandbox has shown. All others show the same.
func (r *realHosts) keepStarts(findings []rehearsal.Finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.started {
		r.started, r.starts = true, joinHosts(findings)
	}
}

// describeStart returns the finding that a member would not start again. isNew says that no task that
// observations of the real hosts could have found the reason.
func (r *realHosts) describeStart(ctx context.Context, s *sandbox.Sandbox, h *twin.Host, why error) (f rehearsal.Finding, isNew bool, err error) {
	name, unit := h.Spec.Name, s.Unit()
	f.Host = name
	host, err := s.Host(ctx, name)
	if err != nil {
		return f, false, err
	}
	u, err := host.Unit(ctx, unit)
	if err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return f, false, err
	}
	service, subject, show := unit, unit, "To see the unit: systemctl cat "+unit
	if traits := etcdunit.TraitsOf(unit); !traits.IsUnit {
		service, subject, show = traits.Service, "The container of etcd", "Its settings are in "+u.FragmentPath+"."
	}
	if strings.HasPrefix(u.UnitFileState, "masked") {
		f.Text = service + " is masked, so that nothing can start it again once it has stopped."
		f.Help = "Find out who has masked it, and unmask it: systemctl unmask " + service
		return f, true, nil
	}
	cause, err := etcdunit.LastFailure(ctx, host, unit)
	if err != nil {
		return f, false, err
	}
	if command := failedCommand(ctx, host, h, unit); command != "" {
		cause, isNew = command, true
	}
	cause = cmp.Or(cause, why.Error())
	state := "runs, but would not start again"
	if r.isDown(name) {
		state = "does not start"
	}
	f.Text = fmt.Sprintf("%s %s: %s.", subject, state, strings.TrimRight(strings.TrimSpace(cause), "."))
	f.Help = "Correct that before anything restarts etcd there. " + show
	return f, isNew, nil
}

// failedCommand returns which command of the unit has failed, with its place in the unit; "" if none
// has.
func failedCommand(ctx context.Context, host conn.Reader, h *twin.Host, unit string) string {
	entries, err := host.Journal(ctx, conn.JournalQuery{Unit: unit, PID1: true, Lines: 100})
	if err != nil {
		return ""
	}
	for _, e := range slices.Backward(entries) {
		text := strings.TrimPrefix(e.Message, unit+": ")
		if command, ok := strings.CutPrefix(text, sandbox.FailedCommand); ok {
			return "the command " + command + " fails" + h.Place(command)
		}
		if rest, ok := strings.CutPrefix(text, "Failed to execute "); ok {
			if program, _, _ := strings.Cut(rest, ":"); len(h.Start.Argv) > 0 && program != h.Start.Argv[0] {
				return "there is no binary " + program + h.Place(program)
			}
		}
	}
	return ""
}

// stopMembers stops the members in a sandbox whose real ones do not serve. Call it for each sandbox
// when nothing more is to be prepared there.
func (r *realHosts) stopMembers(ctx context.Context, s *sandbox.Sandbox) error {
	for _, h := range s.Hosts() {
		if h.Spare || !r.isDown(h.Name) {
			continue
		}
		var err error
		switch real := r.cluster.Host(h.Name); {
		case real.Unread != nil:
			err = s.StopHost(ctx, h.Name)
		case real.Unit.ActiveState == "inactive":
			var host conn.Host
			if host, err = s.Host(ctx, h.Name); err == nil {
				err = host.Units().Stop(ctx, s.Unit())
			}
		default:
			err = s.Wreck(ctx, h.Name)
		}
		if err != nil {
			return err
		}
	}
	return s.Settle()
}
