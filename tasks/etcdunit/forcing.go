package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// ForcesNewCluster returns the setting by which this start would force a new cluster,
// which removes all other members; "" if none does. If this cannot be determined, why is
// the reason, else "".
func (s Start) ForcesNewCluster() (by, why string) {
	set, why := s.Setting("force-new-cluster")
	// A value that is neither true nor false keeps etcd from starting at all.
	on, err := strconv.ParseBool(set.Value)
	switch {
	case why != "":
		return "", why
	case set.Name != "" && set.Value != "" && (on || err != nil):
		return set.String(), ""
	}
	return "", s.whyMayForce
}

// findForcing returns why the scripts may force a new cluster on another way than the one that the
// interpreter has taken; "" if they cannot. startFailing reads the start again, with programs that fail.
func (s Start) findForcing(ctx context.Context, startFailing func() (Start, error)) (why string, err error) {
	t := s.trail
	texts := slices.Concat(t.scripts, t.opened)
	var doubt string
	switch {
	case t.broken != "":
		doubt = "cannot be evaluated: " + t.broken
	case decidesByOutput(texts):
		doubt = "the start depends on the output of a program"
	}
	if doubt != "" {
		if texts, err = addNamedFiles(ctx, t.host, texts); err != nil {
			return "", err
		}
	}
	i := slices.IndexFunc(texts, source.mentionsForcing)
	switch {
	case i < 0:
		return "", nil
	case doubt != "":
		return cmp.Or(texts[i].path, s.lastScript()) + " mentions force-new-cluster, but " + doubt, nil
	}
	otherwise, err := startFailing()
	if by, why := otherwise.ForcesNewCluster(); by != "" || why != "" {
		return s.lastScript() + " forces a new cluster if a program that it runs fails", err
	}
	return "", err
}

var (
	comment      = lazyregexp.New(`(?m)(^|\s)#.*`)
	forcing      = lazyregexp.New(`(?i)force[-_]new[-_]cluster`)
	notForcing   = lazyregexp.New(`(?i)force[-_]new[-_]cluster["']?\s*[=:]\s*["']?(false|0)\b`)
	absolutePath = lazyregexp.New(`(/[\w.@+-]+)+`)
)

func (s source) withoutComments() string { return comment.ReplaceAllString(s.text, "") }

// mentionsForcing reports whether a text has the setting outside of comments, and does not just turn it off.
func (s source) mentionsForcing() bool {
	return forcing.MatchString(notForcing.ReplaceAllString(s.withoutComments(), ""))
}

// addNamedFiles adds the small files whose paths are written in the texts. Logs tell of earlier starts, and are left out.
func addNamedFiles(ctx context.Context, host conn.Reader, texts []source) ([]source, error) {
	if f, ok := host.(*editedFiles); ok { // they are no files of the configuration, which an edit may change
		host = &editedFiles{fileCache: f.fileCache, edits: f.edits}
	}
	var paths []string
	for _, s := range texts {
		for _, p := range absolutePath.FindAllString(s.withoutComments(), -1) {
			paths = lists.Union(paths, []string{path.Clean(p), path.Join("/", path.Dir(s.path), p)}) // as in $HERE/env
		}
	}
	paths = slices.DeleteFunc(paths, func(p string) bool { return strings.HasPrefix(p, "/var/log/") || strings.HasSuffix(p, ".log") })
	named := lists.Map(paths, func(p string) *conn.Glance { return &conn.Glance{What: conn.Stat, Path: p} })
	conn.LookAt(ctx, host, named...)
	h := hostFiles{Reader: host}
	for _, f := range named {
		if f.Err == nil && f.Info.Mode.IsRegular() && f.Info.Size > 0 && f.Info.Size <= maxScriptSize {
			_, f.Err = h.readFile(ctx, f.Path)
		}
		if errors.Is(f.Err, conn.ErrUnreachable) { // other errors do not count: most of these are no files of settings
			return nil, f.Err
		}
	}
	return append(texts, h.opened...), ctx.Err()
}

// decidesByOutput reports whether the output of a program may choose a branch, a file to run, or variables.
func decidesByOutput(texts []source) (decides bool) {
	printed := map[string]bool{} // the variables that hold output
	hasOutput := func(n syntax.Node) (has bool) {
		for n := range syntax.Preorder(n) {
			_, runs := n.(*syntax.CmdSubst)
			_, pipes := n.(*syntax.ProcSubst)
			p, ok := n.(*syntax.ParamExp)
			has = has || runs || pipes || ok && p.Param != nil && printed[p.Param.Value]
		}
		return has
	}
	for _, s := range texts {
		file, err := syntax.NewParser().Parse(strings.NewReader(s.text), s.path)
		if err != nil {
			continue // a file of data
		}
		for n := range syntax.Preorder(file) {
			switch n := n.(type) {
			case *syntax.Assign:
				if n.Name != nil && hasOutput(n) {
					printed[n.Name.Value] = true
				}
				decides = decides || n.Name == nil && hasOutput(n) // export $(…)
			case *syntax.BinaryCmd:
				_, reads := n.Y.Cmd.(*syntax.WhileClause)
				decides = decides || reads && n.Op == syntax.Pipe
			case *syntax.CaseClause:
				decides = decides || hasOutput(n.Word)
			case *syntax.TestClause, *syntax.ArithmCmd, *syntax.WordIter:
				decides = decides || hasOutput(n)
			case *syntax.CallExpr:
				if len(n.Args) > 0 && slices.Contains([]string{"[", "test", ".", "source", "eval", "env", "set"}, n.Args[0].Lit()) {
					decides = decides || hasOutput(n)
				}
			}
		}
	}
	return decides
}
