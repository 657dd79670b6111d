//go:build linux

package supervisor

import (
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/internal/program"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// findProgram looks a program up, first in the root directory of the host, then on this
// machine, whose own installed etcd is none of the host's.
func (m *machine) findProgram(name string) (string, error) {
	candidates := []string{name}
	if !strings.Contains(name, "/") {
		candidates = nil
		for _, dir := range filepath.SplitList(program.Path) {
			candidates = append(candidates, filepath.Join(dir, name))
		}
	}
	for _, c := range candidates {
		if p := m.findOwn(c); p != "" {
			return p, nil
		}
	}
	for _, c := range candidates {
		if isEtcd(c) && slices.Contains(filepath.SplitList(program.Path), path.Dir(c)) {
			continue
		}
		if program.IsExecutable(c) {
			return c, nil
		}
	}
	return "", &fs.PathError{Op: "exec", Path: name, Err: fs.ErrNotExist}
}

// findOwn returns what to start on this machine for a program of the host; "" if the host has
// none at that path.
func (m *machine) findOwn(name string) string {
	if slices.Contains(Refused, path.Base(name)) {
		name = path.Join("/", RefusedDir, path.Base(name))
	}
	p, err := m.root.Resolve(path.Clean(name))
	if err != nil || !program.IsExecutable(p) {
		return ""
	}
	if isEtcd(name) || isEtcd(p) {
		return m.viaEtcdRunner(p)
	}
	return p
}

// scriptPath matches an absolute path in the text of a shell, where a word can begin.
var scriptPath = lazyregexp.New(`(^|[\s"'` + "`" + `(;&|])(/[\w./+-]+)`)

// mapScript returns the argv of a command. In the text of sh -c and bash -c, it replaces the
// paths of programs in the root directory of the host: the shell looks them up on this
// machine.
func (m *machine) mapScript(argv []string) []string {
	if name := path.Base(argv[0]); len(argv) < 3 || argv[1] != "-c" || name != "sh" && name != "bash" {
		return argv
	}
	argv = slices.Clone(argv)
	argv[2] = scriptPath.ReplaceAllStringFunc(argv[2], func(found string) string {
		start := strings.Index(found, "/")
		if p := m.findOwn(found[start:]); p != "" {
			return found[:start] + p
		}
		return found
	})
	return argv
}
