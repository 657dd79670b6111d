package trust

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// certificateChecker checks the certificates of one member on its host: the files that the inventory names, since
// the host may have no settings yet. Its methods add what they find to found.
type certificateChecker struct {
	engine.Look
	args    CertificatesArgs
	present *startfile.Set // of the settings that the host has now
	files   []*pki.File
	clock   pki.Clock
	found   CertificateFindings
}

// CheckCertificates checks everything, and reports all problems at once.
func CheckCertificates(ctx context.Context, l engine.Look, a CertificatesArgs) (_ CertificateFindings, err error) {
	x := &certificateChecker{Look: l, args: a}
	t := plans.ValueOr(a.Member.ServerTLS, etcdclient.ViaTLS{})
	forClients := pki.SecureURLs(slices.Concat(a.Member.ClientURLs, a.Member.ListenClientURLs)) != nil
	forPeers := pki.SecureURLs(a.Member.PeerURLs) != nil
	if x.found.Secure = forClients || forPeers; !x.found.Secure {
		return x.found, nil
	}
	if x.present, err = startfile.FindOn(ctx, l.Host, l.Cluster); err != nil {
		x.present = startfile.Find(etcdunit.Start{}) // the files of the inventory can still be checked
	}
	var clients, peers startfile.Side
	if forClients {
		clients = x.nameSide(ctx, pki.Client, t.CertFile, t.KeyFile, t.CAFile)
	}
	// A member that is getting TLS needs its certificate for peers with https before it has such a URL itself.
	if forPeers || (t.PeerCertFile != nil && pki.SecureURLs(a.Peers) != nil) {
		peers = x.nameSide(ctx, pki.Peer, t.PeerCertFile, t.PeerKeyFile, t.PeerCAFile)
	}
	if err := x.readFiles(ctx); err != nil {
		return x.found, err
	}
	if x.checkPair(clients) {
		err = x.checkServerSide(ctx, clients)
	}
	if x.checkPair(peers) && !a.Alone {
		x.checkPeerSide(ctx, peers)
	}
	return x.found, err
}

// nameSide returns the files for clients or for peers, which are not read yet.
func (x *certificateChecker) nameSide(ctx context.Context, role string, cert, key, authorities *string) (side startfile.Side) {
	switch {
	case cert == nil && x.isAutomatic(ctx, role):
		x.found.addWarning("etcd generates the certificate for %ss itself (automatic TLS), so nobody can verify it", role)
	case x.args.Member.ServerTLS == nil:
		x.found.addProblem("its URLs are https, but the inventory has no certificates for it; add a server_tls block to the cluster or to the host's member block")
	case cert == nil:
		x.found.addProblem("its %s URLs are https, but server_tls has no %s", role, strings.TrimPrefix(role+"_cert_file", "client_"))
	case key == nil:
		x.found.addProblem("server_tls has no key file for %s", *cert)
	default:
		x.found.Files = lists.AppendNew(x.found.Files, *cert)
		side.Cert, side.Key, side.Authorities = x.nameFile(cert, pki.Certificates), x.nameFile(key, pki.Key), x.nameFile(authorities, pki.Authorities)
	}
	return side
}

// isAutomatic asks the host's settings. A host without any gets those of the members.
func (x *certificateChecker) isAutomatic(ctx context.Context, role string) bool {
	if x.present.Start.HasMember() {
		return (role == pki.Peer && x.present.Peers.IsAutomatic) || (role == pki.Client && x.present.Clients.IsAutomatic)
	}
	urls := x.Cluster.Endpoints
	if role == pki.Peer {
		urls = slices.Concat(slices.Collect(maps.Values(x.Cluster.PeerURLs))...)
	}
	urls = silence.OmitURLs(x.Look, urls)
	return slices.ContainsFunc(pki.Caller{Dial: x.Host.Dial}.Shake(ctx, urls...), func(a pki.Answer) bool { return a.Shown != nil && pki.IsAutomatic(a.Shown[0]) })
}

// wrapperDirs are the folders that Container Linux's wrapper mounts into its container.
var wrapperDirs = []string{"/etc/ssl/certs/", "/usr/share/ca-certificates/", "/var/lib/etcd/", "/run/"}

func (x *certificateChecker) nameFile(name *string, content pki.Content) *pki.File {
	if name == nil {
		return nil
	}
	if dir := x.present.Start.Env["ETCD_SSL_DIR"]; dir != "" && !slices.ContainsFunc(wrapperDirs, func(d string) bool { return strings.HasPrefix(*name, d) }) {
		x.found.addProblem("%s is not visible in etcd's container; put it below /etc/ssl/certs (on the host %s)", *name, dir)
	}
	origin, _ := x.present.Start.Origin(*name)
	x.files = append(x.files, &pki.File{Path: cmp.Or(origin, *name), Content: content})
	return x.files[len(x.files)-1]
}

// readFiles reads the clock and the files, and checks each by itself.
func (x *certificateChecker) readFiles(ctx context.Context) error {
	user, group := x.present.Start.PlainUser()
	if (user == "" && x.present.Start.User() != "root") || !x.present.Start.HasMember() {
		user, group = x.Cluster.User, x.Cluster.Group
	}
	host, err := pki.Read(ctx, x.Host, user, group, x.files...)
	if err != nil {
		return err
	}
	if x.clock, x.found.Skew = host.Clock, host.Clock.Skew; x.found.Skew.Abs() > plans.DurationOr(x.args.MaxSkew, 10*time.Second) {
		x.found.addProblem("%s; correct the wrong clock", x.clock)
	}
	if !host.TriedUser && user != "" && user != "root" {
		x.found.addWarning("not checked whether user %s can read the files, because that needs root", user)
	}
	rights := pathstate.StatAll(ctx, x.Host, lists.Map(x.files, func(f *pki.File) string { return f.Path })...)
	for i, f := range x.files {
		switch info := rights[i].Info; {
		case f.Unreadable:
			x.found.addProblem("%s on %s (mode %04o, owner %s:%s)", f.Problem, x.Host.Name(), info.Mode.Perm(), info.Owner, info.Group)
		case f.Denied:
			x.found.addProblem("%v", pki.CheckDenied(x.Host.Name(), f))
		case !f.Exists:
			x.found.addProblem("%s on %s", f.Problem, x.Host.Name())
		case f.Problem != "":
			x.found.addProblem("%s", f.Problem)
		case f.Content == pki.Key && info.Mode.IsRegular() && info.Mode&0o004 != 0:
			x.found.addWarning("every user can read the key %s (mode %04o); run chmod 0600 %[1]s", f.Path, info.Mode.Perm())
		}
	}
	return nil
}

// checkPair compares a certificate with its key, and reports whether there is one.
func (x *certificateChecker) checkPair(side startfile.Side) bool {
	if side.Cert.Certificates() == nil {
		return false
	}
	if text := side.Key.Mismatch(side.Cert); text != "" {
		x.found.addProblem("%s", text)
	} else if side.Key.Public == nil && side.Key.Problem == "" {
		x.found.addWarning("not checked whether %s matches %s, because %s has no openssl", side.Key.Path, side.Cert.Path, x.Host.Name())
	}
	if end := side.Cert.Chain[0].NotAfter; x.found.Expires.IsZero() || end.Before(x.found.Expires) {
		x.found.Expires = end
	}
	return true
}

// judge adds the clocks and valid_for to the demand.
func (x *certificateChecker) judge(f *pki.File, d pki.Demand) {
	d.Clock, d.Life = x.clock, plans.DurationOr(x.args.ValidFor, 24*time.Hour)
	var problems []string
	for _, p := range d.Judge(f.Chain) {
		text := f.Path + " " + p.Text
		if p.Kind == pki.WrongName {
			text += "; the playbook renew-certificates issues certificates for the addresses in the inventory"
		}
		problems = append(problems, text)
	}
	x.found.Problems = lists.AppendNew(x.found.Problems, problems...)
	if problems == nil {
		x.found.Warnings = lists.AppendNew(x.found.Warnings, pki.Demand{Life: expiryWarning}.Explain(f.Path, f.Chain)...)
	}
}

// checkServerSide checks the certificate that the member shows its clients, and whether the member would accept
// this program's own certificate.
func (x *certificateChecker) checkServerSide(ctx context.Context, side startfile.Side) error {
	if err := etcdclient.CheckCredentials(x.Cluster); err != nil {
		return err // later tasks need them to connect to the member
	}
	roots := pki.ReadOwn(x.Cluster.TLS.CAFile)
	var borrowed clientcert.Found
	if hosts := clientcert.Of(x.Look); hosts != nil {
		var err error
		if borrowed, err = hosts.Choose(ctx); err != nil {
			return err
		}
		roots = &pki.File{Path: borrowed.Files.CAFile, Chain: borrowed.Authorities}
	}
	names := pki.SecureURLs(x.args.Member.ClientURLs)
	if x.Cluster.TLS.ServerName != "" {
		names = []string{x.Cluster.TLS.ServerName}
	}
	x.judge(side.Cert, pki.Demand{Names: names, Roles: []string{pki.Server}, Verifiers: []pki.Verifier{{
		Role: pki.Server, Name: cmp.Or(roots.Path, "the system CA certificates of this machine") + " (which clients use)", Authorities: roots.Chain,
		AnyIssuer: names == nil && x.Cluster.TLS == (engine.TLS{}), // the member is getting TLS, and this program does not use it yet
	}}})
	if !slices.Contains(x.Cluster.Members, x.Host.Name()) {
		endpoints := silence.OmitURLs(x.Look, x.Cluster.Endpoints)
		for _, name := range pki.Uncovered(side.Cert.Chain[0], pki.Caller{Dial: x.Host.Dial}.FindSharedNames(ctx, endpoints)) {
			x.found.addWarning("%s lacks %s, which all members have; clients that use this name refuse it", side.Cert.Path, name)
		}
	}
	if ca := side.Authorities; ca.Certificates() != nil {
		if x.found.Problems == nil {
			x.found.Warnings = append(x.found.Warnings, pki.Demand{Roles: []string{pki.Gateway}}.Explain(side.Cert.Path, side.Cert.Chain)...)
		}
		asClient := pki.Demand{Roles: []string{pki.Client}, Verifiers: []pki.Verifier{
			{Role: pki.Client, Name: ca.Path + " (which the member uses for clients)", Authorities: ca.Chain},
		}}
		x.judge(pki.ReadOwn(x.Cluster.TLS.CertFile), asClient)
		x.judgeBorrowed(ctx, borrowed, asClient)
	}
	return nil
}

// judgeBorrowed checks the certificate on the hosts that this program presents to the member. That is the one on the
// member's own host while it is valid, and otherwise chosen.
func (x *certificateChecker) judgeBorrowed(ctx context.Context, chosen clientcert.Found, asClient pki.Demand) {
	if chosen.Chain == nil {
		return
	}
	if slices.Contains(x.Cluster.Members, x.Host.Name()) {
		own, err := clientcert.Of(x.Look).On(ctx, x.Host.Name())
		if isValid := own.Chain != nil && (pki.Demand{}).Judge(own.Chain) == nil; err == nil && isValid {
			chosen = own
		}
	}
	for _, text := range asClient.Explain(chosen.Files.CertFile, chosen.Chain) {
		x.found.addProblem("etcdplay would be locked out, because its client certificate on the hosts is not accepted: %s. "+
			"Write cert_file and key_file of a client certificate into the tls block. To admit clients without a certificate instead, "+
			"write client_cert_auth = false into the certificates or server_tls block, and remove ca_file from server_tls", text)
	}
}

// checkPeerSide checks the certificate that the member shows other members, and makes a handshake with those that run.
// That ends where the key would be used. By then the peer has shown its certificate and named its authorities.
func (x *certificateChecker) checkPeerSide(ctx context.Context, side startfile.Side) {
	d := pki.Demand{Names: append(pki.SecureURLs(x.args.Member.PeerURLs), plans.ValueOr(x.args.Domain, "")), Roles: []string{pki.Peer}}
	own := pki.Verifier{Role: pki.Peer, Name: "the system CA certificates"}
	if ca := side.Authorities; ca == nil {
		x.found.addWarning("server_tls has no peer_ca_file, so the issuer of the peer certificate was not checked")
	} else {
		own.Name, own.Authorities, own.AnyIssuer = ca.Path+" (which members use for each other)", ca.Chain, ca.Chain == nil
		d.Roles, d.Verifiers = append(d.Roles, pki.PeerClient), []pki.Verifier{own}
	}
	urls := lists.Without(pki.SecureURLs(x.args.Peers), x.args.Member.PeerURLs...)
	slices.Sort(urls)
	var reached []string // hosts
	for i, a := range (pki.Caller{Dial: x.Host.Dial}).Shake(ctx, urls...) {
		switch {
		case errors.As(a.Err, new(tls.RecordHeaderError)):
			x.found.addProblem("the member at %s does not use TLS", urls[i])
		case a.Shown == nil:
			x.found.Unreached = append(x.found.Unreached, urls[i])
		case a.Accepts.Exclude(side.Cert.Chain):
			x.found.addProblem("the member at %s does not accept %s, because it does not trust the issuer %s", urls[i], side.Cert.Path, side.Cert.Chain.IssuerName())
		default:
			theirs := pki.Demand{Clock: x.clock, Names: urls[i : i+1], Roles: []string{pki.Peer}, Verifiers: []pki.Verifier{own}}
			x.found.Problems = append(x.found.Problems, theirs.Explain("the member at "+urls[i]+", seen from "+x.Host.Name()+": its certificate", a.Shown)...)
			reached = append(reached, lists.Filter(x.Cluster.Members, func(host string) bool { return slices.Contains(x.Cluster.PeerURLs[host], urls[i]) })...)
			x.found.Handshakes++
		}
	}
	d.Verifiers = append(d.Verifiers, startfile.ReadRestrictions(ctx, x.Look, reached)...)
	x.judge(side.Cert, d)
}

// CertificatesArgs is the arguments of etcd_certificates.
type CertificatesArgs struct {
	Member   etcdclient.ViaMember `play:"member,required" doc:"The member of a host object, with its URLs and certificate files."`
	Peers    []string             `play:"peers,url" default:"none" doc:"Peer URLs of running members. The host makes a TLS handshake with each, as its member will."`
	Domain   *string              `play:"domain" default:"none" doc:"The domain of --discovery-srv, if members find each other by it. Peer certificates have to cover it."`
	ValidFor *string              `play:"valid_for,lifetime" default:"24h" doc:"How long the certificates have to remain valid."`
	Alone    bool                 `play:"alone" default:"false" doc:"The member has no peers, so etcd only has to be able to load its peer certificate files."`
	MaxSkew  *string              `play:"max_skew,duration" default:"10s" doc:"The largest allowed difference between the clocks of the host and of this machine."`
}
