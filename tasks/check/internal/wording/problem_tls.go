package wording

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// tlsProblem returns nil for a problem of another subject.
func (w Writer) tlsProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.CertificatesExpire:
		if p.Count == 1 {
			return say(fmt.Sprintf("The certificate at %s %s.", p.First.URL, w.expiry(p.First.Until)), "Renew it.")
		}
		end := "expire soon"
		if p.First.Until.Before(w.Now) {
			end = "have expired, or will soon"
		}
		return say(fmt.Sprintf("%d certificates of %s %s: the first, at %s, %s.", p.Count, w.names(f.Names), end, p.First.URL, w.expiry(p.First.Until)), "Renew them.")
	case diagnose.AutomaticCertificateExpires:
		return say(fmt.Sprintf("The certificate at %s, which etcd generated itself, %s. The members do not verify it.", p.Certificate.URL, w.expiry(p.Certificate.Until)),
			"To generate a new certificate, remove the subdirectory fixtures from the data directory, and restart the member immediately.")
	case diagnose.CAExpires:
		return say(fmt.Sprintf("The CA %s %s. All certificates that it issued are refused from then on.", p.Name, w.expiry(p.Until)),
			"Create a new CA, and rotate to it. The run prints what clients need at each step."+w.pause())
	case diagnose.ClientCertificateExpires:
		return say(fmt.Sprintf("etcdplay's client certificate, %s, %s.", p.File+when(len(f.Names) > 0, " on "+w.names(f.Names)), w.expiry(p.Until)), "Renew it.")
	case diagnose.CertificateMisnamed:
		return say(fmt.Sprintf("The certificate at %s is not valid for that address, only for %s.", strings.Join(p.URLs, ", "), p.ValidFor),
			"Issue a certificate whose subject alternative names include the address.")
	case diagnose.TLSFilesUnusable:
		var problems groups
		for _, host := range f.Names {
			for _, text := range p.ByHost[host] {
				problems.add(text, host)
			}
		}
		return say(strings.Join(problems.format("On %s, %s.", w.names), " "), "Renew the certificates.")
	case diagnose.CANotLoaded:
		if refused := f.Host.Certificates.Refuses; len(refused) > 0 {
			return say(fmt.Sprintf("etcd on %s refuses the certificate of %s. Its CA file contains the issuer, but etcd reads that file only at startup.",
				f.About, prose.List(refused)), "Restart the member.")
		}
		return say(fmt.Sprintf("etcd on %s was started before %s changed. It still trusts the previous CA certificates, and only until they expire.",
			f.About, prose.List(f.Host.Certificates.Unloaded)), "Restart the member.")
	case diagnose.CAReplaced:
		files := lists.Union(lists.FlatMap(f.Names, func(host string) []string { return w.Host(host).Certificates.Unloaded }))
		return say(fmt.Sprintf("etcd on %s was started before %s changed. etcd reads CA files only at startup, so it refuses all certificates from a new CA.",
			prose.List(f.Names), prose.List(files)),
			"If the CA was replaced on purpose, restart etcd there manually, because playbooks cannot connect."+
				when(len(f.Names) > 1, " A restarted member may not serve until a majority has been restarted, so expect a short outage.")+
				" All clients then need the new CA, and certificates from it.",
			lists.FlatMap(f.Names, w.startWithoutWaiting)...)
	case diagnose.TLSPartlyEnabled:
		step := func(format string, members []string) string {
			return when(len(members) > 0, " "+fmt.Sprintf(format, w.names(members)))
		}
		return say("TLS is only partly enabled."+
			step("Clients cannot use https with %s.", p.PlainClients)+
			step("The member list has a peer URL with http for %s.", p.PlainPeers)+
			step("The inventory lacks https in the peer URLs of %s.", p.StalePeerURLs)+
			step("The inventory does not use https with %s yet.", p.StaleEndpoints),
			"Finish enabling TLS, then update the inventory with the lines that the run prints. Completed steps are kept."+w.pause())
	case diagnose.HTTPPartlyClosed:
		return say("Clients that use http are served only by "+prose.List(p.Open)+".", "Turn off http on these members too."+w.pause())
	case diagnose.HTTPInInventory:
		return say(fmt.Sprintf("The inventory has client URLs with http for %s, which the members have closed. Playbooks would use them.", w.names(p.Members)),
			"Run this command, and update the inventory with the lines that it prints. Members that serve only https are not restarted.")
	case diagnose.HTTPOpen:
		return say("The members serve clients with http as well as with https.", "When all clients use https, turn off http."+w.pause())
	case diagnose.ClientCertsOff:
		return say("The inventory requires client certificates, but clients without one are admitted."+
			when(len(p.OverHTTP) > 0, " http is served by "+w.names(p.OverHTTP)+".")+
			when(len(p.OverHTTPS) > 0, " https needs no certificate on "+w.names(p.OverHTTPS)+"."),
			"If that is intended, write client_cert_auth = false into the inventory. Otherwise give each client a certificate, and run this command."+w.pause())
	case diagnose.AuthOff:
		return say("The inventory has credentials, but authentication is off. Every client can read and write everything.",
			"If that is intended, remove the auth block. Otherwise enable authentication once all clients have credentials.")
	case diagnose.OpenToNetwork:
		return say("Anybody who can connect to "+prose.List(p.URLs)+" can read and write all keys, because etcd asks for neither a password nor a client certificate.",
			"Limit the client port to your clients in the firewall, or require client certificates. To require passwords, see "+advice.Inline("explain", "enable-auth")+".")
	case diagnose.CALacksKeyUsage:
		return say("The CA "+p.Name+" has no key usage extension. Strict clients, such as Python 3.13, refuse the members' certificates.",
			"Before you use such a client, create a CA with the key usage keyCertSign, and rotate to it. See "+advice.Inline("explain", "rotate-ca")+".")
	case diagnose.SimpleTokens:
		const cause = "etcd uses simple auth tokens, so each restart of a member invalidates its clients' tokens. Patroni may then demote PostgreSQL."
		if h := w.ManagedHost(); h.IsObserved() {
			return say(cause, "Switch to JWTs, which stay valid: set etcd's auth-token in the configuration of "+h.Manager+".")
		}
		return say(cause, "Switch to JWTs, which stay valid. That restarts each member once."+w.pause()+
			" From then on, a change of users or roles invalidates the clients' tokens, and Patroni before 3.2 needs a restart after it.",
			command("openssl", "genrsa", "-out", "jwt.key", "2048"))
	}
	return nil
}

// expiry is when something expires, as a predicate.
func (w Writer) expiry(until time.Time) string {
	day := until.UTC().Format(time.DateOnly)
	switch left := diagnose.DaysLeft(until, w.Now); {
	case left < 0:
		return "expired on " + day
	case left == 0:
		return "expires within a day"
	default:
		return fmt.Sprintf("expires in %s, on %s", prose.Count(left, "day"), day)
	}
}

// describeNameRenewal returns a sentence, after a space, if the finding is about certificates that lack an address.
func (w Writer) describeNameRenewal(f *diagnose.Finding) string {
	lacksAddress := slices.ContainsFunc(f.PeerFaults, func(p diagnose.PeerFault) bool { return p.Result == facts.CertificateMisnamed })
	switch f.Problem.(type) {
	case diagnose.CertificateMisnamed:
		lacksAddress = true
	case diagnose.TLSFilesUnusable:
		lacksAddress = slices.ContainsFunc(f.Names, func(host string) bool { return len(w.Host(host).Certificates.Names) > 0 })
	}
	if !lacksAddress || w.Manager().Name != "" {
		return ""
	}
	renew := w.Command("run", "renew-certificates", "--var", "ca_file=CA_FILE", "--var", "ca_key_file=CA_KEY_FILE")
	return " To issue certificates for the addresses in the inventory, run `" + renew + "`."
}
