package rehearsal

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// trial is one run that stops.
type trial struct {
	*Faults
	s *sandbox.Sandbox
	o Operator
}

// runArgs are the arguments of the command that runs the playbook in the trial's sandbox.
func (t *trial) runArgs() []string {
	return slices.Concat([]string{"run", t.Run.Invocation.Playbook, "--yes"}, t.Values, t.confirmations())
}

// confirmations answers the questions that --yes does not answer, as in the run without faults.
func (t *trial) confirmations() []string {
	var flags []string
	for _, a := range t.Run.Answers {
		if a.Yes && a.Answer != "yes" {
			flags = append(flags, "--confirm="+a.Answer)
		}
	}
	return flags
}

// killMember kills a member at the moment at which the run has died, unless the cluster can lose
// none. It returns its host.
func (t *trial) killMember(ctx context.Context, r *runs.Record, host string) string {
	up, voters := t.Dial.observe(ctx, t.s)
	// The journal has the members that were healthy without the one that the task was stopping.
	stopping := false
	if r != nil && r.Open != nil && len(r.Budgets) > 0 {
		last := r.Budgets[len(r.Budgets)-1]
		stopping = last.Known && last.Healthy < len(votersOf(up))
	}
	victim := chooseVictim(up, voters, host, stopping)
	if victim == nil || t.s.Kill(ctx, victim.host) != nil { // it has just ended by itself
		return ""
	}
	return victim.host
}

const (
	// mostCommands is how many commands an operator types until the run counts as stuck.
	mostCommands = 5
	// healthPatience is how long the cluster may take to be healthy after the last command.
	healthPatience = time.Minute
)

// goOn does what an operator would do: resume the run, and if that fails do what its output
// recommends, until the run has succeeded and the cluster is healthy. It returns the commands.
func (t *trial) goOn(ctx context.Context, r *runs.Record) (status runs.Status, commands []string, message string) {
	again := []string{"run"} // the playbook, from its beginning
	last := true             // the run is the last one, so that resume needs no ID
	next := []string{"resume"}
	if r == nil || r.State == runs.RunNotBegun {
		next = again
	}
	for {
		ending, err := t.o.Do(ctx, nil, t.fullArgs(next)...)
		if err != nil {
			return runs.Interrupted, commands, err.Error()
		}
		commands = append(commands, typed(next))
		switch {
		case ending.Code == 0 && next[0] == "abort":
			next = again
		case next[0] == "abort" && ending.hasSkippedCleanup():
			return runs.UnknownEnd, commands, "manual cleanup is needed after the abort. " + ending.cause()
		case ending.Code == 0 && next[0] == "run" && len(next) > 1: // another playbook, which was recommended
			next, last = []string{"resume", r.Identity.ID}, false
		case ending.Code == 0:
			ctx, cancel := context.WithTimeout(ctx, healthPatience)
			defer cancel()
			if err := t.Dial.waitHealthy(ctx, t.s, t.Voters); err != nil {
				return runs.Failed, commands, "the run has succeeded, but the cluster is not healthy: " + err.Error()
			}
			return runs.OK, commands, message
		default:
			why := ending.cause()
			if next = ending.recommended(); next == nil || len(commands) >= mostCommands || why == message {
				return ending.status(), commands, why
			}
			if message = why; next[0] == "resume" && last {
				next = next[:1]
			}
		}
	}
}

// fullArgs are the arguments for a command as an operator types it.
func (t *trial) fullArgs(typed []string) []string {
	if slices.Equal(typed, []string{"run"}) {
		return t.runArgs()
	}
	args := slices.Concat(typed, []string{"--yes"}, t.confirmations())
	if typed[0] != "run" { // of another playbook
		args = append(args, t.Secrets...)
	}
	return args
}

// typed is a command as the operator of the real run types it, whose ID is not known yet.
func typed(args []string) string {
	switch {
	case slices.Equal(args, []string{"run"}):
		return "the same etcdplay run again"
	case args[0] != "run" && len(args) > 1:
		return advice.Command(args[0], "RUN")
	}
	return advice.Command(args...)
}

// hasSkippedCleanup reports whether an abort has closed its run without some cleanup tasks. An abort that leaves the
// run open can have the same exit code, but says how to continue.
func (e Ending) hasSkippedCleanup() bool {
	isClosed := slices.ContainsFunc(e.Events, func(ev Event) bool { return ev.Failure != nil && ev.Failure.GoOn == "" })
	return e.Code == runs.ExitUnknown && isClosed
}

// status is how a run that failed has ended.
func (e Ending) status() runs.Status {
	for _, ev := range slices.Backward(e.Events) {
		if ev.Type == "summary" && ev.Status != "" {
			return runs.Status(ev.Status)
		}
	}
	return runs.Failed
}

// cause returns why a command failed, in one line.
func (e Ending) cause() string {
	text := ""
	for _, ev := range e.Events {
		switch {
		case ev.Failure != nil:
			text = ev.Failure.Cause
			if ev.Failure.Task != "" {
				text = ev.Failure.Task + ": " + text
			}
		case ev.Type == "diagnostic" && ev.Level == "error":
			text = cmp.Or(ev.Diagnostic.Detail, ev.Diagnostic.Summary)
		}
	}
	return prose.OneLine(cmp.Or(text, e.Text, "no reason was given"))
}

// recommended returns the arguments of the command that the output of a failed one recommends; nil if
// there is none.
func (e Ending) recommended() []string {
	commandInText := regexp.MustCompile("`etcdplay ((?:resume|abort|run) [^`]*)`")
	for _, ev := range slices.Backward(e.Events) {
		if ev.Failure != nil && ev.Failure.GoOn != "" {
			return argsOf(ev.Failure.GoOn)
		}
		if found := commandInText.FindStringSubmatch(ev.Diagnostic.Detail); ev.Level == "error" && found != nil {
			return argsOf(found[1])
		}
	}
	return nil
}

// argsOf leaves out the flags that choose the cluster, which are last: the operator has its own.
func argsOf(command string) []string {
	command, _, _ = strings.Cut(command, " --inventory ")
	return strings.Fields(strings.TrimPrefix(command, "etcdplay "))
}
