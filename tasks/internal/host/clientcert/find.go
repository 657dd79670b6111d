// Package clientcert lets this program log in to etcd with a client certificate that is on a member's
// host. It reads the certificate and the authority there, and has the host sign each TLS handshake, so the
// key never leaves the host. It must not know what is said to etcd.
//
// Begin reading at Find, for one host, and at Hosts, which chooses among the hosts of a cluster.
package clientcert

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// Found is what a host has for a client of its member.
type Found struct {
	// Files has no certificate if the member asks for none, and no authority if the host has none that has
	// issued the member's certificate.
	Files       engine.TLSFiles
	Authorities []*x509.Certificate
	Chain       []*x509.Certificate // of the client, the leaf first
	Server      *x509.Certificate   // of the member; nil if the inventory names the files
	// Automatic says that the member has signed its certificate itself (auto-tls). That is then the authority, and
	// it differs between hosts.
	Automatic bool

	hasOpenSSL bool
}

// Roots returns the authorities; nil stands for those of the system.
func (f Found) Roots() *x509.CertPool { return pki.Chain(f.Authorities).Pool() }

// Find reads the files that the inventory names on the host. If it names none, they are looked for beside
// those of the member.
func Find(ctx context.Context, r conn.Reader, c engine.Cluster) (Found, error) {
	if c.TLS.Host != (engine.TLSFiles{}) {
		return readNamed(ctx, r, c.TLS.Host)
	}
	found, start, err := readMember(ctx, conn.Remember(r), c)
	switch automatic, _ := start.Setting("auto-tls"); {
	case err != nil:
		return Found{}, err
	case found.Member.ServerTLS != nil && found.Member.ServerTLS.CertFile != "":
		return search(ctx, r, locateFiles(*found.Member.ServerTLS, start))
	case automatic.Value == "true":
		return readAutomatic(ctx, r, found.DataDir)
	}
	return Found{}, errors.New("etcd's settings on that host do not name a certificate (cert-file)")
}

// readNamed reads exactly these files.
func readNamed(ctx context.Context, r conn.Reader, files engine.TLSFiles) (Found, error) {
	ca, own := nameFile(files.CAFile, pki.Certificates), newPair(files.CertFile, files.KeyFile)
	host, err := pki.Read(ctx, r, "", "", ca, own.cert, own.key)
	f := Found{Files: files, Authorities: ca.Certificates(), Chain: own.chain(), hasOpenSSL: host.HasOpenSSL}
	switch err = cmp.Or(err, pki.CheckDenied(r.Name(), ca, own.cert, own.key)); {
	case err != nil:
		return f, err
	case files.CAFile != "" && f.Authorities == nil:
		return f, fmt.Errorf("%s (ca_file) does not exist, or has no certificate", files.CAFile)
	case files.CertFile != "" && f.Chain == nil:
		return f, fmt.Errorf("%s (cert_file) has no certificate, or it or %s (key_file) does not exist", files.CertFile, files.KeyFile)
	}
	return f, nil
}

// readMember returns how the member is installed, and how it is started. The start is empty under a manager, whose
// pod has the files under the host's paths.
func readMember(ctx context.Context, r conn.Reader, c engine.Cluster) (engine.Installation, etcdunit.Start, error) {
	found, err := etcdunit.FindInstallation(ctx, r, c.Unit)
	if err == nil && !found.HasMember() && found.Member.ServerTLS == nil && c.Unit != "" { // which may be only a default
		found, err = etcdunit.FindInstallation(ctx, r, "")
	}
	if err != nil || found.Manager != "" {
		return found, etcdunit.Start{}, err
	}
	c.Unit, c.DataDir = cmp.Or(found.Unit, "etcd.service"), found.DataDir
	h, err := inspect.Read(ctx, r, c)
	if h.Process != nil && (found.Unit == "" || !h.Next.ShowsAll()) {
		return found, h.Now, err
	}
	return found, h.Next, cmp.Or(err, h.Unread)
}

// locateFiles returns the member's files for TLS by their paths on the host.
func locateFiles(t engine.ServerTLS, start etcdunit.Start) engine.ServerTLS {
	for _, file := range []*string{&t.CAFile, &t.CertFile, &t.KeyFile, &t.PeerCAFile, &t.PeerCertFile, &t.PeerKeyFile} {
		if rest, ok := strings.CutPrefix(*file, "/etc/ssl/certs/"); ok && start.Env["ETCD_SSL_DIR"] != "" && !start.InContainer() {
			*file = path.Join(start.Env["ETCD_SSL_DIR"], rest) // Container Linux's wrapper mounts it
		} else if *file != "" {
			*file = start.HostPath(*file)
		}
	}
	return t
}

// clientNames are those of client certificates, without their endings, in the order of preference: kubeadm's,
// that of k3s and RKE2, and what guides use. Others that are there belong to applications.
var clientNames = []string{"healthcheck-client", "client", "etcd-client", "admin"}

// search chooses among the files beside those of a member. Its own certificates are the last choice.
func search(ctx context.Context, r conn.Reader, member engine.ServerTLS) (Found, error) {
	dir := path.Dir(member.CertFile)
	// kubespray has admin-HOST.pem.
	admins, err := r.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", `cd ".$1" && ls admin-*-key.pem`, "sh", dir}, Unaffected: true})
	if err != nil {
		return Found{}, err
	}
	var pairs []pair
	for _, name := range slices.Concat(clientNames, strings.Fields(string(admins.Stdout))) {
		stem := path.Join(dir, strings.TrimSuffix(name, "-key.pem"))
		pairs = append(pairs, newPair(stem+".crt", stem+".key"), newPair(stem+".pem", stem+"-key.pem"))
	}
	own := newPair(member.CertFile, member.KeyFile)
	pairs = append(pairs, own, newPair(member.PeerCertFile, member.PeerKeyFile))
	var authorities, files []*pki.File
	for _, file := range []string{member.CAFile, member.PeerCAFile, path.Join(dir, "ca.crt"), path.Join(dir, "ca.pem")} {
		authorities = append(authorities, nameFile(file, pki.Certificates))
	}
	for _, p := range pairs {
		files = append(files, p.cert, p.key)
	}
	files = append(files, authorities...)
	host, err := pki.Read(ctx, r, "", "", files...)
	server, denied := own.cert.Certificates(), pki.CheckDenied(r.Name(), files...)
	if server == nil {
		return Found{}, cmp.Or(err, denied, fmt.Errorf("%s, the certificate of the member, does not exist or is damaged", member.CertFile))
	}
	f := Found{Server: server[0], hasOpenSSL: host.HasOpenSSL}
	if i := slices.IndexFunc(authorities, func(ca *pki.File) bool { return server.IsIssued(ca.Certificates()) }); i >= 0 {
		f.Files.CAFile, f.Authorities = authorities[i].Path, authorities[i].Chain
	}
	if member.CAFile == "" { // with one, etcd demands a certificate, whatever client-cert-auth says
		return f, nil
	}
	for _, p := range pairs {
		c := p.chain()
		if c.IsIssued(authorities[0].Certificates()) && pki.Allows(c[0], x509.ExtKeyUsageClientAuth) && (f.Chain == nil || !isValid(f.Chain) && isValid(c)) {
			f.Chain, f.Files.CertFile, f.Files.KeyFile = c, p.cert.Path, p.key.Path
		}
	}
	if f.Chain == nil {
		return f, cmp.Or(denied, fmt.Errorf("%s has no client certificate and key issued by a CA in %s", dir, member.CAFile))
	}
	return f, nil
}

func isValid(c pki.Chain) bool { return pki.Demand{}.Judge(c) == nil }

// nameFile returns nil unless the path is absolute.
func nameFile(file string, content pki.Content) *pki.File {
	if !path.IsAbs(file) {
		return nil
	}
	return &pki.File{Path: file, Content: content}
}

// pair is the files of a certificate and of its key, which is not read.
type pair struct{ cert, key *pki.File }

func newPair(cert, key string) pair {
	return pair{nameFile(cert, pki.Certificates), nameFile(key, pki.Secret)}
}

// chain returns nil unless both files can be read.
func (p pair) chain() pki.Chain {
	if p.key == nil || !p.key.Exists {
		return nil
	}
	return p.cert.Certificates()
}
