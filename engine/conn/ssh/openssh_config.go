package ssh

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// clientConfig returns the client configuration of the master, and of the ssh processes
// that it starts for jump hosts: no prompts, no forwarding, and what the inventory says
// about keys. The first value of an option counts, so the user's configuration is last.
func (o *openSSH) clientConfig() string {
	c := o.config
	lines := []string{
		"IgnoreUnknown ForkAfterAuthentication,RemoteCommand", "ForkAfterAuthentication no", "RemoteCommand none",
		"BatchMode yes", "ForwardAgent no", "ForwardX11 no", "ClearAllForwardings yes",
		"ServerAliveInterval " + strconv.Itoa(max(1, int(c.Keepalive/time.Second))), "ServerAliveCountMax 3",
		"ConnectTimeout " + strconv.Itoa(max(1, int(c.ConnectTimeout/time.Second))),
	}
	known := c.KnownHosts
	if c.HostKeyPolicy == "accept-new" {
		lines = append(lines, "StrictHostKeyChecking accept-new")
		known = append([]string{c.AcceptedKeys}, o.knownHosts...) // ssh adds keys to the first one
	} else {
		lines = append(lines, "StrictHostKeyChecking yes")
	}
	if len(known) > 0 {
		lines = append(lines, "UserKnownHostsFile "+quoteFiles(known...))
	}
	for _, file := range c.IdentityFiles {
		lines = append(lines, "IdentityFile "+quoteFiles(expandHome(file)))
	}
	if c.SSHConfig != "" { // ssh passes over a missing file
		lines = append(lines, "Include "+quoteFiles(c.SSHConfig), "Include /etc/ssh/ssh_config")
	}
	return strings.Join(lines, "\n") + "\n"
}

// quoteFiles returns file names as an option of a client configuration has them.
func quoteFiles(files ...string) string {
	quoted := lists.Map(files, func(file string) string { return `"` + strings.ReplaceAll(file, "%", "%%") + `"` })
	return strings.Join(quoted, " ")
}

// clientOptions returns the options of an ssh that uses a master. The connection exists, so no configuration is read.
// ProxyCommand=false keeps the process from connecting by itself if the master is gone.
func clientOptions(controlPath string) []string {
	return []string{"-F", "none", "-T", "-o", "BatchMode=yes", "-o", "ControlMaster=no", "-o", "ProxyCommand=false", "-o", "ControlPath=" + controlPath}
}

// masterArgs returns the arguments of etcdplay's own master.
func (o *openSSH) masterArgs() []string {
	return append(o.loginArgs(), "-M", "-N", "-o", "ControlPath="+filepath.Join(o.dir, "master"), "-o", "ControlPersist=no", "--", o.config.Address)
}

// escapeJumps returns jump hosts as the argument of -J. ssh passes the last one through a shell, the one before it
// through two shells, and so on.
func escapeJumps(list string) string {
	escaped := ""
	for jump := range strings.SplitAfterSeq(list, ",") {
		escaped = escapeUser(escaped + jump)
	}
	return escaped
}

// loginArgs returns the options of an ssh that connects to the host.
func (o *openSSH) loginArgs() []string {
	c := o.config
	args := []string{"-F", filepath.Join(o.dir, "config"), "-T", "-o", "LogLevel=DEBUG1"}
	all := slices.Concat(certAlgorithms, plainAlgorithms)
	if narrow := c.Shared.limitToExpected(all, c.addr()); len(narrow) < len(all) {
		args = append(args, "-o", "HostKeyAlgorithms="+strings.Join(narrow, ","))
	}
	if c.ProxyJump != "" {
		args = append(args, "-J", escapeJumps(c.ProxyJump))
	}
	if c.User != "" {
		args = append(args, "-l", c.User)
	}
	if c.Port != 0 {
		args = append(args, "-p", strconv.Itoa(c.Port))
	}
	return args
}
