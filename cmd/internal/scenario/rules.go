package scenario

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/lockedfile"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// Variable is in the environment of each command of a scenario. Its value is a Sandbox.
const Variable = "ETCDPLAY_SCENARIO"

// Sandbox is the folder of a scenario's sandbox.
type Sandbox string

// Kind is what a rule does.
type Kind string

const (
	Stub        Kind = "stub"          // answers a command or a request
	Fail        Kind = "fail"          // lets a task fail before it does anything
	Crash       Kind = "crash"         // kills the process when a task has done its work, before that is recorded
	CrashBefore Kind = "crash -before" // kills it when the task is recorded as begun, and has done nothing
)

// Rule is one order of a script. Of several that fit, the last one counts.
type Rule struct {
	Kind    Kind
	Pattern string // of a Stub, a regular expression for Call.Line; else the address of a task
	Code    int    // of a Stub: the exit code, or the status of HTTP
	Text    string // the output, the body, or the message of the failure
	Times   int    // how often it applies; 0 means always
	Used    int
	Lifted  bool
}

// Call is a command or a request that a task has tried.
type Call struct {
	Line    string   // `HOST: COMMAND`, or `METHOD URL BODY`
	Details []string // environment and input, or headers
}

// State is what the processes of a scenario share.
type State struct {
	Rules []Rule
	Calls []Call // that the script has not read yet
}

// File is where the state is. It is missing before the first Update.
func (s Sandbox) File() string { return filepath.Join(string(s), "scenario.json") }

// Inventory is a link to the inventory of the scenario, which is in the copy of the site.
func (s Sandbox) Inventory() string { return filepath.Join(string(s), "scenario.hcl") }

// Update calls change with the state, and saves it. Other processes wait meanwhile.
func (s Sandbox) Update(change func(*State)) error {
	err := lockedfile.Transform(s.File(), func(old []byte) ([]byte, error) {
		var state State
		if len(old) > 0 {
			if err := json.Unmarshal(old, &state); err != nil {
				return nil, err
			}
		}
		change(&state)
		return json.Marshal(state)
	})
	if err != nil {
		return fmt.Errorf("the rules of the scenario in $%s: %w", Variable, err)
	}
	return nil
}

// take returns the last rule that fits and is not used up, and counts its use. It is zero if there is none.
func (s *State) take(fits func(Rule) bool) Rule {
	for i, r := range slices.Backward(s.Rules) {
		if !r.Lifted && (r.Times == 0 || r.Used < r.Times) && fits(r) {
			s.Rules[i].Used++
			return r
		}
	}
	return Rule{}
}

func (r Rule) answers(line string) bool {
	matches, _ := regexp.MatchString(r.Pattern, line) // the script has compiled it
	return r.Kind == Stub && matches
}

// concerns reports whether the rule is about the task at an address. The rule may leave out the tasks
// that call it, and the key of any loop.
func (r Rule) concerns(address string) bool {
	want, have := splitAddress(r.Pattern), splitAddress(address)
	return r.Kind != Stub && len(want) <= len(have) && slices.EqualFunc(want, have[len(have)-len(want):], func(w, h string) bool {
		return w == h || w == runs.WithoutKeys(h)
	})
}

// splitAddress returns the calling tasks and the task itself. A key may have a slash in it.
func splitAddress(address string) (steps []string) {
	step := ""
	for part := range strings.SplitSeq(address, "/") {
		if step += part; strings.Count(strings.ReplaceAll(step, `\"`, ""), `"`)%2 == 1 {
			step += "/"
			continue
		}
		steps, step = append(steps, step), ""
	}
	if step != "" {
		steps = append(steps, step)
	}
	return steps
}
