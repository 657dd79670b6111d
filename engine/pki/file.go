package pki

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/x509"
	_ "embed"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Content is what a file has to contain.
type Content string

// The contents of files.
const (
	Certificates Content = "certificates"
	Authorities  Content = "authorities" // certificates, and nothing else
	Key          Content = "key"
	PublicKey    Content = "public" // or a certificate
	Revocations  Content = "revocations"
	Secret       Content = "secret" // anything; it is not read
)

// File is what may be known of a file on a host: never a private key. Read or Parse sets all but the first two fields.
type File struct {
	Path    string
	Content Content

	Exists, IsLink bool
	Denied         bool   // the login cannot read it, so nothing else is known
	Unreadable     bool   // etcd's user cannot read it
	Problem        string // why etcd cannot use it: a sentence with its path
	Doubtful       bool   // an older etcd may not have the Problem
	Chain          Chain
	Public         crypto.PublicKey // of a key, or of the first certificate; nil for a key on a host without openssl

	revoked []x509.RevocationListEntry
}

// Host is what Read learns besides the files.
type Host struct {
	Clock      Clock
	HasOpenSSL bool
	TriedUser  bool // the login can try what etcd's user can read
}

// Clock is the time on this machine and on a host. The zero Clock is now, and here.
type Clock struct {
	Host string
	Here time.Time
	Skew time.Duration // how far the host is ahead, at least
}

func (c Clock) String() string {
	return fmt.Sprintf("the clock of %s shows %s, but the clock of this machine shows %s", c.Host, FormatTime(c.Here.Add(c.Skew)), FormatTime(c.Here))
}

//go:embed read.sh
var readScript string

// Read reads files in one round trip, and leaves out nil. user and group are etcd's, or "". In a plan, it ignores planned changes.
func Read(ctx context.Context, r conn.Reader, user, group string, files ...*File) (h Host, err error) {
	files = slices.DeleteFunc(slices.Clone(files), func(f *File) bool { return f == nil })
	argv := []string{"/bin/sh", "-c", readScript, "sh", user, group}
	for _, f := range files {
		argv = append(argv, string(f.Content)+":"+f.Path)
	}
	before := time.Now()
	result, err := r.Query(ctx, conn.Command{Argv: argv, Unaffected: true})
	if err != nil {
		return h, err
	}
	answers := strings.Split(string(result.Stdout), "\n@")
	clock, tools, _ := strings.Cut(answers[0], "\n")
	seconds, err := strconv.ParseInt(clock, 10, 64)
	if err != nil || result.Truncated || len(answers) != len(files)+1 {
		return h, fmt.Errorf("cannot read the certificates on %s: %.200s", r.Name(), cmp.Or(strings.TrimSpace(string(result.Stderr)), "the files are too large"))
	}
	// The duration of the request and the missing fraction of a second do not count.
	skew := max(time.Until(time.Unix(seconds, 0)), 0) + min(time.Unix(seconds+1, 0).Sub(before), 0)
	for i, f := range files {
		f.takeAnswer(answers[i+1], user)
	}
	return Host{Clock{r.Name(), time.Now(), skew.Round(time.Second)}, strings.Contains(tools, "openssl"), strings.Contains(tools, "user")}, nil
}

// takeAnswer takes what read.sh has printed for the file.
func (f *File) takeAnswer(answer, user string) {
	head, text, _ := strings.Cut(answer, "\n")
	is := func(word string) bool { return strings.Contains(head, word) }
	*f = File{Path: f.Path, Content: f.Content, Exists: !is("missing") && !is("denied"), IsLink: is("link"), Denied: is("denied"), Unreadable: is("unreadable")}
	switch text = strings.TrimRight(text, "\n"); {
	case is("missing"):
		f.Problem = f.Path + " does not exist"
	case is("empty"):
		f.Parse(nil)
	case f.Denied, f.Content == Secret, text == "unknown":
	case f.Content == Key && text == "":
		f.Problem = f.Path + " is not a key, or needs a passphrase"
	case f.Content == Key:
		f.Public, _ = parsePublicKey([]byte(text)) // a key of an unknown kind is not compared
	case f.Content == Revocations:
		list, _ := base64.StdEncoding.DecodeString(text) // what is left of it is no list
		f.Parse(list)
	default:
		f.Parse([]byte(cmp.Or(text, "other text")))
	}
	if f.Unreadable {
		f.Problem = fmt.Sprintf("etcd's user %s cannot read %s", user, f.Path)
	}
}

// Parse takes the whole text of the file, and reads it as etcd would.
func (f *File) Parse(text []byte) {
	*f = File{Path: f.Path, Content: f.Content, Exists: true, IsLink: f.IsLink, Unreadable: f.Unreadable}
	if err := f.parse(text); err != nil {
		f.Problem = f.Path + " " + err.Error()
	}
}

func (f *File) parse(text []byte) (err error) {
	switch f.Content {
	case Secret:
		if len(text) == 0 {
			return errors.New("is empty")
		}
	case Key:
		key, err := ParseKey(text)
		if err != nil {
			return err
		}
		f.Public = key.Public()
	case PublicKey:
		f.Public, err = parsePublicKey(text)
	case Revocations:
		if block, _ := pem.Decode(text); block != nil && bytes.HasPrefix(text, []byte("-----BEGIN X509 CRL")) {
			text, f.Doubtful = block.Bytes, true
		}
		list, err := x509.ParseRevocationList(text)
		if err != nil {
			f.Doubtful = bytes.HasPrefix(text, []byte{0x30}) && strings.Contains(err.Error(), "version")
			return fmt.Errorf("is not a version 2 certificate revocation list (CRL), so etcd refuses all certificates (%w)", err)
		}
		if f.revoked = list.RevokedCertificateEntries; f.Doubtful {
			return errors.New("is in PEM format, so etcd 3.6 and later refuse all certificates; convert it with openssl crl -outform DER")
		}
	default:
		if f.Chain, err = ParseChain(text); err != nil {
			f.Doubtful = !errors.Is(err, errNoCertificate)
			return err
		}
		f.Public = f.Chain[0].PublicKey
		for line := range strings.Lines(string(text)) {
			if kind, ok := strings.CutPrefix(line, "-----BEGIN "); ok && f.Content == Authorities && !strings.Contains(kind, "CERTIFICATE-") {
				return fmt.Errorf("also contains %q, and etcd accepts only certificates there", strings.Trim(kind, "-\r\n"))
			}
		}
	}
	return err
}

func parsePublicKey(text []byte) (crypto.PublicKey, error) {
	if block, _ := pem.Decode(text); block != nil {
		if key, err := x509.ParsePKIXPublicKey(block.Bytes); err == nil {
			return key, nil
		} else if key, err := x509.ParsePKCS1PublicKey(block.Bytes); err == nil {
			return key, nil
		} else if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			return c.PublicKey, nil
		}
	}
	return nil, errors.New("contains no PEM public key" + describeNonPEM(text))
}

// Certificates returns the Chain. f may be nil, as for the methods below.
func (f *File) Certificates() Chain { return cmp.Or(f, &File{}).Chain }

// Mismatch says that the key f does not belong to a certificate or a public key; "" if it does, or if that is not known.
func (f *File) Mismatch(of *File) string {
	if f == nil || of == nil || f.Public == nil || of.Public == nil || IsSameKey(f.Public, of.Public) {
		return ""
	}
	if of.Content == PublicKey {
		return fmt.Sprintf("the key %s does not match the public key %s", f.Path, of.Path)
	}
	return fmt.Sprintf("the key %s does not match the certificate %s", f.Path, of.Path)
}

// revokes compares only serial numbers, as etcd does.
func (f *File) revokes(c Chain) bool {
	return f != nil && slices.ContainsFunc(f.revoked, func(e x509.RevocationListEntry) bool {
		return slices.ContainsFunc(c, func(link *x509.Certificate) bool { return link.SerialNumber.CmpAbs(e.SerialNumber) == 0 })
	})
}

// CheckDenied returns an error if the login cannot read one of the files.
func CheckDenied(host string, files ...*File) error {
	for _, f := range files {
		if f != nil && f.Denied {
			return fmt.Errorf(`the login user cannot read %s on %s; write become = "sudo" in the connection`, f.Path, host)
		}
	}
	return nil
}
