package approval

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Signers is a file that says who may sign with which key, as ALLOWED SIGNERS of ssh-keygen(1)
// describes it.
type Signers struct {
	File  string
	lines []signerLine
}

// signerLine is one line of the file.
type signerLine struct {
	number     int
	names      []string // patterns; those with an exclamation mark are excluded
	key        ssh.PublicKey
	authority  bool     // the key signs certificates
	namespaces []string // patterns; nil means all
	after      time.Time
	before     time.Time // zero if there is no limit
}

// ReadSigners reads the text of such a file. As with ssh-keygen, a line that cannot be used is
// left out; a warning says why.
func ReadSigners(file string, text []byte) (*Signers, engine.Diagnostics) {
	s := &Signers{File: file}
	var found engine.Diagnostics
	number, at := 0, 0
	for raw := range bytes.Lines(text) {
		number++
		start := at
		at += len(raw)
		line := strings.TrimPrefix(string(raw), "\ufeff")
		line = strings.Trim(line, " \t\r\n")
		if line == "" || line[0] == '#' {
			continue
		}
		l, problem := readSignerLine(line)
		if problem != "" {
			begin := start + bytes.Index(raw, []byte(line))
			found = append(found, engine.Diagnostic{
				Severity: engine.Warning, Summary: "Signer ignored", Detail: problem,
				Subject: &engine.Range{
					File:  file,
					Start: engine.Pos{Line: number, Column: 1, Byte: begin}, End: engine.Pos{Line: number, Column: 1 + len(line), Byte: begin + len(line)},
				},
			})
			continue
		}
		l.number = number
		s.lines = append(s.lines, l)
	}
	return s, found
}

// readSignerLine reads names, options and key. problem says in full sentences why the line cannot
// be used; it is "" if it can.
func readSignerLine(line string) (l signerLine, problem string) {
	names, rest, problem := cutNames(line)
	if problem != "" {
		return l, problem
	}
	l.names = strings.Split(names, ",")
	key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(rest))
	if err != nil {
		if _, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line)); err == nil {
			return l, "The line has a key, but does not say whose it is. Write a name before the key, such as ops@example.com."
		}
		return l, "After the name there is no key that etcdplay can read. Copy the whole line of the person's .pub file there. Spaces in options must be in quotes."
	}
	l.key = key
	for _, o := range options {
		if problem := l.readOption(o); problem != "" {
			return l, problem
		}
	}
	if !l.after.IsZero() && !l.before.IsZero() && !l.after.Before(l.before) {
		return l, "valid-before is not later than valid-after, so the key would never be valid."
	}
	return l, ""
}

// cutNames separates the first field, which can have quotes.
func cutNames(line string) (names, rest, problem string) {
	i := strings.IndexAny(line, " \t\"")
	if i < 0 {
		return "", "", "There is no key after the name. Copy the whole line of the person's .pub file there."
	}
	names, rest = line[:i], line[i:]
	if line[i] == '"' {
		quoted, after, closed := strings.Cut(line[i+1:], `"`)
		if !closed {
			return "", "", "A quote is not closed."
		}
		names, rest = names+quoted, after
	}
	return names, strings.TrimLeft(rest, " \t"), ""
}

// signerOptions are the options of a line.
func signerOptions() []string {
	return []string{"cert-authority", "namespaces", "valid-after", "valid-before"}
}

func (l *signerLine) readOption(o string) (problem string) {
	name, value, hasValue := strings.Cut(o, "=")
	name = strings.ToLower(name)
	switch {
	case !slices.Contains(signerOptions(), name):
		return fmt.Sprintf("There is no option %q. The options are %s, with commas between them.%s", name, strings.Join(signerOptions(), ", "), diag.DidYouMean(name, signerOptions()))
	case name == "cert-authority" && hasValue:
		return "cert-authority takes no value. Remove what follows it."
	case name == "cert-authority":
		l.authority = true
		return ""
	case len(value) < 2 || value[0] != '"' || value[len(value)-1] != '"':
		return fmt.Sprintf("The value of %s must be in quotes: %s=\"...\".", name, name)
	}
	value = strings.ReplaceAll(value[1:len(value)-1], `\"`, `"`)
	limit := &l.after
	switch {
	case name == "namespaces" && l.namespaces != nil, name == "valid-after" && !l.after.IsZero(), name == "valid-before" && !l.before.IsZero():
		return name + " is given twice. Remove one of the two."
	case name == "namespaces":
		l.namespaces = strings.Split(value, ",")
		return ""
	case name == "valid-before":
		limit = &l.before
	}
	t, ok := parseTime(value)
	if !ok {
		return fmt.Sprintf("%s=%q is not a time. Write YYYYMMDD, YYYYMMDDHHMM or YYYYMMDDHHMMSS, with a Z at the end for UTC.", name, value)
	}
	*limit = t
	return ""
}

// parseTime reads a time as ssh-keygen does: in the time zone of this machine, unless it ends in Z or UTC.
func parseTime(s string) (time.Time, bool) {
	zone := time.Local
	for _, suffix := range []string{"Z", "UTC"} {
		if n := len(s) - len(suffix); n > 0 && strings.EqualFold(s[n:], suffix) {
			s, zone = s[:n], time.UTC
			break
		}
	}
	const layout = "20060102150405"
	if len(s) != 8 && len(s) != 12 && len(s) != 14 {
		return time.Time{}, false
	}
	t, err := time.ParseInLocation(layout[:len(s)], s, zone)
	return t, err == nil
}

// person is who a key belongs to.
type person struct {
	name  string
	names []string // all that the key is good for, as patterns
	key   string   // the fingerprint of the key, without a certificate
}

// find returns the person who may sign plans with the key at that time. The error says why it is
// nobody.
func (s *Signers) find(key ssh.PublicKey, at time.Time) (person, error) {
	problem := fmt.Errorf("%s does not have this key", s.File)
	for _, l := range s.lines {
		if l.authority && !isCertificateOf(key, l.key) || !l.authority && !equal(key, l.key) {
			continue
		}
		p, err := l.person(key, at)
		if err == nil {
			return s.withAllNames(p, key), nil
		}
		problem = fmt.Errorf("%s line %d: %w", s.File, l.number, err)
	}
	return person{}, problem
}

// withAllNames adds the names that other lines give the key, also lines that have expired or are for
// another purpose: they too say whose key it is.
func (s *Signers) withAllNames(p person, key ssh.PublicKey) person {
	plain := withoutCertificate(key)
	p.key, p.names = ssh.FingerprintSHA256(plain), slices.Clone(p.names)
	for _, l := range s.lines {
		switch {
		case !l.authority && equal(plain, l.key):
			p.names = append(p.names, l.accepted()...)
		case l.authority && isCertificateOf(key, l.key):
			p.names = append(p.names, l.acceptedOf(key.(*ssh.Certificate))...)
		}
	}
	p.names = lists.Union(p.names)
	return p
}

func isCertificateOf(key, authority ssh.PublicKey) bool {
	cert, ok := key.(*ssh.Certificate)
	return ok && equal(cert.SignatureKey, authority)
}

// person returns who may sign plans with the key, which belongs to the line.
func (l *signerLine) person(key ssh.PublicKey, at time.Time) (person, error) {
	if err := l.check(at); err != nil {
		return person{}, err
	}
	names := l.accepted()
	if cert, ok := key.(*ssh.Certificate); ok && l.authority {
		var err error
		if names, err = l.certified(cert, at); err != nil {
			return person{}, err
		}
	}
	if len(names) == 0 {
		return person{}, errors.New("the line names nobody")
	}
	return person{name: names[0], names: names}, nil
}

// check returns why the line is not for plans at that time.
func (l *signerLine) check(at time.Time) error {
	const when = "2006-01-02 15:04:05Z"
	switch {
	case l.namespaces != nil && !accepts(l.namespaces, Namespace):
		return fmt.Errorf("the key is only for %s; add %s to its namespaces", strings.Join(l.namespaces, ", "), Namespace)
	case at.Before(l.after):
		return fmt.Errorf("the key is not valid before %s", l.after.UTC().Format(when))
	case !l.before.IsZero() && at.Truncate(time.Second).After(l.before):
		return fmt.Errorf("the key has expired at %s", l.before.UTC().Format(when))
	}
	return nil
}

// accepted returns the names of the line without those that it excludes.
func (l *signerLine) accepted() []string {
	return slices.DeleteFunc(slices.Clone(l.names), func(n string) bool {
		if hasWildcard(n) { // some names that fit it may be excluded, and others not
			return n[0] == '!' || slices.Contains(l.names, "!"+n) || slices.Contains(l.names, "!*")
		}
		return n == "" || n[0] == '!' || !accepts(l.names, n)
	})
}

// acceptedOf returns the names in a certificate that the line accepts.
func (l *signerLine) acceptedOf(cert *ssh.Certificate) []string {
	return slices.DeleteFunc(slices.Clone(cert.ValidPrincipals), func(name string) bool {
		return name == "" || hasWildcard(name) || !accepts(l.names, name)
	})
}

// certified is acceptedOf for a certificate that is valid at that time.
func (l *signerLine) certified(cert *ssh.Certificate, at time.Time) ([]string, error) {
	if cert.CertType != ssh.UserCert {
		return nil, errors.New("the certificate is a host certificate, not a user certificate")
	}
	names := l.acceptedOf(cert)
	if len(names) == 0 {
		return nil, fmt.Errorf("the certificate is for %q, and the line accepts %s", cert.ValidPrincipals, strings.Join(l.names, ","))
	}
	// These options restrict logins.
	c := ssh.CertChecker{Clock: func() time.Time { return at }, SupportedCriticalOptions: []string{"force-command", "source-address", "verify-required"}}
	if err := c.CheckCert(names[0], cert); err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "ssh: "))
	}
	return names, nil
}
