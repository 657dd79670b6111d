package twin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// podUnit takes the place of another supervisor, since a sandbox has only units.
const podUnit = "etcd.service"

// unitFor returns the unit that runs a member in a sandbox, for what runs it on the real hosts.
func unitFor(real string) string {
	if !etcdunit.TraitsOf(real).IsUnit {
		return podUnit
	}
	return real
}

// replaceManifest puts a unit with the same settings in the place of the manifest, if the host has one.
func (h *Host) replaceManifest() {
	isManifest := func(f etcdunit.File) bool { return f.Kind == etcdunit.Manifest }
	i := slices.IndexFunc(h.files, isManifest)
	if i < 0 {
		return
	}
	h.programs = append(h.programs, containerProgram)
	h.files[i] = etcdunit.File{
		Path: "/etc/systemd/system/" + podUnit, Kind: etcdunit.UnitFile, Exists: true, Info: conn.Info{Mode: 0o644},
		Before: writePodUnit(h.Start.Args, h.Start.Env, h.Start.HostPath),
	}
	h.files = slices.DeleteFunc(h.files, isManifest) // those that override the first
}

// writePodUnit returns a unit that starts etcd with the arguments and variables of a pod. hostPath returns
// where the host has a file of the container, or "".
func writePodUnit(args []string, env map[string]string, hostPath func(string) string) string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%", "\n", `\n`)
	quote := func(word string) string {
		name, value, valued := strings.Cut(word, "=")
		if valued {
			word = name + "=" + cmp.Or(hostPath(value), value)
		} else {
			word = cmp.Or(hostPath(word), word)
		}
		if word == "" || strings.ContainsAny(word, " \t\n\"'\\;") {
			return `"` + escape.Replace(word) + `"`
		}
		return escape.Replace(word)
	}
	var b strings.Builder
	b.WriteString("[Unit]\nDescription=etcd, with the settings of its container\n\n[Service]\nType=notify\nRestart=always\nRestartSec=10\n")
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if strings.HasPrefix(name, "ETCD_") {
			fmt.Fprintf(&b, "Environment=%s\n", quote(name+"="+env[name]))
		}
	}
	b.WriteString("ExecStart=" + containerProgram)
	for _, word := range args {
		b.WriteString(" \\\n  " + strings.ReplaceAll(quote(word), "$", "$$"))
	}
	return b.String() + "\n\n[Install]\nWantedBy=multi-user.target\n"
}
