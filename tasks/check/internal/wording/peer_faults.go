package wording

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// describePeerFaults returns a sentence for each URL and cause, each after a space.
func (w Writer) describePeerFaults(faults []diagnose.PeerFault) string {
	var all, rejected groups
	for _, p := range faults {
		if p.RejectedSource.IsValid() {
			rejected.add(w.describePeerFault(p).Cause, p.To)
			continue
		}
		all.add(fmt.Sprintf("%s at %s: %s", p.To, p.URL, w.describePeerFault(p).Cause), p.From)
	}
	return strings.Join(all.format(" %s cannot connect to %s.", prose.List), "") +
		strings.Join(rejected.format(" etcd on %s rejects %s.", prose.List), "")
}

func (w Writer) describePeerFixes(f *diagnose.Finding) string {
	var fixes []string
	for _, p := range f.PeerFaults {
		fix := w.describePeerFault(p).Cure
		if p.IsInListener() && f.Cure.Kind == diagnose.ResetListeners {
			fix = "Members connect to the peer URLs of the member list, whatever their settings say. " +
				"The command below puts these URLs back into the settings."
		}
		fixes = lists.AppendNew(fixes, fix)
		if p.Result == facts.OtherScheme && strings.HasPrefix(p.URL, "http:") {
			fixes = lists.AppendNew(fixes, "Once the cluster is healthy, the playbook enable-tls can change it to https.")
		}
	}
	return cmp.Or(strings.Join(fixes, " "), "Fix the connections that the other findings name.")
}

// describePeerFault returns a Cause that is part of a sentence.
func (w Writer) describePeerFault(p diagnose.PeerFault) *Text {
	const (
		fixListener = "Correct listen-peer-urls, so that etcd listens at its peer URL of the member list, with that scheme. Then restart etcd."
		reconnects  = " The members then reconnect without a restart."
	)
	u, err := url.Parse(p.URL)
	if err != nil { // no probe fails at such a URL
		u = &url.URL{}
	}
	port := "port " + u.Port()
	openPort := "Allow TCP " + port + " between the members' hosts in both directions: check their firewalls and routes" +
		when(!facts.AddressOf(p.URL).IsValid(), ", and the addresses to which each host resolves the names") + "." + reconnects
	fixCertificate := "Give " + p.To + " a valid peer certificate for " + u.Hostname() + ", from the CA in the other members' peer-trusted-ca-file. " +
		"If that changes a setting or a CA file, restart etcd on that host."
	switch {
	case p.RejectedSource.IsValid():
		return say(fmt.Sprintf("%s, whose peer certificate lacks its source address %s", p.From, p.RejectedSource),
			"Correct the routes, so that each host connects from the address in its peer URL, or add the source addresses to the peer certificates."+reconnects)
	case p.Lost != nil:
		return say(describeLostAddress(p.Lost), w.describeInventoryEdit(p.Lost))
	case p.ListensElsewhere:
		return say("etcd does not listen at that address and port"+describePeerListener(w.Host(p.To)), fixListener)
	}
	switch p.Result {
	case facts.NameUnresolved:
		return say("the name does not resolve", "Correct DNS or /etc/hosts, so that the hosts can resolve "+u.Hostname()+"."+reconnects)
	case facts.NoRoute:
		return say("there is no route to that address, or a firewall prohibits "+port, openPort)
	case facts.PortRefused:
		return say("connections to "+port+" are refused, although etcd runs", openPort)
	case facts.PortFiltered:
		return say(port+" is filtered, so connections time out", openPort)
	case facts.PortProhibited:
		return say("the connecting host prohibits "+port+" by a rule, or has no route to that address", openPort)
	case facts.CertificateUntrusted:
		return say("its peer certificate is not from a CA that the connecting member trusts", fixCertificate)
	case facts.CertificateMisnamed:
		return say("its peer certificate is not valid for "+u.Hostname(), fixCertificate)
	case facts.CertificateOutOfDate:
		return say("its peer certificate has expired, or is not valid yet", fixCertificate)
	}
	spoken := map[string]string{"http": "https", "https": "http"}[u.Scheme]
	return say("the member list has the scheme "+u.Scheme+", but etcd serves "+spoken+" there"+describePeerListener(w.Host(p.To)),
		fixListener+when(u.Scheme == "https", " For https, etcd also needs its peer certificate settings."))
}

// describePeerListener returns the setting of the etcd that runs, in brackets after a space; "" if it is not known.
func describePeerListener(h *facts.Host) string {
	if h.Process == nil || !h.Process.ListenPeerURLs.IsSet {
		return ""
	}
	now, next := h.Process.ListenPeerURLs, h.Start.ListenPeerURLs
	return " (it runs with listen-peer-urls=" + now.Value + when(now.Value == next.Value && next.At != "", ", from "+next.At) + ")"
}
