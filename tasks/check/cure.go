package check

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
)

// command writes a command of another program, so that a shell reads exactly these words.
func command(words ...string) string { return advice.Shell(words...) }

// Command returns a command of etcdplay that concerns this cluster.
func (n Naming) Command(words ...string) string {
	return advice.Selection(n.Select).Command(words...)
}

// etcdplay returns a command of etcdplay that needs an inventory; see afterInit.
func (j *judge) etcdplay(words ...string) []string {
	return j.afterInit(j.Command(words...))
}

// afterInit returns the commands, after the one that writes an inventory if none is in use.
func (j *judge) afterInit(commands ...string) []string {
	if j.inventory() {
		return commands
	}
	return append([]string{j.initCommand()}, commands...)
}

// upkeep returns a remedy that takes one member at a time out of service. A person chooses its time. If
// the cluster needs all its voters, a variable says that the cluster may stop meanwhile.
func (j *judge) upkeep(playbook string, vars ...string) Remedy {
	cost := costsNothing
	if playbook == "free-space" {
		cost = "Old revisions are compacted. Current keys are kept."
	}
	return j.newRemedy(cost, playbook, j.withDowntime(vars...)...).leaveToPerson()
}

// withDowntime adds that variable.
func (j *judge) withDowntime(vars ...string) []string {
	if j.needsAll() {
		return append(vars, "allow_downtime=true")
	}
	return vars
}

// pause is a sentence for cures with such a command; "" if the cluster serves throughout.
func (j *judge) pause() string {
	if j.needsAll() {
		return " The cluster will be briefly unavailable."
	}
	return ""
}

// needsAll reports whether the cluster has so few voters that none of them may fail.
func (j *judge) needsAll() bool { return j.Cluster.Budget().Voters <= 2 }

// initCommand writes an inventory of this cluster, with the same credentials.
func (j *judge) initCommand() string {
	words := []string{"init", "--endpoints", strings.Join(j.Endpoints, ",")}
	for _, o := range [][2]string{
		{"--cacert", j.Client.TLS.CAFile},
		{"--cert", j.Client.TLS.CertFile},
		{"--key", j.Client.TLS.KeyFile},
		{"--server-name", j.Client.TLS.ServerName},
		{"--etcd-user", j.Client.Auth.Username},
		{"--etcd-password-env", j.Client.Auth.PasswordEnv},
		{"--etcd-password-file", j.Client.Auth.PasswordFile},
	} {
		if o[1] != "" {
			words = append(words, o[0], o[1])
		}
	}
	return advice.Command(words...) + " > " + command(cmp.Or(j.Draft, "inventory.hcl"))
}

// etcdctl returns a command of etcdctl with the endpoint and credentials that it needs.
func (j *judge) etcdctl(words string) string { return strings.Trim(j.Cluster.Etcdctl(words), "`") }

// hostOf is the name of the member's host in the inventory, or in the one that init will
// write. It is "" if the inventory has no host for it.
func (j *judge) hostOf(m world.Member) string {
	if m.Host != "" || j.inventory() {
		return m.Host
	}
	return cmp.Or(m.Name, "HOST")
}

// spare is the name of a host that can get a new member, as far as the inventory has one.
func (j *judge) spare() string {
	for _, host := range j.Spares {
		if j.Cluster.OnHost(host) == nil && !slices.Contains(j.LostSpares, host) {
			return host
		}
	}
	return "HOST"
}

// hostSpec returns the host of the inventory; nil if there is none of that name.
func (j *judge) hostSpec(name string) *engine.HostSpec {
	return lists.Find(j.InventoryHosts, func(h engine.HostSpec) bool { return h.Name == name })
}

// connectionOf returns how a host is reached; zero if the inventory has none of that name.
func (j *judge) connectionOf(host string) engine.Connection {
	return ptr.Or(j.hostSpec(host), engine.HostSpec{}).Connection
}

func (j *judge) isSandbox(host string) bool { return j.connectionOf(host).Kind == "sandbox" }

// onHost returns a command that runs a program on a host, as root if the inventory says
// how to become that.
func (j *judge) onHost(name string, words ...string) string {
	spec := j.hostSpec(name)
	if spec == nil {
		return command(words...)
	}
	c := spec.Connection
	if j.isSandbox(name) {
		for i := range words {
			words[i] = strings.TrimPrefix(words[i], "/") // programs begin in the folder that is its root
		}
		return j.sandbox("exec", name) + " -- " + command(words...)
	}
	if c.Become == "sudo" {
		words = append([]string{"sudo"}, words...)
	}
	if c.Kind == "local" {
		return command(words...)
	}
	ssh := []string{"ssh"}
	if c.Port != 0 && c.Port != 22 {
		ssh = append(ssh, "-p", strconv.Itoa(c.Port))
	}
	if c.ProxyJump != "" {
		ssh = append(ssh, "-J", c.ProxyJump)
	}
	address := spec.Address
	if c.User != "" {
		address = c.User + "@" + address
	}
	return command(append(append(ssh, address), words...)...)
}

// inShellOn is onHost for a script, whose patterns only root may be able to expand.
func (j *judge) inShellOn(name, script string) string {
	if j.connectionOf(name).Kind == "ssh" {
		script = `"` + script + `"` // the shell of the login reads it too
	}
	return j.onHost(name, "sh", "-c", script)
}

// logOn returns the command that shows the log of etcd on a host.
func (j *judge) logOn(h *HostFacts) []string {
	if j.isSandbox(h.Host) {
		return nil
	}
	if h.isPod() {
		return []string{j.inShellOn(h.Host, "tail -n 50 /var/log/pods/kube-system_etcd-*/etcd/*.log"), j.onHost(h.Host, "journalctl", "-u", "kubelet", "-n", "50", "--no-pager")}
	}
	unit := cmp.Or(map[string]string{"kubeadm": "kubelet", "k3s": "k3s", "rke2": "rke2-server"}[h.Manager], h.Unit)
	log := []string{j.onHost(h.Host, "journalctl", "-u", unit, "-n", "50", "--no-pager")}
	if h.Manager != "" && h.Manager != "k3s" { // etcd is a pod
		log = append(log, j.onHost(h.Host, "tail", "-n", "50", "/var/log/containers/etcd-*.log"))
	}
	return log
}

// sandbox returns a command for a host of a sandbox.
func (j *judge) sandbox(do, host string) string {
	return advice.Command("sandbox", do, host, "--dir", filepath.Clean(j.connectionOf(host).Dir))
}
