package gather

import (
	"net/url"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// listOpenURLs returns the client URLs beyond loopback that are shown to need no credentials. The evidence that
// authentication is off is a member that has served etcdplay without knowing who it is.
func listOpenURLs(f *facts.Facts) (open []string) {
	if f.Client.Auth.Username != "" {
		return nil // see LoginUnused
	}
	for _, m := range f.Cluster.Members {
		h := f.Host(m.Host)
		usedTLS := strings.HasPrefix(m.Endpoint, "https://")
		hasNoClientCA := h.Start.Known && h.Start.PeerListenersKnown && !h.Start.HasClientCA
		isTLSOpen := hasNoClientCA || (usedTLS && !f.Client.TLS.HasCertificate())
		wasAnonymous := !usedTLS || isTLSOpen
		if m.Health != world.Healthy || m.Learner || !wasAnonymous {
			continue
		}
		for _, text := range listClientListeners(m, h.Process) {
			u, err := url.Parse(strings.TrimSpace(text))
			if err != nil || world.IsLoopback(u.Hostname()) {
				continue
			}
			if u.Scheme == "http" || (u.Scheme == "https" && isTLSOpen) {
				open = lists.AppendNew(open, u.String())
			}
		}
	}
	return open
}

// listClientListeners falls back to the advertised URLs, also for a container, whose listeners may not be the host's.
func listClientListeners(m world.Member, p *facts.Process) []string {
	if p == nil || p.Contained || !p.ListenClientURLs.IsSet {
		return m.ClientURLs
	}
	return strings.Split(p.ListenClientURLs.Value, ",")
}
