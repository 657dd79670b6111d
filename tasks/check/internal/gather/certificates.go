package gather

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// readClientCertificates notes when etcdplay's client certificate expires. If each host has its own, the last one counts.
func (g *Reading) readClientCertificates() (err error) {
	f := &g.Facts
	f.ClientUntil, err = examine.ClientCertificateUntil(f.Client.TLS)
	if err != nil || g.clientCertificates == nil {
		return err
	}
	f.ClientUntil = time.Time{}
	for _, h := range f.Hosts {
		own := g.clientCertificates[h.Name]
		if own.Chain == nil {
			continue
		}
		h.ClientFile = own.Files.CertFile
		h.ClientUntil = own.Chain[0].NotAfter
		if h.ClientUntil.After(f.ClientUntil) {
			f.ClientUntil = h.ClientUntil
		}
	}
	return nil
}

// compareCertificates notes what is wrong with the TLS files of the hosts.
func (g *Reading) compareCertificates() {
	f := &g.Facts
	compared := lists.Filter(g.hosts, func(h *hostReader) bool {
		isUnused := f.Cluster.Known && f.Cluster.OnHost(h.Name) == nil && h.NoData
		return !isUnused
	})
	all := lists.Map(compared, func(h *hostReader) trust.HostCertificates {
		return trust.HostCertificates{Host: h.spec, Files: h.tlsFiles, Shown: f.PresentedOn(h.Name)}
	})
	for i, found := range trust.CompareCertificates(all, f.Client.TLS, f.Now) {
		compared[i].Certificates = found
	}
}
