package wording

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// describeLogin has the cure for a host that answers, but on which no login was made.
func (w Writer) describeLogin(h *facts.Host) *Text {
	l := h.Login
	const accept = "log in once, and accept the key only if ssh shows the same fingerprint."
	switch {
	case l.KeyProblem == "":
		return say("", "The host answers, but refuses the login or sudo. Give the SSH user its key and its permissions on that host, or correct the connection in the inventory.")
	case l.KeyProblem == "changed" && l.File != "":
		return say("", "A reinstalled machine has a new host key, but so has another machine at its address. "+describeKeyProof(l)+" Only then remove the old key, "+accept,
			command("ssh-keygen", "-f", l.File, "-R", l.KnownAs), w.acceptKey(h))
	case l.KeyProblem == "unknown" && l.File != "":
		return say("", describeKeyProof(l)+" Then "+accept, w.acceptKey(h))
	}
	return say("", "The host answers, but its host key is not trusted. Check on its console that it is the right machine. Then correct its host key or certificate, or known_hosts.")
}

// describeKeyProof says how to verify a host key without the network.
func describeKeyProof(l *facts.RefusedLogin) string {
	kind, _, _ := strings.Cut(strings.TrimPrefix(l.KeyType, "ssh-"), "-")
	show := "`ssh-keygen -lf /etc/ssh/ssh_host_" + cmp.Or(kind, "ed25519") + "_key.pub`"
	if l.Fingerprint == "" {
		return "First read the fingerprint on the machine's console, with " + show + "."
	}
	return "First verify the key: on the machine's console, " + show + " has to print " + l.Fingerprint + "."
}

// acceptKey returns a login at which ssh shows the fingerprint, asks, and writes the key into the file that etcdplay reads.
func (w Writer) acceptKey(h *facts.Host) string {
	l, spec := h.Login, w.Spec(h.Name)
	c, target := spec.Connection, spec.Address
	address, port, _ := net.SplitHostPort(l.Address) // package ssh has joined them
	if c.User != "" {
		target = c.User + "@" + target
	}
	jumps := strings.Split(c.ProxyJump, ",")
	for i, jump := range jumps {
		at := jump[strings.LastIndex(jump, "@")+1:]
		if at == l.Address || (at == address && port == "22") {
			// In a URL, ssh ends the user at the first @, and reads + as a space.
			encoded := strings.Replace(strings.ReplaceAll(jump, "+", "%2B"), "@", "%40", strings.Count(jump, "@")-1)
			target, c.Port, c.ProxyJump = "ssh://"+encoded, 0, strings.Join(jumps[:i], ",")
		}
	}
	file := l.File
	if strings.Contains(file, " ") { // which separates several files
		file = strconv.Quote(file)
	}
	words := append(sshTo(c), "-o", "StrictHostKeyChecking=ask", "-o", "UserKnownHostsFile="+file)
	for _, identity := range c.IdentityFiles {
		words = append(words, "-i", identity)
	}
	return command(append(words, target, "true")...)
}
