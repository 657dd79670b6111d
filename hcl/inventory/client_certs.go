package inventory

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
)

// This file has what an inventory says about the certificates of clients, and how etcdplay gets one for itself.

// readClientCertRule returns the argument client_cert_auth of a block.
func readClientCertRule(o *block) engine.ClientCertRule {
	required, isStated := o.values["client_cert_auth"]
	switch {
	case !isStated:
		return ""
	case required.True():
		return engine.ClientCertsRequired
	}
	return engine.ClientCertsOptional
}

// setClientCertRule sums up the rules of the members. Any member serves all keys, so one that requires
// certificates speaks for all.
func (inv *Inventory) setClientCertRule(c *cluster) {
	var rules []engine.ClientCertRule
	for _, name := range c.spec.Members {
		if h := inv.hostNamed[name]; h != nil {
			rules = lists.AppendNew(rules, h.findClientCertRule(c))
		}
	}
	var rule engine.ClientCertRule
	switch {
	case slices.Contains(rules, engine.ClientCertsRequired):
		rule = engine.ClientCertsRequired
	case slices.Contains(rules, engine.ClientCertsOptional):
		rule = engine.ClientCertsOptional
	case len(rules) == 1: // files that differ between the members only describe each of them
		rule = rules[0]
	}
	c.stated.ClientCerts, c.spec.ClientCerts = rule, rule
}

func (h *host) findClientCertRule(c *cluster) engine.ClientCertRule {
	files, written := c.serverTLS, cmp.Or(h.serverTLSRule, c.serverTLSRule)
	if h.spec.Member.ServerTLS != nil {
		files, written = h.spec.Member.ServerTLS, h.serverTLSRule
	}
	switch {
	case written != "":
		return written
	case c.certificatesRule == engine.ClientCertsRequired:
		return engine.ClientCertsRequired
	case files != nil && files.CAFile != "":
		return engine.ClientCertsOnHTTPS
	}
	return c.certificatesRule
}

// clientTLSOnHosts returns the tls block with which etcdplay presents the certificate of a member.
func clientTLSOnHosts(t engine.ServerTLS) engine.TLS {
	return engine.TLS{OnHosts: true, Host: engine.TLSFiles{CAFile: t.CAFile, CertFile: t.CertFile, KeyFile: t.KeyFile}}
}

// MayBorrowCertificate reports whether Complete may give the cluster a client certificate that the inventory lacks.
func (inv *Inventory) MayBorrowCertificate(cluster string) bool {
	c := inv.clusters[cluster]
	return c.mayBeLockedOut() || (defaultServerTLS(c.spec) != nil && !c.stated.TLS.HasCertificate())
}

// mayBeLockedOut reports whether the members may ask for a client certificate that the inventory lacks. Either it
// requires certificates, or it is as it was before bootstrap: the edit that adds the certificate also adds the ID.
func (c *cluster) mayBeLockedOut() bool {
	isHTTP := func(u string) bool { return strings.HasPrefix(u, "http:") }
	if c.stated.Scheme != "https" || c.stated.TLS.HasCertificate() || slices.ContainsFunc(c.spec.Endpoints, isHTTP) {
		return false
	}
	isUnedited := c.stated.ClientCerts == "" && c.stated.ID == ""
	return c.stated.ClientCerts.Requires() || isUnedited
}

// borrowCertificate has etcdplay present the members' certificates if they ask for one, and the inventory names none.
// That is the state after a bootstrap or an enable-tls that was interrupted, or whose edit of the inventory was not
// accepted. Without a certificates block, the members' CA may not be the one that etcdplay needs, so an inventory that
// can do without a certificate stays as it is.
func (inv *Inventory) borrowCertificate(c *cluster) {
	if c.stated.TLS.HasCertificate() {
		return
	}
	usual := defaultServerTLS(c.spec)
	for _, name := range c.spec.Members {
		own := c.found[name].Member.ServerTLS
		if own == nil || own.CAFile == "" {
			continue
		}
		isLockedOut := c.mayBeLockedOut() && servesEndpoint(inv.hostNamed[name].resolve(c), c.spec.Endpoints)
		if usual == nil && !isLockedOut {
			continue
		}
		borrowed := engine.TLS{OnHosts: true} // the files are looked for on each host
		if shared := cmp.Or(usual, c.serverTLS); shared != nil && own.CertFile == shared.CertFile {
			borrowed = clientTLSOnHosts(*own)
		}
		borrowed.ServerName = c.stated.TLS.ServerName
		c.stated.TLS, c.spec.TLS = borrowed, borrowed
		return
	}
}

// servesEndpoint reports whether the member on h itself answers at one of the endpoints. A proxy in front of it may have
// another CA, and ask for no certificate.
func servesEndpoint(h engine.HostSpec, endpoints []string) bool {
	for _, endpoint := range endpoints {
		to, err := url.Parse(endpoint)
		if err != nil {
			continue
		}
		isOwnAddress := to.Hostname() == h.Address || slices.Contains(h.Member.ClientURLs, endpoint)
		for _, listener := range h.Member.ListenClientURLs {
			at, err := url.Parse(listener)
			if err != nil || at.Scheme != to.Scheme || at.Port() != to.Port() {
				continue
			}
			isExposed := isWildcard(listener) || !locality.IsOwnName(at.Hostname())
			if at.Host == to.Host || (isOwnAddress && isExposed) {
				return true
			}
		}
	}
	return false
}

// correctClientCertRule writes client_cert_auth into the certificates block after a run that has made all members
// require certificates. Without it, a restore onto new hosts would admit any client.
func (c *cluster) correctClientCertRule(f Facts) []Correction {
	if c.stated.Certificates == nil || c.stated.ClientCerts.Requires() || !f.requiresClientCerts() {
		return nil
	}
	return correctBlock(Correction{Block: "certificates"}, c.block, argument{"client_cert_auth", "", "true"})
}

// willImply reports whether the certificates block will stand for the tls block of the facts, once it requires
// client certificates.
func (c *cluster) willImply(f Facts) bool {
	usual := defaultServerTLS(c.spec)
	if usual == nil || findBlock(c.block.Body, "tls") != nil || !f.requiresClientCerts() {
		return false
	}
	usual.CAFile = usual.PeerCAFile
	return c.serverTLS == nil && *f.TLS == clientTLSOnHosts(*usual)
}

// requiresClientCerts reports whether the run has set up TLS, and all members ask clients for a certificate.
func (f Facts) requiresClientCerts() bool {
	admitsAll := func(h engine.HostSpec) bool { return f.serverTLSOf(h) == nil || !f.serverTLSOf(h).ClientCertAuth }
	return f.TLS != nil && len(f.After) > 0 && !slices.ContainsFunc(f.After, admitsAll)
}

// hasOwnServerCertificates reports whether the members have their server certificates at different paths.
func (f Facts) hasOwnServerCertificates() bool {
	paths := lists.Map(f.After, func(h engine.HostSpec) string { return cmp.Or(f.serverTLSOf(h), &engine.ServerTLS{}).CertFile })
	return len(lists.Union(lists.Without(paths, ""))) > 1
}
