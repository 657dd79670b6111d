package diagnose

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// findOpenMembers returns the members that admit clients without the certificate that the inventory requires, now
// or after their next start.
func (j *judge) findOpenMembers() (open ClientCertsOff) {
	rule := j.Client.ClientCerts
	if !rule.Requires() {
		return open
	}
	for _, m := range j.members {
		name, h := j.LabelOf(m), j.Host(m.Host)
		urls := listClientURLs(m, h)
		if rule == engine.ClientCertsRequired && slices.ContainsFunc(urls, isHTTP) {
			open.OverHTTP = append(open.OverHTTP, name)
		}
		if slices.ContainsFunc(urls, isHTTPS) && admitsAll(h, j.MemberFacts(m.ID).Certificates) {
			open.OverHTTPS = append(open.OverHTTPS, name)
			if h.Start.HasClientCA {
				open.NotRestarted = append(open.NotRestarted, name)
			}
		}
	}
	return open
}

// listClientURLs returns the URLs on which a member listens now or after its next start. If its host does not show
// them, it returns those that the member advertises.
func listClientURLs(m world.Member, h *facts.Host) []string {
	if !showsSettings(h) {
		return m.ClientURLs
	}
	urls := slices.Concat(h.Start.ListenClientURLs, h.Start.ListenHTTPURLs)
	if h.Process != nil {
		urls = append(urls, strings.Split(h.Process.ListenClientURLs.Value, ",")...)
	}
	return urls
}

func showsSettings(h *facts.Host) bool { return h.Start.Known && h.Start.PeerListenersKnown }

// admitsAll reports whether a member serves https to clients without a certificate. Its host counts more than a
// handshake, which may have ended at a proxy.
func admitsAll(h *facts.Host, shown []trust.Certificate) bool {
	if !showsSettings(h) {
		return slices.ContainsFunc(shown, func(c trust.Certificate) bool { return !c.Peer && c.AdmitsAll })
	}
	changesCA := func(c facts.Change) bool {
		return c.Flag == "trusted-ca-file" && (c.Now.Value == "" || c.Next.Value == "")
	}
	asks := slices.ContainsFunc(shown, func(c trust.Certificate) bool { return !c.Peer && c.AsksCaller }) // also with only client-cert-auth
	return slices.ContainsFunc(h.Changes, changesCA) || (!h.Start.HasClientCA && !asks)
}

// chooseClosing returns the next job towards a cluster that admits only clients with a certificate.
func (j *judge) chooseClosing(open ClientCertsOff) Remedy {
	switch {
	case len(open.OverHTTP) > 0 && !slices.ContainsFunc(j.Endpoints, isHTTP):
		return j.upkeep("enable-tls", "close_http=true")
	case len(open.OverHTTP) == 0 && slices.Equal(open.OverHTTPS, open.NotRestarted):
		return j.upkeep("rolling-restart")
	}
	return j.upkeep("enable-tls")
}
