package wording

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// CommandOf returns a remedy as it is typed.
func (w Writer) CommandOf(r diagnose.Remedy) string {
	if r.RunID != "" {
		return advice.Command(r.Verb, r.RunID)
	}
	words := []string{r.Verb, r.Playbook}
	for _, v := range r.Vars {
		words = append(words, "--var", v)
	}
	if r.TakesOver != "" {
		words = append(words, "--take-over", r.TakesOver)
	}
	line := w.Command(words...)
	if r.Playbook == "enable-jwt" { // which needs an absolute path, and only the shell knows it
		line = strings.Replace(line, "key=", `key="$PWD"/`, 1)
	}
	return line
}

// listCommands completes the commands of a problem. A finding without any gets that of its first remedy.
func (w Writer) listCommands(f *diagnose.Finding, ofProblem []string) []string {
	all := slices.Concat(ofProblem, w.listCureCommands(f), lists.FlatMap(lists.Map(f.Logs, w.Host), w.logOn))
	switch {
	case len(f.Shown) > 0:
		return w.afterInit(append(all, lists.Map(f.Shown, w.CommandOf)...)...)
	case len(all) > 0:
		return all
	case len(f.Remedies) == 0:
		return nil
	case f.Need != "" && f.Remedies[0].Manual: // the manual action comes first
		return nil
	}
	return w.afterInit(w.CommandOf(f.Remedies[0]))
}

func (w Writer) listCureCommands(f *diagnose.Finding) []string {
	c := f.Cure
	switch c.Kind {
	case diagnose.FixObstacle:
		return w.describeObstacle(c.Obstacle).Commands
	case diagnose.CorrectThenStart:
		return lists.FlatMap(c.Blames, func(b diagnose.Blame) []string { return w.logOn(b.Host) })
	case diagnose.PowerOnHosts:
		return lists.FlatMap(c.Hosts, w.powerOn)
	case diagnose.AwaitOrRemove:
		return []string{w.etcdctl("member remove " + c.Members[0].ID)}
	case diagnose.StartAndWriteInventory, diagnose.StartWithoutInventory, diagnose.PowerOnWithoutInventory:
		return w.etcdplay("check")
	case diagnose.MoveLeaderThenReplace:
		if len(c.Hosts) == 0 {
			return []string{w.etcdctl("move-leader " + c.Members[0].ID)}
		}
	case diagnose.StartMember, diagnose.StartAfterError, diagnose.RestartFrozen:
		if len(f.Withheld) > 0 && !f.Withheld[0].Manual {
			return w.startByHand(f.Host.Name)
		}
	case diagnose.StartManually:
		return w.startByHand(f.Host.Name)
	}
	return nil
}

// startByHand returns the commands that start etcd without a playbook; nil unless it is a unit.
func (w Writer) startByHand(host string) []string {
	switch h := w.Host(host); {
	case w.isSandbox(host): // which has no systemctl
		return []string{w.sandbox("stop", host), w.sandbox("start", host)}
	case h.Supervisor().IsUnit:
		return []string{w.onHost(host, "systemctl", "restart", h.Unit)}
	}
	return nil
}

func (w Writer) stopByHand(host string) []string {
	switch h := w.Host(host); {
	case w.Spec(host) == nil:
	case w.isSandbox(host):
		return []string{advice.Command("sandbox", "wreck", host, "--how", "stopped", "--dir", filepath.Clean(w.Connection(host).Dir))}
	case h.Supervisor().IsUnit:
		return []string{w.onHost(host, "systemctl", "stop", h.Unit)}
	}
	return nil
}

// startWithoutWaiting is startByHand for a member that gets no quorum until others are restarted too.
func (w Writer) startWithoutWaiting(host string) []string {
	h := w.Host(host)
	if w.isSandbox(host) || !h.Supervisor().IsUnit {
		return w.startByHand(host)
	}
	return []string{w.onHost(host, "systemctl", "restart", h.Unit, "--no-block")}
}

// powerOn returns the command that starts a host. Only a sandbox has one.
func (w Writer) powerOn(host string) []string {
	if !w.isSandbox(host) {
		return nil
	}
	return []string{w.sandbox("start", host)}
}

// command writes a command of another program, so that a shell reads exactly these words.
func command(words ...string) string { return advice.Shell(words...) }

// etcdplay returns a command of etcdplay that needs an inventory; see afterInit.
func (w Writer) etcdplay(words ...string) []string {
	return w.afterInit(w.Command(words...))
}

// afterInit returns the commands, after the one that writes an inventory if none is in use.
func (w Writer) afterInit(commands ...string) []string {
	if w.HasInventory() {
		return commands
	}
	return append([]string{w.initCommand()}, commands...)
}

// initCommand writes an inventory of this cluster, with the same credentials.
func (w Writer) initCommand() string {
	words := []string{"init", "--endpoints", strings.Join(w.Endpoints, ",")}
	for _, o := range [][2]string{
		{"--cacert", w.Client.TLS.CAFile},
		{"--cert", w.Client.TLS.CertFile},
		{"--key", w.Client.TLS.KeyFile},
		{"--server-name", w.Client.TLS.ServerName},
		{"--etcd-user", w.Client.Auth.Username},
		{"--etcd-password-env", w.Client.Auth.PasswordEnv},
		{"--etcd-password-file", w.Client.Auth.PasswordFile},
	} {
		if o[1] != "" {
			words = append(words, o[0], o[1])
		}
	}
	return advice.Command(words...) + " > " + command(cmp.Or(w.Draft, "inventory.hcl"))
}

// etcdctl returns a command of etcdctl with the endpoint and credentials that it needs.
func (w Writer) etcdctl(words string) string { return strings.Trim(w.Cluster.Etcdctl(words), "`") }

func (w Writer) isSandbox(host string) bool { return w.Connection(host).Kind == "sandbox" }

// onHost returns a command that runs a program on a host, as root if the inventory says
// how to become that.
func (w Writer) onHost(name string, words ...string) string {
	spec := w.Spec(name)
	if spec == nil {
		return command(words...)
	}
	c := spec.Connection
	if w.isSandbox(name) {
		for i := range words {
			words[i] = strings.TrimPrefix(words[i], "/") // programs begin in the folder that is its root
		}
		return w.sandbox("exec", name) + " -- " + command(words...)
	}
	if c.Become == "sudo" {
		words = append([]string{"sudo"}, words...)
	}
	if c.Kind == "local" {
		return command(words...)
	}
	address := spec.Address
	if c.User != "" {
		address = c.User + "@" + address
	}
	return command(append(append(sshTo(c), address), words...)...)
}

// sshTo returns ssh with the options that lead to a host.
func sshTo(c engine.Connection) []string {
	ssh := []string{"ssh"}
	if c.Port != 0 && c.Port != 22 {
		ssh = append(ssh, "-p", strconv.Itoa(c.Port))
	}
	if c.ProxyJump != "" {
		ssh = append(ssh, "-J", c.ProxyJump)
	}
	return ssh
}

// inShellOn is onHost for a script, whose patterns only root may be able to expand.
func (w Writer) inShellOn(name, script string) string {
	if w.Connection(name).Kind == "ssh" {
		script = `"` + script + `"` // the shell of the login reads it too
	}
	return w.onHost(name, "sh", "-c", script)
}

// logOn returns the command that shows the log of etcd on a host.
func (w Writer) logOn(h *facts.Host) []string {
	if w.isSandbox(h.Name) {
		return nil
	}
	if s := h.Supervisor(); s.LogScript != "" {
		return []string{w.inShellOn(h.Name, s.LogScript), w.onHost(h.Name, "journalctl", "-u", strings.TrimSuffix(s.Service, ".service"), "-n", "50", "--no-pager")}
	}
	unit := cmp.Or(map[string]string{"kubeadm": "kubelet", "k3s": "k3s", "rke2": "rke2-server"}[h.Manager], h.Unit)
	log := []string{w.onHost(h.Name, "journalctl", "-u", unit, "-n", "50", "--no-pager")}
	if h.Manager != "" && h.Manager != "k3s" { // etcd is a pod
		log = append(log, w.onHost(h.Name, "tail", "-n", "50", "/var/log/containers/etcd-*.log"))
	}
	return log
}

// sandbox returns a command for a host of a sandbox.
func (w Writer) sandbox(do, host string) string {
	return advice.Command("sandbox", do, host, "--dir", filepath.Clean(w.Connection(host).Dir))
}
