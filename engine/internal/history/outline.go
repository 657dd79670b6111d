package history

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// This file reads as little of run journals as it takes to decide what may be removed. There may be thousands.

// HostChange is an attempt to change a host, as the run journal has it. Its JSON is nil where nothing is recorded.
type HostChange struct {
	Type, Host           string
	Args, State, Results json.RawMessage
	// Changed says that the task is done, and has changed something. HadNoEffect says that it has failed without doing so.
	// If the process was killed in between, both are false.
	Changed, HadNoEffect bool
}

// ReadHostChanges reads a run as Runs does, and those of its changes whose lines contain one of the texts.
func ReadHostChanges(stateDir, id string, texts []string) (r *Record, changes []HostChange, err error) {
	r, err = readRunIn(stateDir, id, func(payloads []json.RawMessage) (*State, error) {
		if changes, err = listHostChanges(payloads, texts); err != nil {
			return nil, outcome.Errorf(outcome.ErrState, "run %s: %w", id, err)
		}
		return readLinesOfEnded(payloads)
	})
	return r, changes, err
}

// changeLine is what ReadHostChanges needs of an IntentLine, a DoneLine or a FailLine.
type changeLine struct {
	Task    string          `json:"task"`
	Type    string          `json:"type"`
	Effect  string          `json:"effect"`
	Host    string          `json:"host"`
	Changed bool            `json:"changed"`
	Args    journal.Value   `json:"args"`
	State   json.RawMessage `json:"state"`
	Results journal.Value   `json:"results"`
}

func listHostChanges(payloads []json.RawMessage, texts []string) (changes []HostChange, err error) {
	open := map[string]int{} // the index in changes, by task
	for _, p := range payloads {
		kind := KindOf(p)
		hasText := func(text string) bool { return bytes.Contains(p, []byte(text)) }
		isWanted := kind == "fail" || ((kind == "intent" || kind == "done") && slices.ContainsFunc(texts, hasText))
		if !isWanted {
			continue
		}
		var l changeLine
		if err := json.Unmarshal(p, &l); err != nil {
			return nil, err
		}
		i, isOpen := open[l.Task]
		switch {
		case l.Host == "" || l.Effect == string(engine.Read):
		case kind == "intent":
			open[l.Task] = len(changes)
			changes = append(changes, HostChange{Type: l.Type, Host: l.Host, Args: l.Args.Value, State: l.State})
		case kind == "fail" && isOpen:
			changes[i].HadNoEffect = l.Effect == string(EffectNone)
			if l.Effect != string(EffectUnknown) {
				delete(open, l.Task)
			}
		case kind == "done" && isOpen:
			changes[i].Changed, changes[i].Results = l.Changed, l.Results.Value
			delete(open, l.Task)
		case kind == "done":
			changes = append(changes, HostChange{Type: l.Type, Host: l.Host, Changed: l.Changed, Results: l.Results.Value})
		}
	}
	return changes, nil
}

// FindUser returns the ID of an unfinished run with a variable that names the run id: by that ID, as for undo-restore,
// or by a path that contains it. It returns "" if there is none, and reads only the end of a finished run journal.
func FindUser(stateDir, id string) string {
	namesRun := func(in RecordedInput) bool {
		v, _ := in.Value.Unmark()
		return v.Type() == cty.String && !v.IsNull() && strings.Contains(v.AsString(), id)
	}
	ids, _ := runIDs(stateDir) // a folder that cannot be read shows no runs
	for _, other := range ids {
		if other == id || hasEndLine(Folder(stateDir, other)) {
			continue
		}
		if r, err := ReadBriefly(stateDir, other); err == nil && r.State != RunOK && r.State != RunAborted && slices.ContainsFunc(r.Inputs, namesRun) {
			return other
		}
	}
	return ""
}

// hasEndLine reports whether a run journal is seen to end with a whole EndLine. It does not see a very long one.
func hasEndLine(dir string) bool {
	f, err := os.Open(filepath.Join(dir, "journal"))
	if err != nil {
		return false
	}
	defer f.Close() // read only
	info, err := f.Stat()
	if err != nil {
		return false
	}
	tail := make([]byte, min(info.Size(), 16<<10))
	if _, err := f.ReadAt(tail, info.Size()-int64(len(tail))); err != nil {
		return false
	}
	lines, isWhole := bytes.CutSuffix(tail, []byte("\n"))
	_, last, hasSeveral := bytes.CutLast(lines, []byte("\n"))
	if !isWhole || !hasSeveral {
		return false
	}
	payload := bytes.IndexByte(last, '{')
	return payload >= 0 && KindOf(last[payload:]) == "end"
}
