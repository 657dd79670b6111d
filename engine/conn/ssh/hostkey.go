package ssh

import (
	"bytes"
	"errors"
	"fmt"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// HostKeyError says why a host key was not accepted. It wraps conn.ErrRefused.
type HostKeyError struct {
	Host        string // host:port
	Reason      string // "unknown", "changed", "revoked" or "certificate"
	Type        string // of the key that the host presented
	Fingerprint string // of that key, SHA256:…
	File        string // the file with the entry that decided, or where the key can be added
	KnownAs     string // the name that was looked up in File; "" if File is not a known_hosts file
	Line        int    // of that entry; zero if there is none
	Detail      string // more about the reason; may be empty
}

func (e *HostKeyError) Error() string {
	key, at := fmt.Sprintf("%s %s", e.Type, e.Fingerprint), e.File
	if e.Fingerprint == "" { // the system's ssh does not print that of a jump host
		key = "another key"
	}
	if e.Line > 0 {
		at = fmt.Sprintf("%s:%d", e.File, e.Line)
	}
	switch e.Reason {
	case "unknown":
		text := fmt.Sprintf("host key of %s is unknown: the host presented %s; if that is correct, add the key to %s", e.Host, key, e.File)
		if e.Detail != "" {
			text += "; " + e.Detail
		}
		return text
	case "changed":
		return fmt.Sprintf("host key of %s has changed: the host presented %s, which does not match %s; another machine may be using its address", e.Host, key, at)
	case "revoked":
		return fmt.Sprintf("host key of %s is revoked in %s: the host presented %s", e.Host, at, key)
	}
	return fmt.Sprintf("host certificate of %s was not accepted: %s (%s)", e.Host, e.Detail, key)
}

func (e *HostKeyError) Unwrap() error { return conn.ErrRefused }

// hostKeyChecker decides whether one hop presents an acceptable host key.
type hostKeyChecker struct {
	config *Config
	hop    hop
	known  *knownHosts
}

// requestedAlgorithms returns the host key algorithms to request from the hop. It
// reads the known_hosts files and must be called before checkAndPin.
func (c *hostKeyChecker) requestedAlgorithms() []string {
	files := c.hop.knownHosts
	if c.config.AcceptedKeys != "" {
		files = append(append([]string{}, files...), c.config.AcceptedKeys)
	}
	c.known = c.config.Shared.loadKnownHosts(files)
	if pin := c.config.Shared.pinnedKey(c.hop.addr()); pin != nil && c.config.HostKeyPolicy == "accept-new" {
		// The key may have been accepted after the files were read.
		return signatureAlgorithms(pin.Type())
	}
	known := c.known.algorithmsFor(c.hop.knownNames())
	if len(known) == 0 {
		known = plainAlgorithms
	}
	return c.config.Shared.limitToExpected(known, c.hop.addr())
}

// checkAndPin accepts or refuses the key that the hop at addr presents. An accepted
// key is pinned: later connections accept no other one.
func (c *hostKeyChecker) checkAndPin(addr string, key ssh.PublicKey) error {
	s := c.config.Shared
	plain := key
	if cert, ok := key.(*ssh.Certificate); ok {
		plain = cert.Key
	}
	if pin := s.pinnedKey(addr); pin != nil {
		if bytes.Equal(pin.Marshal(), plain.Marshal()) {
			return nil
		}
		return &HostKeyError{
			Host: addr, Reason: "changed", Type: plain.Type(), Fingerprint: ssh.FingerprintSHA256(plain),
			File: "an earlier connection of this run (" + ssh.FingerprintSHA256(pin) + ")",
		}
	}
	if err := s.checkExpected(addr, plain.Type(), ssh.FingerprintSHA256(plain)); err != nil {
		return err
	}
	err := c.known.checkKey(addr, c.hop.knownNames(), key)
	if refusal, ok := errors.AsType[*HostKeyError](err); ok && refusal.Reason == "unknown" && c.config.HostKeyPolicy == "accept-new" {
		err = s.accepted.appendKey(c.config.AcceptedKeys, c.hop.knownNames()[0], plain)
	}
	if err != nil {
		return err
	}
	s.pinKey(addr, plain)
	return nil
}
