package check

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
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

func (j *judge) readTLSProgress() (p tlsProgress) {
	for _, m := range j.members {
		name, h := j.labelOf(m), j.observedHost(m.Host)
		if slices.ContainsFunc(m.PeerURLs, isHTTP) {
			p.plainPeers = append(p.plainPeers, name)
		}
		if slices.ContainsFunc(m.PeerURLs, isHTTPS) {
			p.securePeers = append(p.securePeers, name)
		}
		if j.lacksHTTPS(m) {
			p.stale = append(p.stale, name)
		}
		if h == nil || h.start == nil || m.Health != world.Healthy {
			continue
		}
		setting := func(flag string) string { set, _ := h.start.Setting(flag); return set.Value } // what is unclear has a finding of its own
		listens := strings.Split(setting("listen-client-urls"), ",")
		switch {
		case slices.ContainsFunc(listens, func(u string) bool { return isHTTP(u) && slices.Contains(listens, world.WithTLS(u)) }):
			p.both = append(p.both, name)
		case slices.ContainsFunc(listens, isHTTPS):
			p.secure = append(p.secure, name)
		case slices.ContainsFunc(listens, isHTTP):
			p.plain = append(p.plain, name)
		}
		if spec := j.hostSpec(m.Host); spec != nil && (hasEnded(spec.Member.ListenClientURLs, listens) || hasEnded(spec.Member.ClientURLs, m.ClientURLs)) {
			p.reopening = append(p.reopening, name)
		}
		if file := setting("peer-cert-file"); path.Base(file) == "peer.pem" && p.vars == nil {
			p.vars = []string{"directory=" + path.Dir(file)}
			if setting("trusted-ca-file") != "" {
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
	spec, h := j.hostSpec(m.Host), j.observedHost(m.Host)
	if spec == nil || sharesURL(spec.Member.PeerURLs, m.PeerURLs) {
		return false
	}
	secure := lists.Map(spec.Member.PeerURLs, world.WithTLS)
	return sharesURL(secure, m.PeerURLs) && (h == nil || h.start == nil || sharesURL(secure, h.details().advertised))
}

// judgeTLS is for a cluster that is on its way from http to https. It serves in each of these states, and
// somebody may have stopped on purpose, so a person decides when it goes on.
func (j *judge) judgeTLS() {
	p := j.readTLSProgress()
	var causes []string
	say := func(holds bool, format string, members []string) {
		if holds {
			causes = append(causes, fmt.Sprintf(format, j.names(members)))
		}
	}
	say(len(p.plain) > 0 && len(p.both)+len(p.secure) > 0, "Clients cannot use https with %s.", p.plain)
	say(len(p.plainPeers) > 0 && len(p.securePeers)+len(p.both) > 0, "The member list has a peer URL with http for %s.", p.plainPeers)
	say(len(p.stale) > 0, "The inventory lacks https in the peer URLs of %s.", p.stale)
	say(causes == nil && len(p.both) > 0 && !slices.ContainsFunc(j.Endpoints, isHTTPS), "The inventory does not use https with %s yet.", p.both)
	switch closing := j.upkeep("enable-tls", "close_http=true"); {
	case causes != nil:
		j.add(Warning, "tls-unfinished", wholeCluster, "TLS is only partly enabled. "+strings.Join(causes, " "),
			"Finish enabling TLS, then update the inventory with the lines that the run prints. Completed steps are kept."+j.pause()).offer(j.upkeep("enable-tls", p.vars...))
	case len(p.both) > 0 && len(p.secure) > 0:
		j.add(Warning, "tls-unfinished", wholeCluster, "Clients that use http are served only by "+prose.List(p.both)+".", "Turn off http on these members too."+j.pause()).offer(closing)
	case len(p.reopening) > 0:
		j.add(Warning, "tls-unfinished", wholeCluster, fmt.Sprintf("The inventory has client URLs with http for %s, which the members have closed. Playbooks would use them.", j.names(p.reopening)),
			"Run this command, and update the inventory with the lines that it prints. Members that serve only https are not restarted.").offer(closing)
	case len(p.both) > 0:
		j.add(Note, "http-open", wholeCluster, "The members serve clients with http as well as with https.", "When all clients use https, turn off http."+j.pause()).offer(closing)
	}
}
