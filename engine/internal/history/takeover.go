package history

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Takeover names the run that has taken another run over.
type Takeover struct {
	RunID    string    `json:"run"` // "" if that is no longer known
	User     string    `json:"user,omitempty"`
	Machine  string    `json:"machine,omitempty"`
	Playbook string    `json:"playbook,omitempty"`
	At       time.Time `json:"at,omitzero"`
	// IsCopy says that RunID is the same run, which was resumed or aborted from a copy of its directory.
	IsCopy bool `json:"is_copy,omitempty"`
}

// String returns the rest of a sentence whose subject is the run that was taken over.
func (t Takeover) String() string {
	if t.RunID == "" {
		return "may have been taken over by a run that is no longer recorded"
	}
	if t.IsCopy {
		return "was continued from another copy of its run journal by " + t.User + prose.OnHost(t.Machine)
	}
	return "was taken over by run " + t.RunID + " (" + t.Playbook + ") of " + t.User + prose.OnHost(t.Machine)
}

// takeoverName is the file in a run's directory that remembers its takeover, for commands that contact no host. It is
// not a line of the run journal, because check learns of takeovers too, and holds no lock.
const takeoverName = "taken-over"

// RememberTakeover stores the takeover of a run, if dir is there as its directory.
func RememberTakeover(dir string, t *Takeover) {
	if t == nil || ReadTakeover(dir) != nil {
		return
	}
	if text, err := json.Marshal(t); err == nil {
		_ = journal.ReplaceFile(filepath.Join(dir, takeoverName), text) // resume and abort also ask the hosts
	}
}

// ReadTakeover returns nil unless this machine has learned of a takeover of the run in dir.
func ReadTakeover(dir string) *Takeover {
	text, err := os.ReadFile(filepath.Join(dir, takeoverName))
	if err != nil {
		return nil
	}
	var t Takeover
	_ = json.Unmarshal(text, &t) // a damaged file only describes less
	return &t
}

// addTakeover completes the record of a run that was taken over.
func (r *Record) addTakeover() {
	if r.State == RunOK {
		return
	}
	r.TakenOverBy = ReadTakeover(r.Dir)
	if r.TakenOverBy != nil && r.Failure != nil {
		r.Failure.Message = strings.TrimSuffix(r.Failure.Message, resumeChecks)
	}
}

// SumUpChanges reports whether the run may have changed something, and whether a change may remain because no rescue
// has followed it. Finished hooks do not count, nor do the task types for which isApart is true.
func (f *State) SumUpChanges(isApart func(taskType string) bool) (hasChanged, mayRemain bool) {
	if len(f.Open) > 0 || len(f.Pairs.ListLeft()) > 0 {
		return true, true
	}
	isRescue := func(a Attempt) bool { return a.Done != nil && a.Done.Changed && a.Done.Place == engine.InRescue }
	for i, a := range f.Attempts {
		l := a.intent
		isChange := (l.Effect == engine.Change || l.Effect == engine.Destroy) && !isApart(l.Type)
		if !isChange || a.Fail.Effect == EffectNone || l.Place != engine.InPhase || evaluate.IsHook(l.Task) {
			continue
		}
		if f.IsDone(l.Task) || !slices.ContainsFunc(f.Attempts[i:], isRescue) {
			return true, true
		}
		hasChanged = true
	}
	return hasChanged, false
}

// IsRescuing reports whether a rescue or a way back was begun and not finished.
func (f *State) IsRescuing() bool {
	for _, l := range f.Phases {
		if l.State == PhaseRescuing {
			return true
		}
	}
	return f.WayBack.IsUnfinished()
}
