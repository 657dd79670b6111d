package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// ListLost returns the names of the results that the line lacks, wholly or in part.
func (l DoneLine) ListLost() (names []string) {
	for _, path := range l.Results.Sensitive {
		name, _, _ := strings.Cut(strings.TrimPrefix(path, "."), "[")
		name, _, _ = strings.Cut(name, ".")
		if name != "status" { // the line has its own field for that
			names = lists.AppendNew(names, name)
		}
	}
	return names
}

// Recovery is how a lost result can be had again.
type Recovery int

const (
	NoRecovery Recovery = iota
	ByReading
	ByRunning  // only if the operator agrees
	ByPlanning // if the plan of the finished change predicts the value that has the recorded checksum
	ByOutputs  // of a called playbook, from the results of its tasks
)

// RecoveryOf returns how the lost results of a finished round can be had again.
func RecoveryOf(t *engine.Task, l DoneLine) Recovery {
	switch {
	case t.Call != nil:
		return ByOutputs
	case l.Effect == engine.Read:
		return ByReading
	case t.Type.IsCommand():
		return ByRunning
	case len(l.Sums) > 0 && t.Type.Role == engine.Plain:
		return ByPlanning
	}
	return NoRecovery
}

// SumLost sets the checksums of the results that the line lacks.
func (l *DoneLine) SumLost(results cty.Value) {
	l.Sums = map[string]secret.Sum{}
	for _, name := range l.ListLost() {
		if sum := sumOf(results.GetAttr(name)); sum != "" {
			l.Sums[name] = sum
		}
	}
}

// sumOf returns "" for a value that is not known.
func sumOf(v cty.Value) secret.Sum {
	plain, _ := v.UnmarkDeep()
	text, err := ctyjson.Marshal(plain, plain.Type())
	if err != nil {
		return ""
	}
	return secret.Sum(conn.HashText(string(text)))
}

// CompareLost returns the lost results that have another value in results, and those that cannot be compared.
func (l DoneLine) CompareLost(results cty.Value) (differing, unverified []string) {
	for _, name := range l.ListLost() {
		now := sumOf(results.GetAttr(name))
		switch {
		case now == "":
		case l.Sums[name] == "":
			unverified = append(unverified, name)
		case !l.Sums[name].Is(now):
			differing = append(differing, name)
		}
	}
	return differing, unverified
}

// DescribeNeed says in a sentence which lost results of a round are still needed; "" if none is.
func (r Rest) DescribeNeed(t *engine.Task, address string, lost []string) string {
	var needed, users []string
	for _, name := range lost {
		if due := r.FindUsers(t, []string{name}).Due; len(due) > 0 {
			needed = append(needed, address+"."+name)
			users = lists.AppendNew(users, due...)
		}
	}
	if len(needed) == 0 {
		return ""
	}
	return fmt.Sprintf("The run needs %s for %s, but the run journal has no sensitive results and no output of an interrupted command.",
		prose.List(needed), prose.List(users))
}

// RunAgainText is what the operator has to type to have a command run again. It holds for all rounds of the task.
func RunAgainText(address string) string { return "run " + evaluate.WithoutKeys(address) + " again" }

// IsRepeatable returns the argument repeatable with which a command was begun, and whether the playbook states it.
func (l IntentLine) IsRepeatable() (isRepeatable, isStated bool) {
	args, err := l.Args.Decode()
	if err != nil || !args.Type().IsObjectType() || slices.Contains(l.Args.Sensitive, ".") {
		return false, false
	}
	return evaluate.Bool(evaluate.Attributes(args)["repeatable"])
}
