package ssh

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// The messages of the system's ssh about host keys. It prints the key itself only
// with LogLevel=DEBUG1.
var (
	shownKeyPattern      = lazyregexp.New(`(?m)^debug1: Server host key: (\S+) (\S+)`)
	unknownKeyPattern    = lazyregexp.New(`No (\S+) host key is known for (\S+) and you have requested strict checking`)
	changedKeyPattern    = lazyregexp.New(`Host key for (\S+) has changed and you have requested strict checking`)
	revokedKeyPattern    = lazyregexp.New(`The (\S+) host key for (\S+) is marked as revoked`)
	offendingLinePattern = lazyregexp.New(`(?m)^Offending \S+ key in (\S+):(\d+)`)
)

// peerPattern matches the name, the IP address and the port to which ssh connects.
var peerPattern = lazyregexp.New(`(?m)^debug1: Connecting to (\S+) \[(\S+)\] port (\d+)\.\s+(?:debug1: fd .*\s+)?debug1: Connection established`)

// interactivePattern matches the refusal of a host that would have asked a question.
var interactivePattern = lazyregexp.New(`Permission denied \([^)]*(keyboard-interactive|password)`)

// droppedPattern matches the end of a connection to an address, and not to another ssh.
var droppedPattern = lazyregexp.New(`Connection (closed|reset) by [0-9a-f.:]+ port`)

// jumpEndedPattern matches a read from the ssh to the jump host, or a write to it, after that ssh has ended.
var jumpEndedPattern = lazyregexp.New(`by UNKNOWN port|to UNKNOWN port \d+: Broken pipe`)

// masterError turns the log of an ssh that could not connect into an error that wraps
// conn.ErrRefused or conn.ErrUnreachable. An unknown key can be added to knownHosts.
func masterError(knownHosts, said string) error {
	said = strings.ReplaceAll(said, "\r", "")
	if refusal := parseHostKeyError(knownHosts, said); refusal != nil {
		return refusal
	}
	var plain []string
	for line := range strings.Lines(said) {
		if !strings.HasPrefix(line, "debug1: ") && !strings.HasPrefix(line, "OpenSSH_") {
			plain = append(plain, strings.Fields(line)...)
		}
	}
	text, kind := strings.Join(plain, " "), conn.ErrUnreachable
	for _, refusal := range []string{"Host key verification failed", "Permission denied", "Too many authentication failures", "Bad configuration option", "no matching"} {
		if strings.Contains(text, refusal) {
			kind = conn.ErrRefused
		}
	}
	if interactivePattern.MatchString(text) {
		text += " If the host needs a second factor, set ControlMaster, ControlPath and ControlPersist in ~/.ssh/config, and log in with ssh first"
	}
	err := fmt.Errorf("%w: ssh: %s", kind, text)
	if kind == conn.ErrUnreachable && droppedPattern.MatchString(text) {
		err = fmt.Errorf("%w; %w", err, errDropped)
	}
	if jumpEndedPattern.MatchString(text) && !shownKeyPattern.MatchString(said) {
		return jumpError{err}
	}
	return err
}

// parseHostKeyError finds the refusal of a host key in the log of ssh. It returns nil
// if there is none.
func parseHostKeyError(knownHosts, said string) error {
	e := &HostKeyError{File: knownHosts}
	if at := offendingLinePattern.FindStringSubmatch(said); at != nil {
		e.File = at[1]
		e.Line, _ = strconv.Atoi(at[2]) // these are digits
	}
	if key := shownKeyPattern.FindAllStringSubmatch(said, -1); len(key) > 0 {
		last := key[len(key)-1]
		e.Type, e.Fingerprint = last[1], last[2]
	}
	if m := unknownKeyPattern.FindStringSubmatch(said); m != nil {
		e.Reason, e.Host = "unknown", m[2]
	} else if m := revokedKeyPattern.FindStringSubmatch(said); m != nil {
		e.Reason, e.Host = "revoked", m[2]
	} else if m := changedKeyPattern.FindStringSubmatch(said); m != nil {
		e.Reason, e.Host = "changed", m[1]
	} else {
		return nil
	}
	e.KnownAs = e.Host
	// ssh prints the port only if it is not 22.
	if host, port, found := strings.Cut(strings.TrimPrefix(e.Host, "["), "]:"); found {
		e.Host = net.JoinHostPort(host, port)
	} else {
		e.Host = net.JoinHostPort(e.Host, "22")
	}
	return e
}

// channelPattern matches the master's messages about a forwarding: its address, its channel, and why that has failed.
var channelPattern = lazyregexp.New(`channel_connect_stdio_fwd:? (\S+)|channel (\d+): (?:new|open failed: ([^\r\n]+))`)

// findOpenFailure returns the reason for the last failed forwarding to addr in the master's log; "" if there is none.
// isLatest says that no other forwarding to addr has begun since.
func findOpenFailure(log, addr string) (reason string, isLatest bool) {
	addr = strings.NewReplacer("[", "", "]", "").Replace(addr)
	targets := map[string]string{} // by channel
	next := ""
	for _, m := range channelPattern.FindAllStringSubmatch(log, -1) {
		target, channel, failure := m[1], m[2], m[3]
		switch {
		case target != "":
			next = target
			isLatest = isLatest && target != addr
		case failure == "":
			targets[channel] = next
			next = ""
		case targets[channel] == addr:
			reason = failure
			isLatest = true
		}
	}
	return reason, isLatest
}
