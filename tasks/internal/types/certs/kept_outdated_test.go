package certs

import (
	"crypto/x509"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/pki"
)

// putBack returns the certificate after the rescue of the first run.
func (s *site) putBack() *x509.Certificate {
	s.run = "RUN"
	s.switchFiles([]string{s.args.Wanted[0].KeyFile, s.args.Wanted[0].CertFile}, true)
	return s.load(0).Leaf
}

func TestNoWayBackAfterALaterRun(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.useAuthority()
	s.renew()
	s.run = "SECOND"
	if want := s.renew().Leaf; !s.putBack().Equal(want) {
		t.Error("the certificate of the later run was replaced")
	}
}

func TestNoWayBackToARemovedAuthority(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	next := pair{}.newAuthority("next")
	next.write(s.dir + "/ca")
	s.useAuthority()
	s.args.TrustedBy[0] = trustedCAs{pki.Peer, "ca.pem on node2", string(pki.Chain{s.ca.cert, next.cert}.Encode())}
	renewed := s.renew().Leaf

	s.host = must(local.Dial(localhost))
	s.own = engine.Cluster{Endpoints: []string{"https://10.0.0.1:2379"}, TLS: engine.TLS{CAFile: s.dir + "/ca.pem"}}
	if !s.putBack().Equal(renewed) {
		t.Error("a certificate that is no longer trusted was put back")
	}
	next.write(s.dir+"/ca", s.ca.cert)
	if !s.putBack().Equal(s.old.cert) {
		t.Error("a certificate that is still trusted was not put back")
	}
}
