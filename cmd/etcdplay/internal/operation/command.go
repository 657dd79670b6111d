package operation

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// CommandWith returns the command that plans or runs the playbook again, with these values as NAME=VALUE. It
// lacks inventory and cluster, which the console adds. A secret is replaced by VALUE.
func (op *Operation) CommandWith(values []string) string {
	words := []string{"run", op.Playbook}
	if op.Dry {
		words[0] = "plan"
	}
	for _, path := range op.VarsFiles {
		words = append(words, "--vars-file", path)
	}
	for _, v := range op.Vars {
		name, _, _ := strings.Cut(v, "=")
		switch {
		case slices.ContainsFunc(values, func(other string) bool { return strings.HasPrefix(other, name+"=") }):
		case slices.Contains(op.Invocation.Vars, v):
			words = append(words, "--var", v)
		default:
			words = append(words, "--var", name+"=VALUE")
		}
	}
	for _, v := range values {
		words = append(words, "--var", v)
	}
	if op.SkipHooks {
		words = append(words, "--skip-hooks")
	}
	return advice.Command(words...)
}
