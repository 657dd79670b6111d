package startfile

import (
	"cmp"
	"context"
	"crypto/rsa"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// plannedContent is what a task is going to give a file. The model of a plan lacks the content of an upload. It may be a
// private key, and the run reads the real file.
const plannedContent engine.Transient[[]byte] = "planned_content"

// load reads files as they are after the changes of a plan. Of one whose content only the run knows, nothing is known.
func (s *Set) load(ctx context.Context, l engine.Look, r conn.Reader, files []*pki.File) error {
	if l.Began.IsZero() { // a plan does not know the owners that earlier tasks set
		s.user, s.group = "", ""
	}
	if err := s.read(ctx, r, files); err != nil || !l.Began.IsZero() || files == nil {
		return err
	}
	stats := pathstate.StatAll(ctx, r, lists.Map(files, func(f *pki.File) string { return f.Path })...)
	for i, f := range files {
		if g := stats[i]; !errors.Is(g.Err, engine.ErrImagined) && (g.Err != nil || !g.Info.MTime.IsZero()) {
			continue
		}
		*f, s.replaced = pki.File{Path: f.Path, Content: f.Content}, append(s.replaced, f.Path)
		if text, ok := plannedContent.Get(l, r.Name()+":"+f.Path); ok {
			f.Parse(text)
		}
	}
	return nil
}

// FindBroken returns what is wrong with the keys for JWTs and the revocation lists, each with its setting. Certificates
// are judged together with those of the other members. version is that of etcd; "" if it is not known.
func FindBroken(ctx context.Context, r conn.Reader, start etcdunit.Start, version string) []string {
	s := Find(start)
	s.Version = version
	files := lists.Filter(s.files(), func(f *pki.File) bool {
		return f == s.TokenKey || f == s.TokenPublicKey || f.Content == pki.Revocations
	})
	if s.load(ctx, engine.Look{}, r, files) != nil {
		return nil // the other observations still count
	}
	return s.findUnusable()
}

// findUnusable returns why etcd cannot use its files.
func (s *Set) findUnusable() (problems []string) {
	add := func(flag string, texts ...string) {
		set, _ := s.Start.Setting(flag)
		for _, text := range texts {
			problems = append(problems, fmt.Sprintf("%s (%s in %s)", text, flag, placeOf(set)))
		}
	}
	add("auth-token", append(FindProblems(s.TokenPublicKey, s.TokenKey), s.judgeTokenKey()...)...)
	for _, d := range []Side{s.Clients, s.Peers} {
		problems = lists.AppendNew(problems, slices.Concat(FindProblems(d.Cert, d.Key), FindProblems(d.DialCert, d.DialKey), FindProblems(d.Authorities, nil))...)
		crl := d.Revocations
		hasBadCRL := crl != nil && d.Authorities != nil && crl.Problem != ""
		isStrictRelease := s.Version != "" && !releases.IsBefore(s.Version, "3.6") // older versions also read CRLs in PEM, and of version 1
		if hasBadCRL && (!crl.Doubtful || isStrictRelease) {
			add(d.verifier.Role+"-crl-file", crl.Problem)
		}
		if flag := d.findListOfNames(); flag != "" && takesOneName(s.Version) {
			add(flag, "etcd "+s.Version+" treats the whole list as one name, and would refuse every certificate; lists need etcd 3.5.15 or later")
		}
	}
	return problems
}

// placeOf returns the file of a setting, without the line, which other edits move.
func placeOf(set etcdunit.Setting) string {
	file, _, _ := strings.Cut(set.At, ":")
	return file
}

// judgeTokenKey compares the key with the method. With the wrong size, etcd starts, and fails at each login.
func (s *Set) judgeTokenKey() []string {
	options, _ := signing.ParseTokenOptions(s.Start.Value("auth-token")) // judged as a setting
	want, known := signing.TokenKeys[options["sign-method"]]
	f := cmp.Or(s.TokenKey, s.TokenPublicKey)
	if !known || f == nil || f.Public == nil {
		return nil
	}
	if have := signing.KindLike(f.Public); have.Algorithm != want.Algorithm || (want.Bits != 0 && have != want) {
		return []string{fmt.Sprintf("%s has a key of type %s, but %s needs type %s", f.Path, have, options["sign-method"], want)}
	}
	if key, ok := f.Public.(*rsa.PublicKey); ok && key.N.BitLen() < 1024 {
		return []string{fmt.Sprintf("%s has only %d bits, too few for etcd to sign tokens; use 2048", f.Path, key.N.BitLen())}
	}
	return nil
}

// Compare returns what gets worse if the member on the task's host changes from one set to another: a file that it
// cannot use, or who is locked out. What is wrong already does not count, so that it can be mended step by step.
func Compare(ctx context.Context, l engine.Look, before, after *Set) ([]string, error) {
	if before.describe() == after.describe() && (before.Version == after.Version || !after.DependsOnVersion()) {
		return nil, nil
	}
	if err := cmp.Or(before.load(ctx, l, l.Host, before.files()), after.load(ctx, l, l.Host, after.files())); err != nil {
		return nil, err
	}
	return append(lists.Without(after.findUnusable(), before.findUnusable()...), findLockedOut(ctx, l, before, after)...), nil
}

// describe returns the settings that this package judges.
func (s *Set) describe() string {
	var text strings.Builder
	text.WriteString(fmt.Sprint(s.Clients.IsSecure, s.Peers.IsSecure))
	for _, flag := range s.Start.Flags() {
		if strings.HasSuffix(flag, "-file") || strings.Contains(flag, "-cert-") || flag == "auth-token" || flag == "cipher-suites" {
			text.WriteString(" " + flag + "=" + s.Start.Value(flag))
		}
	}
	return text.String()
}

// takesOneName reports whether a version of etcd does not split the allowed names of certificates at commas.
func takesOneName(version string) bool {
	return releases.IsAtLeast(version, "3.4") && releases.IsBefore(version, "3.5.15")
}

// findListOfNames returns the flag that allows several names; "" if there is none.
func (d Side) findListOfNames() string {
	v, own := d.verifier, d.Cert.Certificates()
	isOneName := len(own) > 0 && own[0].Subject.CommonName == strings.Join(v.CommonNames, ",")
	switch {
	case !d.IsSecure:
	case len(v.CommonNames) > 1 && !isOneName:
		return v.Role + "-cert-allowed-cn"
	case len(v.Hostnames) > 1:
		return v.Role + "-cert-allowed-hostname"
	}
	return ""
}

// DependsOnVersion reports whether Version is needed to judge the files.
func (s *Set) DependsOnVersion() bool {
	return slices.ContainsFunc([]Side{s.Clients, s.Peers}, func(d Side) bool { return d.Revocations != nil || d.findListOfNames() != "" })
}
