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
	"encoding/pem"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Found is what a host has for a client of its member.
type Found struct {
	// Files has no certificate if the member asks for none, and no authority if the host has none that has
	// issued the member's certificate.
	Files       engine.TLSFiles
	Authorities []*x509.Certificate
	Chain       []*x509.Certificate // of the client, the leaf first
	Server      *x509.Certificate   // of the member; nil if the inventory names the files

	hasOpenSSL bool
}

// Roots returns the authorities; nil stands for those of the system.
func (f Found) Roots() *x509.CertPool { return poolOf(f.Authorities) }

// Find reads the files that the inventory names on the host. If it names none, they are looked for beside
// those of the member.
func Find(ctx context.Context, r conn.Reader, c engine.Cluster) (Found, error) {
	if c.TLS.Host != (engine.TLSFiles{}) {
		return readNamed(ctx, r, c.TLS.Host)
	}
	member, err := locateMemberFiles(ctx, conn.Remember(r), c.Unit)
	if err != nil {
		return Found{}, err
	}
	return search(ctx, r, member)
}

// readNamed reads exactly these files.
func readNamed(ctx context.Context, r conn.Reader, files engine.TLSFiles) (Found, error) {
	seen, err := readFiles(ctx, r, "", []pair{{cert: files.CAFile}, {files.CertFile, files.KeyFile}})
	if err != nil {
		return Found{}, err
	}
	f := Found{Files: files, Authorities: seen.chainOf(files.CAFile), Chain: seen.chainOf(files.CertFile), hasOpenSSL: seen.hasOpenSSL}
	switch {
	case len(seen.denied) > 0:
		return f, seen.describeDenied()
	case files.CAFile != "" && f.Authorities == nil:
		return f, fmt.Errorf("%s (ca_file) does not exist, or has no certificate", files.CAFile)
	case files.CertFile != "" && f.Chain == nil:
		return f, fmt.Errorf("%s (cert_file) has no certificate, or it or %s (key_file) does not exist", files.CertFile, files.KeyFile)
	}
	return f, nil
}

// locateMemberFiles returns the member's files for TLS, by their paths on the host.
func locateMemberFiles(ctx context.Context, r conn.Reader, unit string) (engine.ServerTLS, error) {
	found, err := etcdunit.FindInstallation(ctx, r, unit)
	if err == nil && found.Member.ServerTLS == nil && unit != "" { // which may be only a default
		found, err = etcdunit.FindInstallation(ctx, r, "")
	}
	switch {
	case err != nil:
		return engine.ServerTLS{}, err
	case found.Member.ServerTLS == nil || found.Member.ServerTLS.CertFile == "":
		return engine.ServerTLS{}, errors.New("no settings of etcd there name a certificate (cert-file)")
	}
	t := *found.Member.ServerTLS
	if found.Manager != "" || path.Ext(found.Unit) != ".service" { // a pod has them under the host's paths
		return t, nil
	}
	u, err := r.Unit(ctx, found.Unit)
	if err == nil {
		u, err = etcdunit.Unmasked(ctx, r, u, found.Unit)
	}
	if err != nil {
		return t, err
	}
	start, err := etcdunit.Read(ctx, r, u)
	if err != nil {
		return t, err
	}
	for _, file := range []*string{&t.CAFile, &t.CertFile, &t.KeyFile, &t.PeerCAFile, &t.PeerCertFile, &t.PeerKeyFile} {
		if rest, ok := strings.CutPrefix(*file, "/etc/ssl/certs/"); ok && start.Env["ETCD_SSL_DIR"] != "" && !start.InContainer() {
			*file = path.Join(start.Env["ETCD_SSL_DIR"], rest) // Container Linux's wrapper mounts it
		} else if *file != "" {
			*file = start.HostPath(*file)
		}
	}
	return t, nil
}

// clientNames are those of client certificates, without their endings, in the order of preference: kubeadm's,
// that of k3s and RKE2, and what guides use. Others that are there belong to applications.
var clientNames = []string{"healthcheck-client", "client", "etcd-client", "admin"}

// search chooses among the files beside those of a member. Its own certificates are the last choice.
func search(ctx context.Context, r conn.Reader, member engine.ServerTLS) (Found, error) {
	dir := path.Dir(member.CertFile)
	own := []pair{{member.CertFile, member.KeyFile}, {member.PeerCertFile, member.PeerKeyFile}}
	authorities := []string{member.CAFile, member.PeerCAFile, path.Join(dir, "ca.crt"), path.Join(dir, "ca.pem")}
	var clients []pair
	for _, name := range clientNames {
		stem := path.Join(dir, name)
		clients = append(clients, pair{stem + ".crt", stem + ".key"}, pair{stem + ".pem", stem + "-key.pem"})
	}
	wanted := slices.Concat(clients, own, []pair{{cert: member.CertFile}})
	for _, file := range authorities {
		wanted = append(wanted, pair{cert: file})
	}
	seen, err := readFiles(ctx, r, dir, wanted)
	if err != nil {
		return Found{}, err
	}
	server := seen.chainOf(member.CertFile)
	if server == nil {
		return Found{}, cmp.Or(seen.describeDenied(), fmt.Errorf("%s, the certificate of the member, does not exist or is damaged", member.CertFile))
	}
	f := Found{Server: server[0], hasOpenSSL: seen.hasOpenSSL}
	if i := slices.IndexFunc(authorities, func(file string) bool { return isIssued(server, seen.chainOf(file), x509.ExtKeyUsageAny) }); i >= 0 {
		f.Files.CAFile, f.Authorities = authorities[i], seen.chainOf(authorities[i])
	}
	if member.CAFile == "" { // with one, etcd demands a certificate, whatever client-cert-auth says
		return f, nil
	}
	for _, p := range slices.Concat(clients, seen.admins, own) {
		chain := seen.chains[p]
		if p.key == "" || !isIssued(chain, seen.chainOf(member.CAFile), x509.ExtKeyUsageClientAuth) {
			continue
		}
		if f.Chain == nil || !isValid(f.Chain) && isValid(chain) {
			f.Chain, f.Files.CertFile, f.Files.KeyFile = chain, p.cert, p.key
		}
	}
	if f.Chain == nil {
		return f, cmp.Or(seen.describeDenied(), fmt.Errorf("%s has no certificate for clients, with its key, that an authority in %s has issued", dir, member.CAFile))
	}
	return f, nil
}

// isIssued reports whether one of the authorities has issued the certificate for this usage. It may have
// expired since.
func isIssued(chain, authorities []*x509.Certificate, usage x509.ExtKeyUsage) bool {
	if len(chain) == 0 || len(authorities) == 0 {
		return false
	}
	return slices.ContainsFunc([]time.Time{time.Now(), chain[0].NotAfter, chain[0].NotBefore}, func(at time.Time) bool {
		_, err := chain[0].Verify(x509.VerifyOptions{Roots: poolOf(authorities), Intermediates: poolOf(chain[1:]), KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: at})
		return err == nil
	})
}

func isValid(chain []*x509.Certificate) bool {
	now := time.Now()
	return len(chain) == 0 || !now.Before(chain[0].NotBefore) && !now.After(chain[0].NotAfter)
}

// poolOf returns nil for no certificates, which stands for the system's.
func poolOf(all []*x509.Certificate) *x509.CertPool {
	if len(all) == 0 {
		return nil
	}
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool
}

// pair is the files of a certificate and of its key; key is "" if that does not matter.
type pair struct{ cert, key string }

// readScript prints the certificates of those pairs whose files exist. Of a key, it tests only that it can be
// read. $1 is a folder with kubespray's admin-HOST.pem, and the pairs follow.
const readScript = `! command -v openssl >/dev/null || echo @openssl
show() {
  for f in "$1" ${2:+"$2"}; do
    if [ -d ".${f%/*}" ] && [ ! -x ".${f%/*}" ] || { [ -f ".$f" ] && [ ! -r ".$f" ]; }; then printf '@denied\t%s\n' "$f"; return; fi
    [ -f ".$f" ] || return 0
  done
  printf '@%s\t%s\t%s\n' "$3" "$1" "$2"
  sed -n '/^-----BEGIN CERTIFICATE-----/,/-----/p' ".$1"; echo
}
[ -z "$1" ] || for a in ".$1"/admin-*-key.pem; do a=${a#.}; show "${a%-key.pem}.pem" "$a" admin; done
shift
while [ $# -gt 0 ]; do show "$1" "$2" read; shift 2; done`

// sighting is what readScript has printed.
type sighting struct {
	chains     map[pair][]*x509.Certificate
	admins     []pair
	denied     []string
	hasOpenSSL bool
}

func (s sighting) chainOf(file string) []*x509.Certificate {
	for p, chain := range s.chains {
		if p.cert == file {
			return chain
		}
	}
	return nil
}

// describeDenied returns nil if all files that exist can be read.
func (s sighting) describeDenied() error {
	if len(s.denied) == 0 {
		return nil
	}
	return fmt.Errorf(`the user of the login cannot read %s; write become = "sudo" in the connection`, s.denied[0])
}

// readFiles reads certificates in one round trip.
func readFiles(ctx context.Context, r conn.Reader, adminDir string, pairs []pair) (sighting, error) {
	argv := []string{"/bin/sh", "-c", readScript, "sh", adminDir}
	for _, p := range pairs {
		if path.IsAbs(p.cert) {
			argv = append(argv, p.cert, p.key)
		}
	}
	result, err := r.Query(ctx, conn.Command{Argv: argv, Unaffected: true})
	if err != nil {
		return sighting{}, err
	}
	s := sighting{chains: map[pair][]*x509.Certificate{}}
	for _, answer := range strings.Split("\n"+string(result.Stdout), "\n@")[1:] {
		head, text, _ := strings.Cut(answer, "\n")
		switch words := strings.Split(head, "\t"); {
		case words[0] == "openssl":
			s.hasOpenSSL = true
		case len(words) == 2:
			s.denied = append(s.denied, words[1])
		case len(words) == 3:
			p := pair{words[1], words[2]}
			if s.chains[p] = parseChain([]byte(text)); words[0] == "admin" {
				s.admins = append(s.admins, p)
			}
		}
	}
	return s, nil
}

// parseChain returns the certificates in PEM, without damaged ones.
func parseChain(text []byte) (chain []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			chain = append(chain, c)
		}
	}
	return chain
}
