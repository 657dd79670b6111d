package drill

import (
	"slices"
	"strings"
)

// foreseenLoss is what check says of a remedy.
type foreseenLoss struct {
	Revisions  int64    `json:"lost_revisions"` // also 0 if they cannot be counted
	NotCounted []string `json:"not_counted"`
}

// lossOutputs is what a recovery says at its end. Null is zero.
type lossOutputs struct {
	Revisions  struct{ Value int64 }  `json:"lost_revisions"`
	NotCounted struct{ Value string } `json:"not_counted"`
}

// judgeCount applies the rule Loss to the figures: a recovery of a cluster that did not serve reports what check has foreseen.
func (d *Drill) judgeCount(s *step, reported lossOutputs) {
	isRecovery := s.playbook == "restore-v3" || s.playbook == "recover-quorum-v3"
	if !isRecovery || s.status != "ok" || s.before > 0 {
		return
	}
	if !s.foreseen.matches(reported) {
		d.breach(Loss, "check has foreseen the loss %+v, but %s reports %+v", s.foreseen, s.playbook, reported)
	}
}

func (f foreseenLoss) matches(reported lossOutputs) bool {
	var doubts []string
	if _, list, hasList := strings.Cut(reported.NotCounted.Value, "Not counted: "); hasList {
		doubts = strings.Split(strings.TrimSuffix(list, "."), "; ")
	}
	// Only the run reads a backup, and so can tell which of these changes came after it.
	isChange := func(doubt string) bool { return strings.HasPrefix(doubt, "later changes of ") }
	foreseen := slices.DeleteFunc(slices.Clone(f.NotCounted), isChange)
	return f.Revisions == reported.Revisions.Value && strings.Join(foreseen, "; ") == strings.Join(slices.DeleteFunc(doubts, isChange), "; ")
}
