package cmdline

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

// launchers are programs that run another one, which is among their arguments.
var launchers = []string{
	"chpst", "chrt", "daemonize", "dumb-init", "gosu", "ionice", "nice", "nohup", "numactl", "prlimit", "runuser", "setpriv", "setsid", "setuidgid",
	"stdbuf", "su", "su-exec", "sudo", "systemd-cat", "taskset", "timeout", "tini",
}

// maxLaunchers is how many launchers may start each other in turn.
const maxLaunchers = 5

// Launched returns the process that runs in the end if this one is env(1) or a launcher, such
// as setpriv or nice; else the process itself.
func (p Process) Launched() Process {
	for range maxLaunchers {
		next := p.WithoutEnv().withoutLauncher()
		if slices.Equal(next.Argv, p.Argv) {
			break
		}
		p = next
	}
	return p
}

// WithoutEnv returns the process without a leading env(1), whose effect it applies.
func (p Process) WithoutEnv() Process {
	if path.Base(p.Argv[0]) != "env" {
		return p
	}
	env := maps.Clone(p.Env)
	for i := 1; i < len(p.Argv); i++ {
		w := p.Argv[i]
		name, value, assigned := strings.Cut(w, "=")
		switch {
		case w == "-i", w == "-", w == "--ignore-environment":
			clear(env)
		case (w == "-u" || w == "--unset") && i+1 < len(p.Argv):
			i++
			delete(env, p.Argv[i])
		case name == "--unset":
			delete(env, value)
		case (w == "-C" || w == "--chdir") && i+1 < len(p.Argv):
			i++
		case (w == "-S" || w == "--split-string") && i+1 < len(p.Argv):
			return Process{slices.Concat(p.Argv[:1], SplitWords(p.Argv[i+1]), p.Argv[i+2:]), env}.WithoutEnv()
		case assigned && variableName.MatchString(name):
			env[name] = value
		case !strings.HasPrefix(w, "-"):
			return Process{p.Argv[i:], env}
		}
	}
	return p
}

// withoutLauncher returns the process that a launcher runs. Its own options are not known
// here, so the program is recognized by its name: etcd, or a shell.
func (p Process) withoutLauncher() Process {
	launcher := path.Base(p.Argv[0])
	if !slices.Contains(launchers, launcher) {
		return p
	}
	if i := slices.Index(p.Argv, "-c"); (launcher == "su" || launcher == "runuser") && i > 0 && i+1 < len(p.Argv) {
		return Process{[]string{"sh", "-c", p.Argv[i+1]}, p.Env}
	}
	runs := func(w string) bool { return path.Base(w) == "etcd" || slices.Contains(Shells, path.Base(w)) }
	if i := slices.IndexFunc(p.Argv, func(w string) bool { return path.IsAbs(w) && runs(w) }); i > 0 {
		return Process{p.Argv[i:], p.Env}
	}
	for i, w := range p.Argv {
		// Elsewhere it is the name of a user, as in "sudo -u etcd etcd --name=a".
		if runs(w) && (i+1 == len(p.Argv) || (strings.HasPrefix(p.Argv[i+1], "-") && p.Argv[i+1] != "--")) {
			return Process{p.Argv[i:], p.Env}
		}
	}
	return p
}

// StartsEtcd reports whether the process is etcd, or a launcher that runs it. In "sudo mkdir /var/lib/etcd", no flag follows.
func (p Process) StartsEtcd() bool {
	end := p.Launched().Argv
	hasFlag := len(end) > 1 && strings.HasPrefix(end[1], "-")
	return path.Base(end[0]) == "etcd" && (hasFlag || len(p.Argv)-len(end) <= 1)
}

// preparations are the commands of container programs that start no container.
var preparations = []string{"fetch", "gc", "images", "info", "inspect", "kill", "ps", "pull", "rm", "stop"}

// MayRunEtcd reports whether anything suggests that the process is etcd under another name, or runs it.
func (p Process) MayRunEtcd() bool {
	end, container := p.Launched().Argv, ContainerCommand(p.Argv)
	switch name := path.Base(end[0]); {
	case name == "etcdctl", name == "etcdutl", slices.Contains(end, "--version"):
		return false
	case strings.HasPrefix(name, "etcd"), strings.Contains(name, Unknown):
		return true
	case len(container) > 0:
		return !slices.ContainsFunc(container[:min(3, len(container))], func(w string) bool { return slices.Contains(preparations, w) })
	}
	return slices.ContainsFunc(end, func(w string) bool {
		flag, _, _ := strings.Cut(w, "=")
		return strings.HasPrefix(flag, "--") && etcdflags.IsKnown(flag[2:])
	})
}
