// Package startfile knows the files that etcd's settings name: certificates, keys, authorities, revocation lists and
// the keys for JWTs. It says whether a member starts with them and whom it then refuses, and it is the one way to
// replace them. It must not know task types, nor where new files come from. Begin reading at Set.
package startfile

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// Set is the files of one member, by their paths on its host. Each is nil if no setting names a file of the host.
type Set struct {
	Clients, Peers           Side
	TokenKey, TokenPublicKey *pki.File

	Start       etcdunit.Start
	Version     string   // of etcd, which the caller sets; "" if it is not known
	replaced    []string // the paths that a plan writes
	user, group string   // who has to be able to read them; "" if that is not known
}

// Side is TLS for clients, or for peers.
type Side struct {
	Cert, Key                *pki.File
	DialCert, DialKey        *pki.File // for its own connections, if these have others
	Authorities, Revocations *pki.File

	IsSecure    bool // etcd listens with https
	IsAutomatic bool // with a certificate that it makes itself

	verifier pki.Verifier // without what the files have
}

// Find returns the files that a start names, and reads none of them.
func Find(start etcdunit.Start) *Set {
	s := &Set{Start: start}
	s.user, s.group = start.PlainUser()
	s.Clients, s.Peers = s.findSide(pki.Client, ""), s.findSide(pki.Peer, "peer-")
	options, _ := signing.ParseTokenOptions(s.Start.Value("auth-token")) // the files count all the same
	if strings.HasPrefix(options["sign-method"], "HS") {
		s.TokenKey = s.locate(options["priv-key"], pki.Secret)
	} else {
		s.TokenKey, s.TokenPublicKey = s.locate(options["priv-key"], pki.Key), s.locate(options["pub-key"], pki.PublicKey)
	}
	return s
}

// FindOn is Find for the unit of the cluster on a host, after the changes of a plan.
func FindOn(ctx context.Context, r conn.Reader, cluster engine.Cluster) (*Set, error) {
	c, err := etcdunit.ReadConfiguration(ctx, r, cluster.On(r.Name()).Unit, "")
	if err != nil {
		return nil, err
	}
	return Find(c.Start()), nil
}

func (s *Set) findSide(role, prefix string) Side {
	file := func(flag string, content pki.Content) *pki.File { return s.locate(s.Start.Value(flag), content) }
	list := func(flag string) []string {
		return strings.FieldsFunc(s.Start.Value(flag), func(r rune) bool { return r == ',' })
	}
	isSecure := pki.SecureURLs(list("listen-"+role+"-urls")) != nil
	return Side{
		Cert: file(prefix+"cert-file", pki.Certificates), Key: file(prefix+"key-file", pki.Key),
		DialCert: file(prefix+"client-cert-file", pki.Certificates), DialKey: file(prefix+"client-key-file", pki.Key),
		Authorities: file(prefix+"trusted-ca-file", pki.Authorities), Revocations: file(role+"-crl-file", pki.Revocations),
		IsSecure: isSecure, IsAutomatic: isSecure && s.Start.Value(prefix+"auto-tls") == "true" && s.Start.Value(prefix+"cert-file") == "",
		verifier: pki.Verifier{Role: role, CommonNames: list(role + "-cert-allowed-cn"), Hostnames: list(role + "-cert-allowed-hostname")},
	}
}

func (s *Set) locate(name string, content pki.Content) *pki.File {
	origin, isCopy := s.Start.Origin(name)
	if name == "" || !path.IsAbs(origin) || strings.ContainsAny(origin, "%$\x00") {
		return nil
	}
	if isCopy { // which root makes
		s.user, s.group = "", ""
	}
	return &pki.File{Path: path.Clean(origin), Content: content}
}

// files leaves out a side without https.
func (s *Set) files() []*pki.File {
	all := []*pki.File{s.TokenKey, s.TokenPublicKey}
	for _, d := range []Side{s.Clients, s.Peers} {
		if d.IsSecure {
			all = append(all, d.Cert, d.Key, d.DialCert, d.DialKey, d.Authorities, d.Revocations)
		}
	}
	return lists.Filter(all, func(f *pki.File) bool { return f != nil })
}

// Read reads the files as they are on disk, in one round trip.
func (s *Set) Read(ctx context.Context, r conn.Reader) error { return s.read(ctx, r, s.files()) }

func (s *Set) read(ctx context.Context, r conn.Reader, files []*pki.File) error {
	if files == nil {
		return nil
	}
	_, err := pki.Read(ctx, r, s.user, s.group, files...)
	for _, f := range files {
		if !f.Exists && strings.HasPrefix(f.Path, "/run/") { // the start of the unit may make it
			f.Problem = ""
		}
	}
	return err
}

// FindUnloaded returns the files of authorities that were written since the member has loaded them.
func (s *Set) FindUnloaded(ctx context.Context, r conn.Reader) []string {
	var paths []string
	for _, f := range s.files() {
		if f.Content == pki.Authorities {
			paths = lists.AppendNew(paths, f.Path)
		}
	}
	if paths == nil {
		return nil
	}
	return s.Start.WrittenSinceStart(ctx, r, paths...)
}

// IsReadOnce reports whether etcd reads a file only at its start, and not for each connection.
func (s *Set) IsReadOnce(path string) bool {
	return slices.ContainsFunc(s.at(path), func(f *pki.File) bool {
		return f == s.TokenKey || f == s.TokenPublicKey || f.Content == pki.Authorities
	})
}

// DialsWith returns the certificate that the member shows when it connects.
func (d Side) DialsWith() *pki.File { return cmp.Or(d.DialCert, d.Cert) }

// Verifier returns how the member judges the certificates of this side after its next start.
func (d Side) Verifier(name string) pki.Verifier {
	v := d.verifier
	v.Name, v.Authorities, v.Revocations = name, d.Authorities.Certificates(), d.Revocations
	v.AnyIssuer = v.Authorities == nil
	return v
}

// Restrictions is Verifier without the authorities.
func (d Side) Restrictions(name string) pki.Verifier {
	d.Authorities = nil
	return d.Verifier(name)
}

// FindProblems returns why no etcd can load a file with its key. Either may be nil.
func FindProblems(file, key *pki.File) (problems []string) {
	for _, f := range []*pki.File{file, key, {Problem: key.Mismatch(file)}} {
		if f != nil && f.Problem != "" && !f.Doubtful {
			problems = append(problems, f.Problem)
		}
	}
	return problems
}
