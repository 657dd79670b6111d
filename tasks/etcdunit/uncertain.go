package etcdunit

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// findUncertain returns the texts whose effect on the host may differ from that in the interpreter, and the
// first line in which the output of a program decides something; nothing if there is no such line. Branches
// and loops in which output has no part are left out, since the interpreter has followed them as the host will.
func findUncertain(texts []source) (uncertain []source, at string) {
	printed := printedNames{}
	for _, s := range texts {
		file, err := syntax.NewParser().Parse(strings.NewReader(s.text), s.path)
		if err != nil {
			uncertain = append(uncertain, s) // a file of data
			continue
		}
		text := []byte(s.text)
		for _, stmt := range file.Stmts {
			if !printed.hasOutput(stmt) {
				if begin, end := stmt.Pos().Offset(), min(stmt.End().Offset(), uint(len(text))); isBranch(stmt) && begin < end {
					blank(text[begin:end])
				}
				continue
			}
			printed.addNames(stmt)
			for n := range syntax.Preorder(stmt) {
				if at == "" && printed.decides(n) {
					at = s.nameLine(int(n.Pos().Line()))
				}
			}
		}
		uncertain = append(uncertain, source{s.path, string(text)})
	}
	if at == "" {
		return nil, ""
	}
	return uncertain, at
}

func isBranch(s *syntax.Stmt) bool {
	switch s.Cmd.(type) {
	case *syntax.IfClause, *syntax.CaseClause, *syntax.BinaryCmd, *syntax.ForClause, *syntax.WhileClause:
		return true
	}
	return false
}

// blank replaces all but the ends of lines by spaces.
func blank(text []byte) {
	for i, c := range text {
		if c != '\n' {
			text[i] = ' '
		}
	}
}

// printedNames are the variables and functions that depend on the output of a program.
type printedNames map[string]bool

// addNames adds what a statement sets or declares.
func (p printedNames) addNames(s *syntax.Stmt) {
	for n := range syntax.Preorder(s) {
		if a, ok := n.(*syntax.Assign); ok && a.Name != nil {
			p[a.Name.Value] = true
		} else if f, ok := n.(*syntax.FuncDecl); ok {
			p[f.Name.Value] = true
		}
	}
}

// hasOutput reports whether the output of a program has a part in some code.
func (p printedNames) hasOutput(code syntax.Node) (has bool) {
	for n := range syntax.Preorder(code) {
		switch n := n.(type) {
		case *syntax.CmdSubst, *syntax.ProcSubst:
			has = true
		case *syntax.ParamExp:
			has = has || n.Param != nil && p[n.Param.Value]
		case *syntax.CallExpr:
			has = has || len(n.Args) > 0 && p[n.Args[0].Lit()]
		case *syntax.BinaryCmd:
			has = has || pipesIntoLoop(n)
		}
	}
	return has
}

func pipesIntoLoop(c *syntax.BinaryCmd) bool {
	_, loops := c.Y.Cmd.(*syntax.WhileClause)
	return loops && c.Op == syntax.Pipe
}

// decides reports whether output chooses a branch, a file to run, or variables in this node.
func (p printedNames) decides(n syntax.Node) bool {
	switch n := n.(type) {
	case *syntax.Assign:
		return n.Name == nil && p.hasOutput(n) // export $(…)
	case *syntax.BinaryCmd:
		return pipesIntoLoop(n)
	case *syntax.CaseClause:
		return p.hasOutput(n.Word)
	case *syntax.TestClause, *syntax.ArithmCmd, *syntax.WordIter:
		return p.hasOutput(n)
	case *syntax.CallExpr:
		return len(n.Args) > 0 && slices.Contains([]string{"[", "test", ".", "source", "eval", "env", "set"}, n.Args[0].Lit()) && p.hasOutput(n)
	}
	return false
}
