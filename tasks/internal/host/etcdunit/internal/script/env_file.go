package script

import (
	"maps"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// inlineEnvFiles turns `--env-file <(…)` into cmdline.InlinedFile and the output of the commands. The interpreter would
// pass the name of a pipe that nothing reads.
func inlineEnvFiles(n syntax.Node) bool {
	call, ok := n.(*syntax.CallExpr)
	if !ok {
		return true
	}
	followsOption := false
	for _, word := range call.Args {
		last := len(word.Parts) - 1
		before := (&syntax.Word{Parts: word.Parts[:last]}).Lit()
		isValue := before == "--env-file=" || (followsOption && last == 0)
		if pipe, ok := word.Parts[last].(*syntax.ProcSubst); ok && isValue && pipe.Op == syntax.CmdIn {
			output := &syntax.CmdSubst{Stmts: pipe.Stmts}
			word.Parts[last] = &syntax.DblQuoted{Parts: []syntax.WordPart{&syntax.Lit{Value: cmdline.InlinedFile}, output}}
		}
		followsOption = word.Lit() == "--env-file"
	}
	return true
}

// listVariables returns what env(1) prints.
func listVariables(env map[string]string) string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(env)) {
		text.WriteString(name + "=" + env[name] + "\n")
	}
	return text.String()
}
