package script

import (
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// Chain is the sequence of processes from a unit's command to etcd.
type Chain struct {
	execution
	Steps    []cmdline.Process // the first is the unit's, the last runs etcd
	Scripts  []source.File     // the scripts that were read
	opened   []source.File     // the files that they have read
	Binaries []string          // programs that are too large for a script, and no links
	code     string            // of the scripts, without comments
	Dir      string            // the working directory of the last step; "" for a Direct chain
	Broken   string            // why a script could not be evaluated; "" if all were
	unreadPaths

	setsTrialVariable bool // see TakesOutput
}

// LastStep returns the last process that is known: etcd, or a program that starts it.
func (t Chain) LastStep() cmdline.Process {
	if len(t.Steps) == 0 {
		return cmdline.Process{}
	}
	return t.Steps[len(t.Steps)-1].Launched()
}

// LastScript returns the last script that runs before etcd.
func (t Chain) LastScript() string {
	if n := len(t.Scripts); n > 0 && t.Scripts[n-1].Path != "" {
		return t.Scripts[n-1].Path
	}
	return "ExecStart= of the unit"
}

// MentionsEtcd reports whether anything suggests that the unit runs etcd, or its program is not known.
// env has the variables that etcd would get.
func (t Chain) MentionsEtcd(env map[string]string) bool {
	for name := range env {
		if strings.HasPrefix(name, "ETCD_") {
			return true
		}
	}
	return t.Broken != "" || strings.Contains(t.code, "etcd") || slices.ContainsFunc(t.Steps, func(p cmdline.Process) bool {
		return slices.ContainsFunc(p.Argv, func(w string) bool { return strings.Contains(w, "etcd") }) || strings.Contains(p.Argv[0], cmdline.Unknown)
	})
}

// Programs returns the programs that have to exist on the host, from the unit's to etcd.
func (t Chain) Programs(etcd string) (all []string) {
	for _, p := range t.Steps {
		all = append(all, p.Argv[0], p.Launched().Argv[0])
	}
	return slices.DeleteFunc(lists.Union(all, []string{etcd}), func(p string) bool {
		isRelative := strings.Contains(p, "/") && !path.IsAbs(p) // to where a script is by then
		return p == "" || isComputed(p) || isRelative
	})
}
