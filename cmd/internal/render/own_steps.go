package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// willRun reports whether an entry has something to do in this run.
func willRun(e *runs.Entry) bool {
	return !e.Skipped && !e.Recorded && (e.Needed || !isChange(e))
}

// ownAction returns what a command or a step of a site does, with how many of them run at once.
func ownAction(plan *runs.Plan, e *runs.Entry) engine.Action {
	a := e.Action
	switch n := plan.AtOnce(e); {
	case runs.IsHook(e.Address):
	case n > 1:
		a.Do = fmt.Sprintf("%s, %d at once, on", strings.TrimSuffix(a.Do, " on"), n)
	case strings.Contains(e.Address, "[") && e.Role != engine.Confirm:
		a.Do = strings.TrimSuffix(a.Do, " on") + ", one at a time, on"
	}
	if e.LeftOut != "" {
		a.Do = "leave out: " + a.Do
	}
	return a
}

// isUnjudged reports whether an entry is a command that runs on a member's host, if nothing fails.
func isUnjudged(e runs.Entry) bool {
	return e.Unjudged && willRun(&e) && e.Place != engine.InRescue
}

// describeTolerance is lowestTolerance for a plan that may have commands. What these do to a member is
// not known, so it promises nothing then.
func describeTolerance(plan *runs.Plan) string {
	text := lowestTolerance(plan)
	commands, most := 0, 1
	for i := range plan.Entries {
		if e := &plan.Entries[i]; isUnjudged(*e) {
			commands, most = commands+1, max(most, plan.AtOnce(e))
		}
	}
	if commands == 0 || text == "" {
		return text
	}
	unknown := "unknown while a command runs on a member's host"
	if commands > 1 {
		unknown = fmt.Sprintf("unknown while %d commands run on members' hosts", commands)
	}
	if most > 1 {
		unknown += fmt.Sprintf(", %d at once", most)
	}
	if strings.HasSuffix(text, " throughout") || strings.HasPrefix(text, "unknown") {
		return unknown
	}
	return unknown + "; by the other steps alone, " + text
}

// runsOnThisMachine reports whether the run has a command for a host of a sandbox. Such a host is only a folder.
func runsOnThisMachine(plan *runs.Plan) bool {
	return !plan.Identity.Rehearsal && slices.ContainsFunc(plan.Entries, func(e runs.Entry) bool {
		isCommand := e.Unjudged || e.Definition != nil && e.Definition.Opaque && !e.Definition.KeepsMembers
		return isCommand && willRun(&e) && slices.ContainsFunc(plan.Program.Hosts, func(h engine.HostSpec) bool {
			return h.Connection.Kind == "sandbox" && (h.Name == e.Host || e.Host == "")
		})
	})
}
