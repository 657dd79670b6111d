package approval

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hiddeco/sshsig/allowedsigners"
	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Signers is a file that says who may sign with which key, as ALLOWED SIGNERS of ssh-keygen(1)
// describes it.
type Signers struct {
	File  string
	lines []signerLine
}

// signerLine is one line of the file.
type signerLine struct{ *allowedsigners.Entry }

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
		line := strings.Trim(strings.TrimPrefix(string(raw), "\ufeff"), " \t\r\n") // files that were joined have several byte order marks
		if line == "" || line[0] == '#' {
			continue
		}
		entry, err := parseLine(line)
		if err != nil {
			begin := start + bytes.Index(raw, []byte(line))
			found = append(found, engine.Diagnostic{
				Severity: engine.Warning, Summary: "Signer ignored", Detail: explainLine(err),
				Subject: &engine.Range{
					File:  file,
					Start: engine.Pos{Line: number, Column: 1, Byte: begin}, End: engine.Pos{Line: number, Column: 1 + len(line), Byte: begin + len(line)},
				},
			})
			continue
		}
		entry.Line = number
		s.lines = append(s.lines, signerLine{entry})
	}
	return s, found
}

// parseLine reads a line that is neither empty nor a comment.
func parseLine(line string) (*allowedsigners.Entry, error) {
	// The library takes a NUL for the end of the line and a CR for a space. Neither may make a damaged line valid.
	line, _, _ = strings.Cut(strings.ReplaceAll(line, "\x00", "\uFFFD"), "\r")
	entry, _, err := allowedsigners.Parse([]byte(timeOption.ReplaceAllStringFunc(line, inUTC)), nil)
	return entry, err
}

// explainLine says in full sentences why a line cannot be used, and what to write.
func explainLine(err error) string {
	cause := strings.TrimPrefix(err.Error(), allowedsigners.ErrMalformedEntry.Error()+": ")
	return fmt.Sprintf("The line cannot be read: %s. Write a name such as ops@example.com, then any options, then the whole line of the person's .pub file. "+
		`The options are cert-authority, namespaces="...", valid-after="TIME" and valid-before="TIME", with commas between them. `+
		"TIME is YYYYMMDD, YYYYMMDDHHMM or YYYYMMDDHHMMSS, with a Z at the end for UTC.", cause)
}

var timeOption = lazyregexp.New(`(?i)valid-(?:after|before)="[^"]*"`)

// inUTC rewrites an option with a time so that the library reads exactly that time, or refuses the line. By itself, the
// library takes 31 February for a day in March, moves local times by the hour of daylight saving, and refuses the
// suffix UTC and times up to 1970.
func inUTC(option string) string {
	name, value, _ := strings.Cut(option, "=")
	value = strings.Trim(value, `"`)
	t, ok := parseTime(value)
	if !ok {
		return name + `="` + value + `?"`
	}
	return name + `="` + time.Unix(max(t.Unix(), 1), 0).UTC().Format("20060102150405Z") + `"`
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
		if !l.isFor(key) {
			continue
		}
		p, err := l.person(key, at)
		if err == nil {
			return s.withAllNames(p, key), nil
		}
		problem = fmt.Errorf("%s line %d: %w", s.File, l.Line, err)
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
		case !l.CertAuthority && equal(plain, l.Key):
			p.names = append(p.names, l.accepted()...)
		case l.CertAuthority && isCertificateOf(key, l.Key):
			p.names = append(p.names, l.acceptedOf(key.(*ssh.Certificate))...)
		}
	}
	p.names = lists.Union(p.names)
	return p
}

// isFor reports whether the line has the key, or the CA that has certified it.
func (l *signerLine) isFor(key ssh.PublicKey) bool {
	if l.CertAuthority {
		return isCertificateOf(key, l.Key)
	}
	return equal(key, l.Key)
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
	if cert, ok := key.(*ssh.Certificate); ok && l.CertAuthority {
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

// check returns why the line is not for plans at that time. Authorize of allowedsigners needs a name, and a line
// may have only patterns.
func (l *signerLine) check(at time.Time) error {
	const when = "2006-01-02 15:04:05Z"
	switch {
	case l.Namespaces != nil && !accepts(l.Namespaces, Namespace):
		return fmt.Errorf("the key is only for %s; add %s to its namespaces", strings.Join(l.Namespaces, ", "), Namespace)
	case at.Before(l.ValidAfter):
		return fmt.Errorf("the key is not valid before %s", l.ValidAfter.UTC().Format(when))
	case !l.ValidBefore.IsZero() && at.Truncate(time.Second).After(l.ValidBefore):
		return fmt.Errorf("the key has expired at %s", l.ValidBefore.UTC().Format(when))
	}
	return nil
}

// accepted returns the names of the line without those that it excludes.
func (l *signerLine) accepted() []string {
	return slices.DeleteFunc(slices.Clone(l.Principals), func(n string) bool {
		if hasWildcard(n) { // some names that fit it may be excluded, and others not
			return n[0] == '!' || slices.Contains(l.Principals, "!"+n) || slices.Contains(l.Principals, "!*")
		}
		return n == "" || n[0] == '!' || !accepts(l.Principals, n)
	})
}

// acceptedOf returns the names in a certificate that the line accepts.
func (l *signerLine) acceptedOf(cert *ssh.Certificate) []string {
	return slices.DeleteFunc(slices.Clone(cert.ValidPrincipals), func(name string) bool {
		return name == "" || hasWildcard(name) || !accepts(l.Principals, name)
	})
}

// certified is acceptedOf for a certificate that is valid at that time. Authorize of allowedsigners would also accept an
// end of validity that overflows, and its errors name the line a second time.
func (l *signerLine) certified(cert *ssh.Certificate, at time.Time) ([]string, error) {
	if cert.CertType != ssh.UserCert {
		return nil, errors.New("the certificate is a host certificate, not a user certificate")
	}
	names := l.acceptedOf(cert)
	if len(names) == 0 {
		return nil, fmt.Errorf("the certificate is for %q, and the line accepts %s", cert.ValidPrincipals, strings.Join(l.Principals, ","))
	}
	// These options restrict logins.
	c := ssh.CertChecker{Clock: func() time.Time { return at }, SupportedCriticalOptions: []string{"force-command", "source-address", "verify-required"}}
	if err := c.CheckCert(names[0], cert); err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "ssh: "))
	}
	return names, nil
}
