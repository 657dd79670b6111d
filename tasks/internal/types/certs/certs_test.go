package certs

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Main(Verbs(), os.Args[2:]))
	}
	os.Exit(m.Run())
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func needs(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil && os.Getenv("ETCDPLAY_NOSKIP") != "" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip("needs " + program)
	}
}

// pair is a certificate with its key.
type pair struct {
	cert *x509.Certificate
	key  crypto.Signer
}

func newKey() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

// sign issues a certificate; the zero pair makes it sign itself.
func (p pair) sign(t *x509.Certificate, key crypto.Signer) pair {
	if p.cert == nil {
		p = pair{t, key}
	}
	return pair{must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, t, p.cert, key.Public(), p.key)))), key}
}

func (p pair) newAuthority(name string) pair {
	return p.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotBefore: time.Now().Add(-1000 * time.Hour), NotAfter: time.Now().Add(20000 * time.Hour),
	}, newKey())
}

func memberTemplate() *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: "node1", Organization: []string{"acme"}}, ExtKeyUsage: usages,
		DNSNames: []string{"node1", "localhost"}, IPAddresses: []net.IP{net.IPv4(10, 0, 0, 1)},
		NotBefore: time.Now().Add(-500 * time.Hour), NotAfter: time.Now().Add(500 * time.Hour),
	}
}

func write(file string, text []byte) {
	must(0, os.MkdirAll(filepath.Dir(file), 0o755))
	must(0, os.WriteFile(file, text, 0o640))
}

// write writes STEM.pem and STEM-key.pem.
func (p pair) write(stem string, more ...*x509.Certificate) {
	write(stem+".pem", append(pki.Chain{p.cert}, more...).Encode())
	write(stem+"-key.pem", signing.EncodeKey(p.key))
}

// site is a host with one certificate, and its authority.
type site struct {
	*testing.T
	dir  string
	host conn.Host
	ca   pair
	old  pair
	args stageArgs
	run  string
	own  engine.Cluster
}

func newSite(t *testing.T) *site {
	needs(t, "openssl")
	s := &site{T: t, run: "RUN", dir: must(filepath.EvalSymlinks(t.TempDir())), host: must(local.Dial("node1")), ca: pair{}.newAuthority("acme")}
	s.ca.write(s.dir + "/ca")
	s.old = s.ca.sign(memberTemplate(), newKey())
	s.old.write(s.dir + "/host/peer")
	s.args.Wanted = []wanted{{
		CertFile: s.dir + "/host/peer.pem", KeyFile: s.dir + "/host/peer-key.pem", Roles: []string{pki.Peer, pki.PeerClient}, Names: []string{"https://10.0.0.1:2380"},
	}}
	s.args.TrustedBy = []trustedCAs{{pki.Peer, "ca.pem on node2", string(pki.Chain{s.ca.cert}.Encode())}}
	return s
}

func (s *site) useAuthority() {
	s.args.CAFile, s.args.CAKeyFile = new(s.dir+"/ca.pem"), new(s.dir+"/ca-key.pem")
}

func (s *site) hands() engine.Hands {
	return engine.Hands{Look: engine.Look{Host: s.host, RunID: s.run, Cluster: s.own, Progress: func(int64, int64) {}}, Host: s.host}
}

func (s *site) stage() ([]string, error) {
	state, err := observeStage(s.Context(), s.hands().Look, s.args)
	if err != nil {
		return nil, err
	}
	r, err := applyStage(s.Context(), s.hands(), s.args, state)
	return r.Files, err
}

func (s *site) switchFiles(files []string, back bool) {
	s.Helper()
	a := switchArgs{Wanted: s.args.Wanted, Files: files, Back: back}
	state, err := observeSwitch(s.Context(), s.hands().Look, a)
	if err == nil {
		_, err = applySwitch(s.Context(), s.hands(), a, state)
	}
	if err != nil {
		s.Fatal(err)
	}
}

// renew returns the first certificate, as etcd would load it afterwards.
func (s *site) renew() tls.Certificate {
	s.Helper()
	files, err := s.stage()
	if err != nil {
		s.Fatal(err)
	}
	s.switchFiles(files, false)
	return s.load(0)
}

func (s *site) load(i int) tls.Certificate {
	s.Helper()
	loaded, err := tls.LoadX509KeyPair(s.args.Wanted[i].CertFile, s.args.Wanted[i].KeyFile)
	if err != nil {
		s.Fatal(err)
	}
	return loaded
}

func (s *site) list(dir string) string {
	names := []string{}
	for _, e := range must(os.ReadDir(filepath.Join(s.dir, dir))) {
		names = append(names, e.Name()+strings.Trim(e.Type().String(), "-"))
	}
	return strings.Join(names, " ")
}

// withoutOpenSSL is a host that has no such program.
type withoutOpenSSL struct{ conn.Host }

func (h withoutOpenSSL) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if c.Argv[0] == "openssl" {
		return conn.Result{ExitCode: 127}, nil
	}
	if c.Argv[0] == "/bin/sh" {
		c.Argv[2] = "openssl() { return 127; }\n" + c.Argv[2]
	}
	return h.Host.Query(ctx, c)
}

func TestSignersKeepTheOldCertificatesContent(t *testing.T) {
	t.Parallel()
	_, edwards := must2(ed25519.GenerateKey(rand.Reader))
	rsaKey := must(rsa.GenerateKey(rand.Reader, 2048))
	for name, c := range map[string]struct {
		example   string
		key       crypto.Signer
		noOpenSSL bool
	}{
		"authority":               {key: must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))},
		"openssl":                 {example: "openssl", key: rsaKey},
		"cfssl":                   {example: "cfssl", key: newKey()},
		"Ed25519":                 {example: "openssl", key: edwards},
		"a host without openssl":  {example: "openssl", key: newKey(), noOpenSSL: true},
		"RSA without that either": {key: rsaKey, noOpenSSL: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.old = s.ca.sign(memberTemplate(), c.key)
			s.old.write(s.dir + "/host/peer")
			if c.noOpenSSL {
				s.host = withoutOpenSSL{s.host}
			}
			if c.example == "" {
				s.useAuthority()
			} else {
				needs(t, c.example)
				s.args.SignCommand = new("../../../../playbooks/site-example/sign/" + c.example + ".sh " + s.dir + "/ca.pem " + s.dir + "/ca-key.pem")
			}
			s.args.Wanted[0].Names = append(s.args.Wanted[0].Names, "https://[fd00::1]:2380")
			leaf := s.renew().Leaf
			if got, want := describe(leaf), `"CN=node1,O=acme" for node1, localhost, 10.0.0.1, fd00::1; serverAuth, clientAuth`; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if pki.IsSameKey(c.key.Public(), leaf.PublicKey) || signing.KindLike(leaf.PublicKey) != signing.KindLike(s.old.cert.PublicKey) || time.Until(leaf.NotAfter) < 8750*time.Hour {
				t.Errorf("got a key of %v until %v, want a new one of %v for a year", signing.KindLike(leaf.PublicKey), leaf.NotAfter, signing.KindLike(s.old.cert.PublicKey))
			}
			if got, want := s.list("host"), "peer-key.pem peer-key.pem.before-RUN peer.pem peer.pem.before-RUN"; got != want {
				t.Errorf("got the files %s, want %s", got, want)
			}
			if mode := must(os.Stat(s.args.Wanted[0].KeyFile)).Mode(); mode != must(os.Stat(s.dir+"/ca-key.pem")).Mode() {
				t.Errorf("the key has the mode %v, want the old one", mode)
			}
		})
	}
}

func must2[A, B any](a A, b B, err error) (A, B) { return must(a, err), b }

func TestWrongFilesAreRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.args.Certificates = new(s.dir + "/new")
	stem := s.dir + "/new/node1/peer"
	edited := func(edit func(*x509.Certificate)) func() {
		return func() { c := memberTemplate(); edit(c); s.ca.sign(c, newKey()).write(stem) }
	}
	before := enginetest.Tree(t, s.dir+"/host")
	for want, prepare := range map[string]func(){
		"peer.pem expired at":             edited(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) }),
		"peer.pem expires too soon":       edited(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(time.Minute) }),
		"peer.pem is not valid before":    edited(func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) }),
		"localhost, not for 10.0.0.1":     edited(func(c *x509.Certificate) { c.IPAddresses = nil }),
		"clientAuth: other members":       edited(func(c *x509.Certificate) { c.ExtKeyUsage = usages[:1] }),
		`name "other" instead of "node1"`: edited(func(c *x509.Certificate) { c.Subject.CommonName = "other" }),
		"lacks localhost of the old":      edited(func(c *x509.Certificate) { c.DNSNames = c.DNSNames[:1] }),
		"begins with a CA certificate":    func() { s.ca.write(stem) },
		`refused by ca.pem on node2: the CA "CN=acme" is not trusted`: func() {
			pair{}.newAuthority("acme").sign(memberTemplate(), newKey()).write(stem)
		},
		"an intermediate certificate is missing": func() { s.ca.newAuthority("between").sign(memberTemplate(), newKey()).write(stem) },
		"peer.pem does not match the key":        func() { pair{s.old.cert, newKey()}.write(stem) },
		"does not match the host's key":          func() { write(stem+".pem", pki.Chain{s.ca.sign(memberTemplate(), newKey()).cert}.Encode()) },
		"peer.pem (certificates) contains no PEM certificate": func() {
			write(stem+".pem", s.old.cert.Raw)
		},
		"peer-key.pem (certificates) contains no PEM private key": func() { s.old.write(stem); write(stem+"-key.pem", nil) },
		"peer.pem does not exist":                                 func() { write(s.dir+"/new/node2/peer.pem", nil) },
	} {
		must(0, os.RemoveAll(s.dir+"/new"))
		prepare()
		if _, err := observeStage(t.Context(), s.hands().Look, s.args); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), stem) {
			t.Errorf("got %v, want %q with the file", err, want)
		}
	}
	if enginetest.Tree(t, s.dir+"/host") != before {
		t.Error("the host has changed")
	}
}

func TestMissingOwnerIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.useAuthority()
	s.args.Owner = new("etcdplay-nobody")
	if _, err := observeStage(t.Context(), s.hands().Look, s.args); err != nil {
		t.Errorf("for files that keep their owner: got %v", err)
	}
	must(0, os.RemoveAll(s.dir+"/host"))
	if _, err := observeStage(t.Context(), s.hands().Look, s.args); err == nil || !strings.Contains(err.Error(), "the user etcdplay-nobody does not exist") {
		t.Errorf("for first files: got %v, want the missing user", err)
	}
}

func TestFilesOfTheOperator(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.args.Certificates = new(s.dir + "/new")

	// For the key that the host has, without the intermediate certificate that the old one came with.
	between := s.ca.newAuthority("between")
	between.sign(memberTemplate(), s.old.key).write(s.dir+"/host/peer", between.cert)
	next := between.sign(memberTemplate(), s.old.key)
	write(s.dir+"/new/node1/peer.pem", pki.Chain{next.cert}.Encode())
	if got := s.renew(); !got.Leaf.Equal(next.cert) || len(got.Certificate) != 2 || s.list("host") != "peer-key.pem peer.pem peer.pem.before-RUN" {
		t.Errorf("got %d certificates and the files %s, want the new one with its issuer, and the same key", len(got.Certificate), s.list("host"))
	}
	if files, err := s.stage(); files != nil || err != nil {
		t.Errorf("the same again: got %v, %v, want nothing to do", files, err)
	}

	// One for all hosts, with its key, and with another name.
	must(0, os.RemoveAll(s.dir+"/new"))
	c := memberTemplate()
	c.Subject.CommonName, s.args.AllowChanges = "all", true
	s.ca.sign(c, newKey()).write(s.dir + "/new/peer")
	if got := s.renew().Leaf.Subject.CommonName; got != "all" {
		t.Errorf("got the certificate of %s, want that of all", got)
	}
}

func TestWrongSignersAreRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	pair{}.newAuthority("other").write(s.dir + "/other")
	s.old.write(s.dir + "/leaf")
	for want, a := range map[string]stageArgs{
		"name a source":                   {},
		"is not the key of a certificate": {CAFile: new(s.dir + "/ca.pem"), CAKeyFile: new(s.dir + "/other-key.pem")},
		"is not a CA":                     {CAFile: new(s.dir + "/leaf.pem"), CAKeyFile: new(s.dir + "/leaf-key.pem")},
		"is refused by ca.pem on node2":   {CAFile: new(s.dir + "/other.pem"), CAKeyFile: new(s.dir + "/other-key.pem")},
		"exit status 3: sealed":           {SignCommand: new("echo sealed >&2; exit 3")},
		"contains no PEM certificate":     {SignCommand: new("cat")},
		"does not match the host's key":   {SignCommand: new("cat " + s.dir + "/leaf.pem")},
		`the CA "CN=other" is not tru`:    {SignCommand: new("../../../../playbooks/site-example/sign/openssl.sh " + s.dir + "/other.pem " + s.dir + "/other-key.pem")},
	} {
		a.Wanted, a.TrustedBy = s.args.Wanted, s.args.TrustedBy
		s.args = a
		if _, err := s.stage(); err == nil || !strings.Contains(err.Error(), want) || s.list("host") != "peer-key.pem peer.pem" {
			t.Errorf("got %v and the files %s, want %q and no new file", err, s.list("host"), want)
		}
	}
}

func TestPlanWarnsOfAnAuthorityThatExpires(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for days, want := range map[int]bool{10: true, 40: false} {
		template := *s.ca.cert
		template.NotAfter = time.Now().AddDate(0, 0, days)
		pair{}.sign(&template, s.ca.key).write(s.dir + "/ca")
		s.useAuthority()
		for _, a := range []stageArgs{s.args, {Wanted: s.args.Wanted, CAFile: s.args.CAFile, SignCommand: new("false")}} {
			planned, _ := planStage(engine.Planning{Observed: true}, a, must(observeStage(s.Context(), s.hands().Look, a)))
			if got := len(planned.Warnings) > 0; got != want {
				t.Errorf("signing, %d days: got %v", days, planned.Warnings)
			}
		}
		a := authorityArgs{Path: s.dir + "/host/trusted.pem", From: s.dir + "/ca.pem"}
		planned, _ := planAuthority(engine.Planning{Observed: true}, a, must(observeAuthority(s.Context(), s.hands().Look, a)))
		if got := len(planned.Warnings) > 0; got != want {
			t.Errorf("trusting, %d days: got %v", days, planned.Warnings)
		}
	}
}

// TestSubjectIsNotLost has an old certificate in a form that etcd does not read.
func TestSubjectIsNotLost(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.useAuthority()
	write(s.args.Wanted[0].CertFile, append([]byte("\uFEFF"), pki.Chain{s.old.cert}.Encode()...))
	if _, err := s.stage(); err == nil || !strings.Contains(err.Error(), "subject and names are not known") {
		t.Errorf("on a host: got %v, want a refusal", err)
	}
	s.host = must(local.Dial(localhost))
	if got := s.renew().Leaf.Subject.CommonName; got != "node1" {
		t.Errorf("on this machine: got the name %q, want node1", got)
	}
}

func TestFirstCertificate(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.useAuthority()
	s.args.KeepFor = new("720h")
	s.args.Wanted = []wanted{{s.dir + "/a/b/server.pem", s.dir + "/a/b/server-key.pem", []string{pki.Server}, []string{"node1", "https://0.0.0.0:2379"}, "one"}}
	if got, want := describe(s.renew().Leaf), `"CN=one" for node1; serverAuth`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for file, want := range map[string]os.FileMode{"a": 0o755, "a/b/server.pem": 0o644, "a/b/server-key.pem": 0o600} {
		if got := must(os.Stat(filepath.Join(s.dir, file))).Mode().Perm(); got != want {
			t.Errorf("%s has the mode %v, want %v", file, got, want)
		}
	}
	if files, err := s.stage(); files != nil || err != nil {
		t.Errorf("the same again: got %v, %v, want nothing to do", files, err)
	}
}

// TestSwitchIsAtomic stops a switch, and its way back, after each step. The key is in another folder, has two
// certificates, and one of these is behind a link.
func TestSwitchIsAtomic(t *testing.T) {
	t.Parallel()
	testSwitchIsAtomic(t, newSite(t))
	testSwitchIsAtomic(t, newLocalSite(t))
}

func testSwitchIsAtomic(t *testing.T, s *site) {
	s.useAuthority()
	s.old.write(s.dir + "/private/real")
	must(0, os.Symlink("../private/real.pem", s.dir+"/host/server.pem"))
	s.args.Wanted[0].KeyFile = s.dir + "/private/real-key.pem"
	s.args.Wanted = append(s.args.Wanted, wanted{CertFile: s.dir + "/host/server.pem", KeyFile: s.dir + "/private/real-key.pem", Roles: []string{pki.Server}})
	files := must(s.stage())
	for _, back := range []bool{false, true, false} {
		a := switchArgs{Wanted: s.args.Wanted, Files: files, Back: back}
		for _, step := range must(observeSwitch(t.Context(), s.hands().Look, a)).steps {
			if strings.HasPrefix(step.Command, "sync") {
				continue
			}
			must(0, startfile.Steps{step}.Run(t.Context(), s.host))
			s.load(0)
			s.load(1)
		}
		if got := s.load(1).Leaf.Equal(s.old.cert); got != back {
			t.Fatalf("back is %t, and the old certificate is in use: %t", back, got)
		}
	}
	if got, want := s.list("host")+"; "+s.list("private"),
		"peer-key.pem peer.pem peer.pem.before-RUN server.pemL; real-key.pem real-key.pem.before-RUN real.pem real.pem.before-RUN"; got != want {
		t.Errorf("got the files %s, want %s", got, want)
	}
}

// TestInterruptedSwitch stops a switch after each rename. Then it goes on, or another run begins.
func TestInterruptedSwitch(t *testing.T) {
	t.Parallel()
	testInterruptedSwitch(t, newSite)
	testInterruptedSwitch(t, newLocalSite)
}

func testInterruptedSwitch(t *testing.T, newSite func(*testing.T) *site) {
	for renames := range 6 {
		s := newSite(t)
		s.useAuthority()
		files := must(s.stage())
		all := must(observeSwitch(t.Context(), s.hands().Look, switchArgs{Wanted: s.args.Wanted, Files: files})).steps
		end := -1
		for range renames {
			end += 1 + slices.IndexFunc(all[end+1:], func(step startfile.Step) bool { return strings.HasPrefix(step.Command, "mv") })
		}
		must(0, all[:end+1].Run(t.Context(), s.host))
		if renames%2 == 1 {
			files = must(s.stage())
			s.load(0)
		}
		s.switchFiles(files, false)
		if got, want := s.list("host"), "peer-key.pem peer-key.pem.before-RUN peer.pem peer.pem.before-RUN"; got != want || s.load(0).Leaf.Equal(s.old.cert) {
			t.Errorf("after %d renames: got the files %s, want %s with a new certificate", renames, got, want)
		}
	}
}

func TestLaws(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	text, list := cty.StringVal, func(all ...string) cty.Value {
		var values []cty.Value
		for _, s := range all {
			values = append(values, cty.StringVal(s))
		}
		return cty.ListVal(values)
	}
	w := s.args.Wanted[0]
	wanted := cty.ListVal([]cty.Value{cty.ObjectVal(map[string]cty.Value{
		"cert_file": text(w.CertFile), "key_file": text(w.KeyFile), "roles": list(w.Roles...), "names": list(w.Names...), "common_name": text(""),
	})})
	c := enginetest.Case{Host: s.host, Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, s.dir) }}
	stage := c
	stage.Args = map[string]cty.Value{"wanted": wanted, "ca_file": text(s.dir + "/ca.pem"), "ca_key_file": text(s.dir + "/ca-key.pem")}
	stage.AlwaysNeeded, stage.Blind = true, true
	enginetest.Run(t, stageType(), stage)

	c.Args = map[string]cty.Value{"wanted": wanted, "files": list(w.KeyFile, w.CertFile)}
	enginetest.Run(t, switchType(), c)

	other := pair{}.newAuthority("acme")
	other.write(s.dir + "/other")
	for _, step := range []struct {
		from string
		only bool
		want pki.Chain
	}{{"ca", false, pki.Chain{s.ca.cert}}, {"other", false, pki.Chain{s.ca.cert, other.cert}}, {"other", true, pki.Chain{other.cert}}} {
		c.Args = map[string]cty.Value{"path": text(s.dir + "/trust/ca.pem"), "from": text(s.dir + "/" + step.from + ".pem"), "only": cty.BoolVal(step.only)}
		enginetest.Run(t, authorityType(), c)
		if got := must(pki.ReadChain("", s.dir+"/trust/ca.pem")); !got.Equal(step.want) {
			t.Errorf("%s, only %t: got %d authorities, want %d others", step.from, step.only, len(got), len(step.want))
		}
	}
}
