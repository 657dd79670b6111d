package script

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/etcdunit/internal/cmdline"
)

// A script can make variables of output that etcdplay does not know, and etcd may then get any setting. A shell has
// too many ways to do that for a search of the text. So Follow interprets such a script a second time, as a trial in
// which all unknown output is an assignment to trialVariable, and looks whether a variable gets that name.

const trialVariable = "ETCDPLAY_OUTPUT"

// takesOutput matches the most common forms. It also finds them in a branch that the interpreter has not taken.
var takesOutput = lazyregexp.New(`(^|[\s;(])(export|eval|source|\.) +"?[$<]\(`)

// TakesOutput reports whether a script makes variables of the output of a program.
func (t Chain) TakesOutput() bool { return t.setsTrialVariable || takesOutput.MatchString(t.code) }

// unknownText returns what stands for the content of a file, or the output of a program, that etcdplay cannot know.
func (g Guess) unknownText() string {
	if g.isTrial {
		return trialVariable + "=" + cmdline.Unknown + "\n"
	}
	return cmdline.Unknown + "\n"
}

// noteVariable notes whether the name of a variable comes from the output of a trial. A script may add a prefix.
func (t *follower) noteVariable(name string) {
	if strings.Contains(name, trialVariable) {
		t.setsTrialVariable = true
	}
}

// needsTrial reports whether a trial may find something. A trial reads the host's files again.
func (t *follower) needsTrial() bool { return t.Broken == "" && t.usesOutput && t.computesNames }

// computesNames reports whether a script may set variables whose names are not written in its text.
func computesNames(file *syntax.File) bool {
	for n := range syntax.Preorder(file) {
		switch n := n.(type) {
		case *syntax.Assign:
			if n.Name == nil && n.Value.Lit() == "" { // an operand of export or declare, and not an option
				return true
			}
		case *syntax.CallExpr:
			if len(n.Args) > 0 && slices.Contains([]string{"eval", "source", "."}, n.Args[0].Lit()) {
				return true
			}
		}
	}
	return false
}
