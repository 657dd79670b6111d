package script

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// execution is what the interpreter has done in the scripts of a chain.
type execution struct {
	calls  map[syntax.Pos]bool // where it has run a command
	values map[string]string   // of the variables, at the end
}

// findUncertain returns the texts whose effect on the host may differ from that in the interpreter, and the
// first line in which the output of a program decides something; nothing if there is no such line. If output has
// no part in a branch or loop, and the interpreter has come to it, it has followed it as the host will. Then only
// the values that it has left are uncertain.
func (c execution) findUncertain(texts []source.File) (uncertain []source.File, at string) {
	printed := printedNames{}
	for _, s := range texts {
		file, err := syntax.NewParser().Parse(strings.NewReader(s.Text), s.Path)
		if err != nil {
			uncertain = append(uncertain, s) // a file of data
			continue
		}
		var text strings.Builder
		copied, last, reached := 0, c.findLastCall(file), true
		for _, stmt := range file.Stmts {
			begin, end := int(stmt.Pos().Offset()), min(int(stmt.End().Offset()), len(s.Text))
			if !printed.hasOutput(stmt) {
				if reached && isBranch(stmt) && copied <= begin && begin < end {
					text.WriteString(s.Text[copied:begin] + c.listValues(stmt) + strings.Repeat("\n", strings.Count(s.Text[begin:end], "\n")))
					copied = end
				}
				continue
			}
			reached = reached && last.After(stmt.End())
			printed.addNames(stmt)
			for n := range syntax.Preorder(stmt) {
				if at == "" && printed.decides(n) {
					at = s.NameLine(int(n.Pos().Line()))
				}
			}
		}
		uncertain = append(uncertain, source.File{Path: s.Path, Text: text.String() + s.Text[copied:]})
	}
	if at == "" {
		return nil, ""
	}
	return uncertain, at
}

// findLastCall returns the position of the last command of a file that the interpreter has run.
func (c execution) findLastCall(file *syntax.File) (last syntax.Pos) {
	for n := range syntax.Preorder(file) {
		if call, ok := n.(*syntax.CallExpr); ok && len(call.Args) > 0 && c.calls[call.Args[0].Pos()] {
			last = call.Args[0].Pos()
		}
	}
	return last
}

// listValues returns the variables that a statement may set, with their values, in one line.
func (c execution) listValues(s *syntax.Stmt) (line string) {
	for n := range syntax.Preorder(s) {
		if a, ok := n.(*syntax.Assign); ok && a.Name != nil {
			line += a.Name.Value + "=" + strings.Join(strings.Fields(c.values[a.Name.Value]), " ") + " "
		}
	}
	return line
}

func isBranch(s *syntax.Stmt) bool {
	switch s.Cmd.(type) {
	case *syntax.IfClause, *syntax.CaseClause, *syntax.BinaryCmd, *syntax.ForClause, *syntax.WhileClause:
		return true
	}
	return false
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
			has = has || (n.Param != nil && p[n.Param.Value])
		case *syntax.CallExpr:
			has = has || (len(n.Args) > 0 && p[n.Args[0].Lit()])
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
