package ssh

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// knownHostsEntry is one line of a known_hosts file.
type knownHostsEntry struct {
	marker   string // "", "cert-authority" or "revoked"
	patterns []string
	key      ssh.PublicKey
	file     string
	line     int
}

// knownHosts is the content of some known_hosts files.
type knownHosts struct {
	entries []knownHostsEntry
	ignored []string // FILE:LINE: why, for each line that could not be read
	files   []string
}

// readKnownHosts reads known_hosts files. As ssh does, it passes over a file or a line
// that it cannot read: that makes a host unknown, never known.
func readKnownHosts(files []string) *knownHosts {
	k := &knownHosts{files: files}
	for _, file := range files {
		data, err := input.Read(input.List, file)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			k.ignored = append(k.ignored, err.Error())
		}
		k.parseFile(file, data)
	}
	return k
}

func (k *knownHosts) parseFile(file string, data []byte) {
	n := 0
	for line := range bytes.Lines(data) {
		n++
		line = bytes.TrimSpace(line)
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		e, err := parseEntry(line)
		if err != nil {
			k.ignored = append(k.ignored, fmt.Sprintf("%s:%d: %v", file, n, err))
			continue
		}
		e.file, e.line = file, n
		k.entries = append(k.entries, e)
	}
}

// parseEntry parses one line that is neither empty nor a comment.
func parseEntry(line []byte) (e knownHostsEntry, err error) {
	if bytes.IndexByte(line, 0) >= 0 {
		return e, errors.New("the line contains NUL bytes, like UTF-16: save the file as UTF-8")
	}
	fields := strings.Fields(string(line))
	if marker, marked := strings.CutPrefix(fields[0], "@"); marked {
		if marker != "cert-authority" && marker != "revoked" {
			return e, fmt.Errorf("unknown marker @%s", marker)
		}
		e.marker, fields = marker, fields[1:]
	}
	if len(fields) < 3 {
		return e, errors.New("a line needs a host, a key type and a key")
	}
	for p := range strings.SplitSeq(fields[0], ",") {
		if err := checkPattern(p); err != nil {
			return e, err
		}
		e.patterns = append(e.patterns, p)
	}
	if !isKnownKeyType(fields[1]) {
		return e, fmt.Errorf("unknown key type %s", fields[1])
	}
	blob, err := base64.StdEncoding.DecodeString(fields[2])
	if err != nil {
		return e, errors.New("the key is not valid base64")
	}
	if e.key, err = ssh.ParsePublicKey(blob); err != nil {
		return e, fmt.Errorf("cannot parse the key: %w", err)
	}
	if e.key.Type() != fields[1] {
		return e, fmt.Errorf("the line has key type %s, but a key of type %s", fields[1], e.key.Type())
	}
	return e, nil
}

func isKnownKeyType(name string) bool {
	switch name {
	case ssh.KeyAlgoRSA, ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
		ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256:
		return true
	}
	return false
}

// algorithmsFor returns the host key algorithms to request from a host, so that it
// presents a key that is listed by the first of its names that has one. A host with
// several keys could otherwise present one that is not, and would look like a changed
// host. The result is empty if no line is for the host.
func (k *knownHosts) algorithmsFor(names []string) []string {
	var plain, certs []string
	for _, name := range names {
		if len(plain) > 0 {
			break
		}
		for i := range k.entries {
			switch e := &k.entries[i]; {
			case !e.matches(name):
			case e.marker == "":
				plain = append(plain, signatureAlgorithms(e.key.Type())...)
			case e.marker == "cert-authority":
				certs = append(certs, certAlgorithms...)
			}
		}
	}
	if len(plain) == 0 && len(certs) > 0 {
		// So that a host without a certificate is reported as unknown.
		plain = plainAlgorithms
	}
	return lists.AppendNew(nil, slices.Concat(certs, plain)...)
}

// signatureAlgorithms returns the signature algorithms of a key type, without those
// that use SHA-1.
func signatureAlgorithms(keyType string) []string {
	if keyType == ssh.KeyAlgoRSA {
		return []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
	}
	return []string{keyType}
}

var certAlgorithms = []string{
	ssh.CertAlgoED25519v01, ssh.CertAlgoECDSA256v01, ssh.CertAlgoECDSA384v01, ssh.CertAlgoECDSA521v01,
	ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01,
}

// plainAlgorithms are requested from a host that no known_hosts line is for.
var plainAlgorithms = []string{
	ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
	ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
}

// checkKey checks the key that the host at addr presents. names are those by which it
// can be listed, the most exact one first. A refusal is a *HostKeyError.
//
// As with ssh, a line without a port is for every port of the host, unless there is one
// with the port. A line that excludes the port is not, although ssh accepts that.
func (k *knownHosts) checkKey(addr string, names []string, key ssh.PublicKey) error {
	var first *HostKeyError
	for i, name := range names {
		if i == 1 {
			rest := *k
			rest.entries = slices.DeleteFunc(slices.Clone(k.entries), func(e knownHostsEntry) bool { return e.excludes(names[0]) })
			k = &rest
		}
		refusal := k.checkName(name, key)
		if refusal == nil {
			return nil
		}
		refusal.Host = addr
		if first == nil || refusal.Reason == "revoked" {
			first = refusal
		}
		if refusal.Reason != "unknown" && refusal.Reason != "certificate" {
			break
		}
	}
	return first
}

// checkName checks the key of a host by one of its names. It returns nil if it accepts
// the key.
func (k *knownHosts) checkName(name string, key ssh.PublicKey) *HostKeyError {
	refusal := &HostKeyError{KnownAs: name, Type: key.Type(), Fingerprint: ssh.FingerprintSHA256(key)}
	cert, isCert := key.(*ssh.Certificate)
	if isCert {
		refusal.Fingerprint = ssh.FingerprintSHA256(cert.Key)
	}
	if e := k.findRevoked(name, key); e != nil {
		refusal.Reason, refusal.File, refusal.Line = "revoked", e.file, e.line
		return refusal
	}
	if isCert {
		if k.checkCertificate(name, cert, refusal) {
			return nil
		}
		key = cert.Key // which may be listed without its certificate
	}
	for i := range k.entries {
		e := &k.entries[i]
		if e.marker != "" || !e.matches(name) {
			continue
		}
		if bytes.Equal(e.key.Marshal(), key.Marshal()) {
			return nil
		}
		if refusal.Reason == "" {
			refusal.Reason, refusal.File, refusal.Line = "changed", e.file, e.line
		}
	}
	if refusal.Reason == "" {
		refusal.Reason = "unknown"
		refusal.File = fileToAddTo(k.files)
		if len(k.ignored) > 0 {
			refusal.Detail = "this line was ignored, since it cannot be read: " + k.ignored[0]
		}
	}
	return refusal
}

// fileToAddTo returns the first of the files to which the user can add a key, or else
// the last one: /dev/null keeps nothing, and files of the whole machine belong to root.
func fileToAddTo(files []string) (file string) {
	for _, file = range files {
		if file != os.DevNull && !strings.HasPrefix(file, "/etc/ssh/") {
			break
		}
	}
	return file
}

// findRevoked returns the line that revokes the key for this name, or nil. A certificate
// is also revoked by its authority.
func (k *knownHosts) findRevoked(name string, key ssh.PublicKey) *knownHostsEntry {
	blobs := []string{string(key.Marshal())}
	if cert, ok := key.(*ssh.Certificate); ok {
		blobs = append(blobs, string(cert.Key.Marshal()), string(cert.SignatureKey.Marshal()))
	}
	for i := range k.entries {
		e := &k.entries[i]
		if e.marker == "revoked" && e.matches(name) && slices.Contains(blobs, string(e.key.Marshal())) {
			return e
		}
	}
	return nil
}

// checkCertificate reports whether it accepts a host certificate. If not, it fills in
// refusal.
func (k *knownHosts) checkCertificate(name string, cert *ssh.Certificate, refusal *HostKeyError) bool {
	refusal.Reason = "certificate"
	var authority *knownHostsEntry
	for i := range k.entries {
		e := &k.entries[i]
		if e.marker == "cert-authority" && e.matches(name) && bytes.Equal(e.key.Marshal(), cert.SignatureKey.Marshal()) {
			authority = e
		}
	}
	if authority == nil {
		refusal.Detail = "known_hosts does not trust its certificate authority for this host"
		return false
	}
	refusal.File, refusal.Line = authority.file, authority.line
	if cert.CertType != ssh.HostCert {
		refusal.Detail = "it is a user certificate, not a host certificate"
		return false
	}
	principal := name // a certificate names hosts without their port
	if host, _, err := net.SplitHostPort(name); err == nil {
		principal = host
	}
	checker := ssh.CertChecker{IsHostAuthority: func(ssh.PublicKey, string) bool { return true }}
	if err := checker.CheckCert(principal, cert); err != nil {
		refusal.Detail = strings.TrimPrefix(err.Error(), "ssh: ")
		return false
	}
	return true
}

// acceptedKeys is the file to which the policy accept-new adds host keys. Several
// connections write to it.
type acceptedKeys struct{ mu sync.Mutex }

// appendKey appends the key of a host with this name and syncs the file.
func (a *acceptedKeys) appendKey(file, name string, key ssh.PublicKey) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(knownhosts.Line([]string{name}, key) + "\n")
	if err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}
