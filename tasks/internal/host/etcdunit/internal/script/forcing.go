package script

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// FindForcing returns why the scripts may force a new cluster on another way than the one that the
// interpreter has taken; "" if they cannot. host is asked for the files that the scripts name.
// forcesIfFailing reports whether the start may force a new cluster if it is followed with programs that fail.
func (t Chain) FindForcing(ctx context.Context, host conn.Reader, forcesIfFailing func() (bool, error)) (why string, err error) {
	texts := slices.Concat(t.Scripts, t.opened)
	doubted, doubt := texts, "cannot be evaluated: "+t.Broken
	if t.Broken == "" {
		var at string
		doubted, at = t.findUncertain(texts)
		doubt = "the start depends on the output of a command in " + at
	}
	named, denied, err := readNamedFiles(ctx, host, doubted)
	if err != nil {
		return "", err
	}
	for _, text := range slices.Concat(doubted, named) {
		if line := findForcingLine(text); line > 0 {
			return text.NameLine(line) + " mentions force-new-cluster, but " + doubt, nil
		}
	}
	if unsearched := cmp.Or(t.printed, denied); unsearched != "" {
		return describeUnread(unsearched), nil
	}
	if !slices.ContainsFunc(texts, func(s source.File) bool { return forcing.MatchString(withoutComments(s)) }) {
		return "", nil
	}
	forces, err := forcesIfFailing()
	if forces {
		return t.LastScript() + " forces a new cluster if a command that it runs fails", err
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

func withoutComments(s source.File) string { return comment.ReplaceAllString(s.Text, "") }

// findForcingLine returns the first line that may turn force-new-cluster on; 0 if there is none.
func findForcingLine(s source.File) int {
	return 1 + slices.IndexFunc(strings.Split(withoutComments(s), "\n"), func(line string) bool {
		return slices.ContainsFunc(setsForcing.FindAllStringSubmatch(line, -1), func(m []string) bool { return m[1] == "" || !off.MatchString(m[2]) })
	})
}

// readNamedFiles returns the small files whose paths are written in the texts, and the first such path that may not be read.
// Logs tell of earlier starts, and are left out.
func readNamedFiles(ctx context.Context, host conn.Reader, texts []source.File) (files []source.File, denied string, err error) {
	var paths []string
	for _, s := range texts {
		for _, p := range absolutePath.FindAllString(withoutComments(s), -1) {
			paths = lists.Union(paths, []string{path.Clean(p), path.Join("/", path.Dir(s.Path), p)}) // as in $HERE/env
		}
	}
	paths = slices.DeleteFunc(paths, func(p string) bool { return strings.HasPrefix(p, "/var/log/") || strings.HasSuffix(p, ".log") })
	if len(paths) == 0 {
		return nil, "", nil
	}
	named := lists.Map(paths, func(p string) *conn.Glance { return &conn.Glance{What: conn.Stat, Path: p} })
	conn.LookAt(ctx, host, named...)
	h := hostFiles{Reader: host}
	for _, f := range named {
		if f.Err == nil && f.Info.Mode.IsRegular() && f.Info.Size > 0 && f.Info.Size <= maxScriptSize {
			_, f.Err = h.readFile(ctx, f.Path)
		}
		switch { // other errors do not count: most of these are no files of settings
		case errors.Is(f.Err, conn.ErrUnreachable):
			return nil, "", f.Err
		case errors.Is(f.Err, fs.ErrPermission):
			denied = cmp.Or(denied, f.Path)
		}
	}
	return h.opened, denied, ctx.Err()
}
