package check

import (
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// warnRunsLocally warns of a task that looks as if it ran on the hosts of its phase. Only a type that requires a
// host gets those.
func (c *checker) warnRunsLocally(t *Task) {
	hosts := t.Phase.Hosts
	mayRunLocally := t.Type != nil && t.Type.Where == engine.Either
	namesHost := t.On != nil || t.OnEach != nil
	phaseIsElsewhere := hosts != nil && hcl.ExprAsKeyword(hosts.Expression) != "localhost"
	if !mayRunLocally || namesHost || !phaseIsElsewhere {
		return
	}
	c.add(diag.Warn(diag.New(diag.RunsLocally, fmt.Sprintf("Task %q runs on this machine", t.Name), t.Range, t.Place,
		"Phase %q has %s, but %s does not take the hosts of its phase. To run the task there, %s. "+
			"To keep it on this machine, write on = localhost in the task.",
		t.Phase.Name, hosts.Name, t.Task.Type, adviseOnPhaseHosts(t, hosts))))
}

// adviseOnPhaseHosts says how a task gets the hosts of its phase.
func adviseOnPhaseHosts(t *Task, hosts *syntax.Expr) string {
	text := hosts.CurrentText()
	switch {
	case t.ForEach != nil && hosts.Name != "on": // a task has only one loop
		return fmt.Sprintf("move it into a playbook that you call with for_each, and name the hosts with %s in the task", hosts.Name)
	case strings.Contains(text, "\n"):
		return fmt.Sprintf("copy %s from %s line %d into the task", hosts.Name, hosts.NameRange.Filename, hosts.NameRange.Start.Line)
	}
	return fmt.Sprintf("write %s = %s in the task", hosts.Name, text)
}
