package etcdunit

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

// launched returns the process that runs in the end if this one is env(1) or a launcher, such
// as setpriv or nice; else the process itself.
func (p process) launched() process {
	for range maxScripts {
		next := p.withoutEnv().withoutLauncher()
		if slices.Equal(next.argv, p.argv) {
			break
		}
		p = next
	}
	return p
}

// withoutEnv returns the process without a leading env(1), whose effect it applies.
func (p process) withoutEnv() process {
	if path.Base(p.argv[0]) != "env" {
		return p
	}
	env := maps.Clone(p.env)
	for i := 1; i < len(p.argv); i++ {
		w := p.argv[i]
		name, value, assigned := strings.Cut(w, "=")
		switch {
		case w == "-i", w == "-", w == "--ignore-environment":
			clear(env)
		case (w == "-u" || w == "--unset") && i+1 < len(p.argv):
			i++
			delete(env, p.argv[i])
		case name == "--unset":
			delete(env, value)
		case (w == "-C" || w == "--chdir") && i+1 < len(p.argv):
			i++
		case (w == "-S" || w == "--split-string") && i+1 < len(p.argv):
			return process{slices.Concat(p.argv[:1], splitWords(p.argv[i+1]), p.argv[i+2:]), env}.withoutEnv()
		case assigned && variableName.MatchString(name):
			env[name] = value
		case !strings.HasPrefix(w, "-"):
			return process{p.argv[i:], env}
		}
	}
	return p
}

// withoutLauncher returns the process that a launcher runs. Its own options are not known
// here, so the program is recognized by its name: etcd, or a shell.
func (p process) withoutLauncher() process {
	launcher := path.Base(p.argv[0])
	if !slices.Contains(launchers, launcher) {
		return p
	}
	if i := slices.Index(p.argv, "-c"); (launcher == "su" || launcher == "runuser") && i > 0 && i+1 < len(p.argv) {
		return process{[]string{"sh", "-c", p.argv[i+1]}, p.env}
	}
	runs := func(w string) bool { return path.Base(w) == "etcd" || slices.Contains(shells, path.Base(w)) }
	if i := slices.IndexFunc(p.argv, func(w string) bool { return path.IsAbs(w) && runs(w) }); i > 0 {
		return process{p.argv[i:], p.env}
	}
	for i, w := range p.argv {
		// Elsewhere it is the name of a user, as in "sudo -u etcd etcd --name=a".
		if runs(w) && (i+1 == len(p.argv) || (strings.HasPrefix(p.argv[i+1], "-") && p.argv[i+1] != "--")) {
			return process{p.argv[i:], p.env}
		}
	}
	return p
}

// startsEtcd reports whether the process is etcd, or a launcher that runs it. In "sudo mkdir /var/lib/etcd", no flag follows.
func (p process) startsEtcd() bool {
	end := p.launched().argv
	hasFlag := len(end) > 1 && strings.HasPrefix(end[1], "-")
	return path.Base(end[0]) == "etcd" && (hasFlag || len(p.argv)-len(end) <= 1)
}

// preparations are the commands of container programs that start no container.
var preparations = []string{"fetch", "gc", "images", "info", "inspect", "kill", "ps", "pull", "rm", "stop"}

// mayRunEtcd reports whether anything suggests that the process is etcd under another name, or runs it.
func (p process) mayRunEtcd() bool {
	end, container := p.launched().argv, containerCommand(p.argv)
	switch name := path.Base(end[0]); {
	case name == "etcdctl", name == "etcdutl", slices.Contains(end, "--version"):
		return false
	case strings.HasPrefix(name, "etcd"), strings.Contains(name, unknown):
		return true
	case len(container) > 0:
		return !slices.ContainsFunc(container[:min(3, len(container))], func(w string) bool { return slices.Contains(preparations, w) })
	}
	return slices.ContainsFunc(end, func(w string) bool {
		flag, _, _ := strings.Cut(w, "=")
		return strings.HasPrefix(flag, "--") && etcdflags.IsKnown(flag[2:])
	})
}
