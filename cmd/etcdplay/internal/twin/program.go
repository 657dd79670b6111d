package twin

import (
	_ "embed"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/shellword"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// starter is how the unit of a host starts etcd.
type starter int

const (
	startsEtcd      starter = iota // the unit runs a program called etcd, perhaps through a shell
	startsWrapper                  // it runs a program that starts a container, as on Container Linux
	startsContainer                // it runs docker or the like
	startsScript                   // it runs a script that runs etcd
)

var (
	containerStarters = []string{"docker", "podman", "nerdctl"}
	etcdInText        = lazyregexp.New(`(/[\w./+-]*/etcd)(?:["'\s;]|$)`)
)

// containerProgram is where the images of etcd have it.
const containerProgram = "/usr/local/bin/etcd"

// starter returns how the unit starts etcd, and where a sandbox has to have its etcd for that.
func (h *Host) starter() (kind starter, program string) {
	argv := h.Start.Argv
	if len(argv) == 0 {
		return startsEtcd, ""
	}
	if !etcdunit.TraitsOf(h.Unit.Name).IsUnit { // see replaceManifest
		return startsEtcd, containerProgram
	}
	if slices.ContainsFunc(argv, func(w string) bool { return slices.Contains(containerStarters, path.Base(w)) }) {
		return startsContainer, containerProgram
	}
	if found := etcdInText.FindStringSubmatch(strings.Join(argv, " ")); found != nil {
		return startsEtcd, path.Clean(found[1])
	}
	if _, inImage := h.Start.Image(); inImage {
		return startsWrapper, argv[0]
	}
	return startsScript, h.Start.Program()
}

// program returns where the sandbox installs etcd on each host, and whether units give it the version
// as the tag of an image.
func (c *Cluster) program() (file string, image bool) {
	first := c.FirstWithEtcd()
	if first == nil {
		return containerProgram, false
	}
	kind, file := first.starter()
	return file, kind == startsWrapper || kind == startsContainer
}

// installProgram has etcd where the unit of the host starts it. A host whose program is missing has
// none in the sandbox either.
func (c *installation) installProgram(h *Host, r root) error {
	common, _ := c.program()
	kind, own := h.starter()
	if own == "" {
		return nil
	}
	if first := h.Start.Argv[0]; kind != startsEtcd && !h.hasProgram(first) || kind == startsEtcd && !h.hasProgram(own) {
		return os.Remove(r.path(common))
	}
	if own != common {
		if err := os.MkdirAll(filepath.Dir(r.path(own)), 0o755); err != nil {
			return err
		}
		if err := os.Rename(r.path(common), r.path(own)); err != nil {
			return err
		}
	}
	switch kind {
	case startsContainer:
		i := slices.IndexFunc(h.Start.Argv, func(w string) bool { return slices.Contains(containerStarters, path.Base(w)) })
		return r.write(h.Start.Argv[i], containerText, 0o755)
	case startsScript:
		return r.write(h.Start.Argv[0], []byte(c.names.text(h.Spec.Name, h.startScript())), 0o755)
	}
	return nil
}

func (h *Host) hasProgram(p string) bool {
	return slices.Contains(h.programs, p) || slices.Contains(h.programs, path.Clean(p))
}

// containerText takes the place of the program that starts a container.
//
//go:embed container.sh
var containerText []byte

// startScript returns a script that starts etcd as that of the host does, without anything else that
// it does.
func (h *Host) startScript() string {
	var b strings.Builder
	b.WriteString("#!/bin/sh\n# Starts etcd as the script of the real host does.\n")
	for _, name := range slices.Sorted(maps.Keys(h.Start.Env)) {
		if value := h.Start.Env[name]; strings.HasPrefix(name, "ETCD_") && !h.setsVariable(name) {
			fmt.Fprintf(&b, "export %s=%s\n", name, shellword.Quote(value))
		}
	}
	fmt.Fprintf(&b, `exec "$SANDBOX_PROGRAMS%s"`, h.Start.Program())
	args := h.Start.Args
	given := h.Start.Argv[1:]
	if n := len(args) - len(given); n >= 0 && slices.Equal(args[n:], given) {
		args = args[:n]
	} else {
		given = nil
	}
	for _, a := range args {
		b.WriteString(" " + shellword.Quote(a))
	}
	if given != nil {
		b.WriteString(` "$@"`)
	}
	return b.String() + "\n"
}

// setsVariable reports whether the unit itself or one of its files sets a variable.
func (h *Host) setsVariable(name string) bool {
	return slices.ContainsFunc(h.files, func(f etcdunit.File) bool {
		return f.Kind != etcdunit.Script && strings.Contains(f.Before, name+"=")
	})
}
