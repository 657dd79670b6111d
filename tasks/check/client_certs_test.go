package check

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// TestJudgeClientCerts opens the second member of a cluster that requires client certificates.
func TestJudgeClientCerts(t *testing.T) {
	const (
		noCertificate = "https needs no certificate on b"
		plain         = "http is served by b"
		enableTLS     = "etcdplay run enable-tls"
		closeHTTP     = enableTLS + " --var close_http=true"
	)
	dropCA := func(h *facts.Host, _ *trust.Certificate) { h.Start.HasClientCA = false }
	addHTTP := func(h *facts.Host, _ *trust.Certificate) {
		h.Start.ListenClientURLs = append(h.Start.ListenClientURLs, "http://127.0.0.1:4001")
	}
	for name, c := range map[string]struct {
		rule           engine.ClientCertRule
		open           func(*facts.Host, *trust.Certificate)
		cause, command string
	}{
		"closed":                 {rule: engine.ClientCertsRequired, open: func(*facts.Host, *trust.Certificate) {}},
		"no CA":                  {engine.ClientCertsRequired, dropCA, noCertificate, enableTLS},
		"no CA, against ca_file": {engine.ClientCertsOnHTTPS, dropCA, noCertificate, enableTLS},
		"no CA, nothing stated":  {open: dropCA},
		"no CA, as stated":       {rule: engine.ClientCertsOptional, open: dropCA},
		"http":                   {engine.ClientCertsRequired, addHTTP, plain, closeHTTP},
		"http beside ca_file":    {rule: engine.ClientCertsOnHTTPS, open: addHTTP},
		"http for the gateway": {
			engine.ClientCertsRequired,
			func(h *facts.Host, _ *trust.Certificate) { h.Start.ListenHTTPURLs = []string{"http://10.0.0.2:2381"} },
			plain, closeHTTP,
		},
		"a CA that is not loaded": {
			engine.ClientCertsRequired,
			func(h *facts.Host, _ *trust.Certificate) {
				h.Changes = []facts.Change{{Flag: "trusted-ca-file", Next: facts.Setting{IsSet: true, Value: "/ca.pem"}}}
			},
			noCertificate, "etcdplay run rolling-restart",
		},
		"seen only in the handshake": {
			engine.ClientCertsRequired,
			func(h *facts.Host, shown *trust.Certificate) { h.Start, shown.AdmitsAll = facts.Start{}, true },
			noCertificate, enableTLS,
		},
		"behind a proxy": {rule: engine.ClientCertsRequired, open: func(_ *facts.Host, shown *trust.Certificate) { shown.AdmitsAll = true }},
	} {
		f := healthy(3)
		f.Client.ClientCerts = c.rule
		for i, h := range f.Hosts {
			h.Start.Known, h.Start.PeerListenersKnown, h.Start.HasClientCA = true, true, true
			h.Start.PeerURLs, h.Start.ListenClientURLs = f.Cluster.Members[i].PeerURLs, f.Cluster.Members[i].ClientURLs
		}
		c.open(f.Hosts[1], &f.Members[1].Certificates[0])
		var got []string
		for _, found := range judge(f.Facts).Findings {
			if found.Code == "client-certs-off" && found.Level == Warning {
				got = []string{found.Cause, strings.Join(found.Commands, " ; ")}
			}
		}
		switch {
		case c.cause == "" && got != nil:
			t.Errorf("%s: got %q, want no finding", name, got)
		case c.cause != "" && (got == nil || !strings.Contains(got[0], c.cause) || got[1] != c.command):
			t.Errorf("%s: got %q, want a warning with %q and %q", name, got, c.cause, c.command)
		}
	}
}
