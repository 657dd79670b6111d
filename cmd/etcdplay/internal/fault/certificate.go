package fault

import (
	"context"
	"crypto/x509"
	"net"
	"os"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

func certificateFaults() []Fault {
	// etcd reads its certificates for each new connection. Peers keep theirs open until a restart.
	all := []Fault{
		{Kind: "server-certificate-expired", Summary: "the certificate for clients has expired", apply: each(certify("server", expire)), undo: certify("server", nil)},
		{Kind: "server-certificate-wrong-name", Summary: "the certificate for clients is for another address", apply: each(certify("server", misname)), undo: certify("server", nil)},
		{Kind: "peer-certificate-expired", Summary: "the certificate for peers has expired", apply: offline(certify("peer", expire))},
		{Kind: "peer-certificate-wrong-name", Summary: "the certificate for peers is for another address", apply: offline(certify("peer", misname))},
		{Kind: "peer-certificate-wrong-authority", Summary: "the certificate for peers is from another authority", apply: offline(certify("peer", signElsewhere))},
		{Kind: "peer-certificate-wrong-use", Summary: "the certificate for peers lacks clientAuth; open connections go on", apply: each(certify("peer", onlyForServers))},
		{Kind: "peer-key-missing", Summary: "the key of the certificate for peers is deleted", apply: offline(removePeerKey)},
	}
	for i, f := range all {
		if f.undo == nil {
			f.undo = certify("peer", nil)
		}
		f.Need, f.TLS, f.requires = "certificate", true, []step{hasData}
		all[i] = f
	}
	return all
}

// certify returns the step that issues the certificate "server" or "peer" anew, with a flaw or without.
func certify(name string, flaw func(*x509.Certificate)) step {
	return func(_ context.Context, h *host) error { return h.scene.Sandbox.Certify(h.Host, name, flaw) }
}

func expire(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }

func misname(c *x509.Certificate) {
	c.DNSNames, c.IPAddresses = []string{"old-name.invalid"}, []net.IP{net.IPv4(127, 0, 0, 254)}
}

func signElsewhere(c *x509.Certificate) { c.Issuer.CommonName = "another CA" }

func onlyForServers(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
}

func removePeerKey(_ context.Context, h *host) error {
	return os.RemoveAll(h.path(sandbox.CertDir + "/peer-key.pem"))
}
