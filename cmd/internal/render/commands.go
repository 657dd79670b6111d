package render

import (
	"github.com/etcdplay/etcdplay/engine/runs"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// Command is a command that an operator may type now.
type Command struct {
	For  string // "To continue it"
	Text string
}

// Commands returns the commands that continue or close a run that has stopped.
func Commands(r *runs.Record) []Command {
	if r.RefuseCopy() != nil {
		return []Command{{"To see its current state", advice.Command("fleet", "status", r.Fleet)}}
	}
	switch r.State {
	case runs.RunFailed, runs.RunStopped, runs.RunUnknown, runs.RunRefused:
		if r.IsOfEarlyBuild {
			return []Command{{"To close it, without undoing anything", advice.Command("abort", r.Identity.ID, "--confirm", runs.CloseText)}}
		}
		if r.TakenOverBy != nil {
			return []Command{{"To close it, without undoing anything", advice.Command("abort", r.Identity.ID)}}
		}
		return []Command{
			{"To continue it", advice.Command("resume", r.Identity.ID)},
			{"To clean up and close it", advice.Command("abort", r.Identity.ID)},
		}
	case runs.RunOK, runs.RunAborted:
		if len(r.LeftHooks) > 0 {
			return []Command{{"To finish its hooks, once the members serve", advice.Command("resume", r.Identity.ID)}}
		}
	}
	return nil
}
