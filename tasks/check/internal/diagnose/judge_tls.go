package diagnose

import (
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// tlsProgress is how far the members are with enable-tls. Each field has names of members.
type tlsProgress struct {
	plain, both, secure     []string // by what they listen on for clients; one that is down or unread is in none
	plainPeers, securePeers []string // by the member list, which may have both URLs of one
	stale                   []string // whose peer URL has https, except in the inventory
	reopening               []string // that have closed a client URL with http, except in the inventory
	vars                    []string // of the run that has begun this, as far as the hosts show them
}

func isHTTP(url string) bool { return strings.HasPrefix(url, "http:") }

func isHTTPS(url string) bool { return strings.HasPrefix(url, "https:") }

func (j *judge) findTLSProgress() (p tlsProgress) {
	for _, m := range j.members {
		name, start := j.LabelOf(m), j.Host(m.Host).Start
		if slices.ContainsFunc(m.PeerURLs, isHTTP) {
			p.plainPeers = append(p.plainPeers, name)
		}
		if slices.ContainsFunc(m.PeerURLs, isHTTPS) {
			p.securePeers = append(p.securePeers, name)
		}
		if j.lacksHTTPS(m) {
			p.stale = append(p.stale, name)
		}
		if !start.Known || m.Health != world.Healthy {
			continue
		}
		listens := start.ListenClientURLs
		switch {
		case slices.ContainsFunc(listens, func(u string) bool { return isHTTP(u) && slices.Contains(listens, world.WithTLS(u)) }):
			p.both = append(p.both, name)
		case slices.ContainsFunc(listens, isHTTPS):
			p.secure = append(p.secure, name)
		case slices.ContainsFunc(listens, isHTTP):
			p.plain = append(p.plain, name)
		}
		spec := j.Spec(m.Host)
		if spec != nil && (hasEnded(spec.Member.ListenClientURLs, listens) || hasEnded(spec.Member.ClientURLs, m.ClientURLs)) {
			p.reopening = append(p.reopening, name)
		}
		if path.Base(start.PeerCertFile) == "peer.pem" && p.vars == nil {
			p.vars = []string{"directory=" + path.Dir(start.PeerCertFile)}
			if start.HasClientCA {
				p.vars = append(p.vars, "client_cert_auth=true")
			}
		}
	}
	return p
}

// hasEnded reports whether one of the stated URLs has http, and the member has it only with https.
func hasEnded(stated, live []string) bool {
	return slices.ContainsFunc(stated, func(u string) bool {
		return isHTTP(u) && !slices.Contains(live, u) && slices.Contains(live, world.WithTLS(u))
	})
}

// lacksHTTPS reports whether the inventory has http in a peer URL that the member list and the host have with https.
func (j *judge) lacksHTTPS(m world.Member) bool {
	spec, h := j.Spec(m.Host), j.Host(m.Host)
	if spec == nil || sharesURL(spec.Member.PeerURLs, m.PeerURLs) {
		return false
	}
	secure := lists.Map(spec.Member.PeerURLs, world.WithTLS)
	return sharesURL(secure, m.PeerURLs) && (!h.Start.Known || sharesURL(secure, h.Start.PeerURLs))
}

// judgeTLS is for a cluster that is on its way from http to https, and to client certificates. It serves in each of
// these states, and somebody may have stopped on purpose, so a person decides when it goes on.
func (j *judge) judgeTLS() {
	p := j.findTLSProgress()
	left := TLSPartlyEnabled{StalePeerURLs: p.stale}
	if len(p.both) > 0 || len(p.secure) > 0 {
		left.PlainClients = p.plain
	}
	if len(p.both) > 0 || len(p.securePeers) > 0 {
		left.PlainPeers = p.plainPeers
	}
	finish := j.upkeep("enable-tls", p.vars...)
	closeHTTP := j.upkeep("enable-tls", "close_http=true")
	open := j.findOpenMembers()
	switch {
	case len(left.PlainClients) > 0, len(left.PlainPeers) > 0, len(left.StalePeerURLs) > 0:
		j.add(Warning, "tls-unfinished", wholeCluster, left).offer(finish)
	case len(p.both) > 0 && !slices.ContainsFunc(j.Endpoints, isHTTPS):
		j.add(Warning, "tls-unfinished", wholeCluster, TLSPartlyEnabled{StaleEndpoints: p.both}).offer(finish)
	case len(p.both) > 0 && len(p.secure) > 0:
		j.add(Warning, "tls-unfinished", wholeCluster, HTTPPartlyClosed{p.both}).offer(closeHTTP)
	case len(p.reopening) > 0:
		j.add(Warning, "tls-unfinished", wholeCluster, HTTPInInventory{p.reopening}).offer(closeHTTP)
	case len(open.OverHTTP) > 0, len(open.OverHTTPS) > 0:
		j.add(Warning, "client-certs-off", wholeCluster, open).offer(j.chooseClosing(open))
	case len(p.both) > 0:
		j.add(Note, "http-open", wholeCluster, HTTPOpen{}).offer(closeHTTP)
	}
}
