package script

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// A script can make variables of output that etcdplay does not know, and etcd may then get any setting. Two tests look
// for that, because neither finds all cases:
//
//   - A search of the text finds the common forms, also in a branch that the interpreter has not taken.
//   - A trial finds any form in the branches that it takes. Follow interprets the script a second time, with an assignment
//     to trialVariable as all unknown output, and looks whether a variable gets that name.

// trialVariable has etcd's prefix, because a script may export only such variables.
const trialVariable = "ETCD_PLAY_OUTPUT"

var (
	// takesOutput matches code that makes variables of the output of a program.
	takesOutput = lazyregexp.New(`(^|[\s;(])(export|eval|source|\.) +"?([$<]\(|/dev/stdin)`)
	// takesVariable matches code that makes variables of the words in the variable that the group names.
	takesVariable = lazyregexp.New(`(?:^|[\s;(])(?:export|eval) +"?\$\{?(\w+)`)
)

// TakesOutput reports whether a script makes variables of the output of a program.
func (t Chain) TakesOutput() bool {
	if t.setsTrialVariable || takesOutput.MatchString(t.code) {
		return true
	}
	matches := takesVariable.FindAllStringSubmatch(t.code, -1)
	return slices.ContainsFunc(matches, func(m []string) bool { return t.mayHaveUnknownWords(m[1]) })
}

func (t Chain) mayHaveUnknownWords(variable string) bool {
	words := strings.Fields(t.values[variable])
	if len(words) == 0 { // a loop that reads lines leaves its variable empty
		return t.printed != "" || t.sought != ""
	}
	return slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, cmdline.Unknown) })
}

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

// needsTrial reports whether a trial may find something that the search of the text has not. A trial reads the host's
// files again.
func (t *follower) needsTrial() bool {
	mayTakeOutput := t.Broken == "" && t.usesOutput && t.computesNames
	return mayTakeOutput && !t.TakesOutput()
}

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
