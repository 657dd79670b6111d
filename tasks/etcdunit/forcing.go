package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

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
	t := s.chain
	texts := slices.Concat(t.scripts, t.opened)
	doubted, doubt := texts, "cannot be evaluated: "+t.broken
	if t.broken == "" {
		var at string
		doubted, at = t.findUncertain(texts)
		doubt = "the start depends on the output of a command in " + at
	}
	if doubted, err = addNamedFiles(ctx, t.host, doubted); err != nil {
		return "", err
	}
	for _, text := range doubted {
		if line := text.findForcingLine(); line > 0 {
			return text.nameLine(line) + " mentions force-new-cluster, but " + doubt, nil
		}
	}
	if !slices.ContainsFunc(texts, func(s source) bool { return forcing.MatchString(s.withoutComments()) }) {
		return "", nil
	}
	otherwise, err := startFailing()
	if by, why := otherwise.ForcesNewCluster(); by != "" || why != "" {
		return s.lastScript() + " forces a new cluster if a command that it runs fails", err
	}
	return "", err
}

var (
	comment = lazyregexp.New(`(?m)(^|[ \t])#.*`)
	forcing = lazyregexp.New(`(?i)force[-_]new[-_]cluster`)
	// setsForcing matches the flag alone, or flag, variable or key with a value.
	setsForcing  = lazyregexp.New(`(?i)-force-new-cluster(?:["'\s;)]|$)|force[-_]new[-_]cluster(:?=|["']?:\s+|":)([^\s;,]*)`)
	off          = lazyregexp.New(`(?i)^["']?(\$\{\w+:?[-=])?(false|0|)["'}]*$`)
	absolutePath = lazyregexp.New(`(/[\w.@+-]+)+`)
)

func (s source) withoutComments() string { return comment.ReplaceAllString(s.text, "") }

func (s source) nameLine(line int) string {
	if s.path == "" {
		return "ExecStart= of the unit"
	}
	return fmt.Sprintf("%s:%d", s.path, line)
}

// findForcingLine returns the first line that may turn force-new-cluster on; 0 if there is none.
func (s source) findForcingLine() int {
	return 1 + slices.IndexFunc(strings.Split(s.withoutComments(), "\n"), func(line string) bool {
		return slices.ContainsFunc(setsForcing.FindAllStringSubmatch(line, -1), func(m []string) bool { return m[1] == "" || !off.MatchString(m[2]) })
	})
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
	if len(paths) == 0 {
		return texts, nil
	}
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
