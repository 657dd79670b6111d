package script

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// A guard ends a script unless a condition holds, and has no other branch:
//
//	[ "$(id -u)" = 0 ] || exit 1
//
// The interpreter does not know the output of programs, so it may take that exit where the host
// does not. It goes on instead: if etcd starts at all, it does so with the settings that follow.

// guardMark is the word that markGuards puts before the last command of a guard.
const guardMark = "\uFFFA"

// markGuards marks the command by which each guard ends the script: exit, or a function that ends with it.
func markGuards(file *syntax.File) {
	exits := []string{"exit"}
	syntax.Walk(file, func(n syntax.Node) bool {
		var end *syntax.CallExpr
		switch n := n.(type) {
		case *syntax.FuncDecl:
			if findExit(exits, n.Body) != nil {
				exits = append(exits, n.Name.Value)
			}
		case *syntax.IfClause:
			if len(n.Cond) > 0 && n.Else == nil {
				end = findExit(exits, n.Then...)
			}
		case *syntax.BinaryCmd:
			if n.Op == syntax.AndStmt || n.Op == syntax.OrStmt {
				end = findExit(exits, n.Y)
			}
		}
		if end != nil {
			end.Args = slices.Insert(end.Args, 0, newWord(guardMark))
		}
		return true
	})
}

// findExit returns the last of some commands if it is one of exits. It returns nil if one of them
// may do more than report: if it sets a variable, or runs a path, which may be the next script.
func findExit(exits []string, body ...*syntax.Stmt) (end *syntax.CallExpr) {
	for _, s := range body {
		switch c := s.Cmd.(type) {
		case *syntax.Block:
			end = findExit(exits, c.Stmts...)
		case *syntax.CallExpr:
			end = c
		default:
			end = nil
		}
		if end == nil || len(end.Args) == 0 || end.Args[0].Lit() == "" || strings.Contains(end.Args[0].Lit(), "/") {
			return nil
		}
	}
	if end == nil || !slices.Contains(exits, end.Args[0].Lit()) {
		return nil
	}
	return end
}
