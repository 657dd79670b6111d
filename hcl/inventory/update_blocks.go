package inventory

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
)

// argument is what an argument of a block has to be: a string, or true or false. "" means that it is left out.
type argument struct{ name, old, now string }

// correctBlock returns the corrections of a block in parent, which may lack it. at has the place.
func correctBlock(at Correction, parent *block, arguments ...argument) (found []Correction) {
	b := findBlock(parent.Body, at.Block)
	for _, a := range arguments {
		if a.old == a.now {
			continue
		}
		fix := at
		fix.Name, fix.Values, fix.isBool = a.name, []string{a.now}, a.now == "true" || a.now == "false"
		fix.isBool = fix.isBool && slices.Contains([]string{"on_hosts", "client_cert_auth", "peer_client_cert_auth"}, a.name)
		if b != nil && b.Body.Attributes[a.name] != nil {
			_, isLiteral := b.Body.Attributes[a.name].Expr.(*hclsyntax.LiteralValueExpr)
			fix.IsComputed = !isLiteral && !isPlainString(b.Body.Attributes[a.name].Expr)
		}
		found = append(found, fix)
	}
	return found
}

// findBlock returns the first block of a type, with this label if one is given; nil if there is none.
func findBlock(body *hclsyntax.Body, kind string, label ...string) *hclsyntax.Block {
	for _, b := range body.Blocks {
		if b.Type == kind && (label == nil || slices.Equal(b.Labels, label)) {
			return b
		}
	}
	return nil
}

// correctAccess returns the corrections of the blocks tls and auth. A tls block that exists stays, unless the
// members now ask for a certificate that it lacks.
func (c *cluster) correctAccess(f Facts) (found []Correction) {
	// A path below the folder of the inventory is written relative to it.
	path := func(name, old, now string) argument {
		dir, _ := filepath.Abs(filepath.Dir(c.block.TypeRange.Filename)) // without it, the path stays absolute
		if rel, err := filepath.Rel(dir, now); err == nil && now != old && filepath.IsLocal(rel) {
			return argument{name, "", rel}
		}
		return argument{name, old, now}
	}
	if f.TLS != nil && f.TLS.Replaces(c.stated.TLS) && !c.willImply(f) {
		file := path
		if f.TLS.OnHosts {
			file = func(name, old, now string) argument { return argument{name, old, now} }
		}
		var old engine.TLS
		if findBlock(c.block.Body, "tls") != nil {
			old = c.stated.TLS
		}
		now := f.TLS.Files()
		if f.TLS.OnHosts && f.hasOwnServerCertificates() { // one host's paths would fail while that host is down
			now = engine.TLSFiles{}
		}
		found = correctBlock(Correction{Block: "tls"}, c.block, argument{"on_hosts", trueOrNothing(old.OnHosts), trueOrNothing(f.TLS.OnHosts)},
			file("ca_file", old.Files().CAFile, now.CAFile), file("cert_file", "", now.CertFile), file("key_file", "", now.KeyFile))
	}
	if old, now := c.stated.Auth, f.Auth; now != nil {
		found = append(found, correctBlock(Correction{Block: "auth"}, c.block, argument{"username", old.Username, now.Username},
			argument{"password_env", old.PasswordEnv, now.PasswordEnv}, path("password_file", old.PasswordFile, now.PasswordFile))...)
	}
	return found
}

func trueOrNothing(b bool) string {
	if b {
		return "true"
	}
	return ""
}

// correctHosts returns the corrections of what the inventory states about single members: their URLs, and
// their certificate files. The server_tls block of the cluster is corrected if all that use it agree.
func (inv *Inventory) correctHosts(c *cluster, f Facts) (found []Correction) {
	var shared []engine.ServerTLS
	for _, h := range inv.hosts {
		old := h.spec.Member
		now, changes := f.Hosts[h.spec.Name]
		changes = changes && inv.follows(h, c, now)
		if changes && old.ServerTLS == nil && now.ServerTLS != nil && !slices.Contains(shared, *now.ServerTLS) {
			shared = append(shared, *now.ServerTLS)
		}
		if !changes || h.member == nil {
			continue
		}
		urls := map[string][2][]string{
			"peer_urls": {old.PeerURLs, now.PeerURLs}, "listen_peer_urls": {old.ListenPeerURLs, now.ListenPeerURLs},
			"client_urls": {old.ClientURLs, now.ClientURLs}, "listen_client_urls": {old.ListenClientURLs, now.ListenClientURLs},
		}
		for _, a := range sortedAttributes(h.member.Body) {
			was, is := urls[a.Name][0], urls[a.Name][1]
			if is = inOrderOf(was, is); was != nil && is != nil && !slices.Equal(was, is) {
				fix := Correction{Host: h.spec.Name, Name: a.Name, old: was, Values: is, IsList: true}
				fix.IsComputed = fix.isComputed(a.Expr)
				found = append(found, fix)
			}
		}
		if old.ServerTLS != nil && now.ServerTLS != nil {
			found = append(found, correctServerTLS(h.spec.Name, h.member, *old.ServerTLS, *now.ServerTLS)...)
		}
	}
	// Without the block, only the hosts would know the files, and a restore on new hosts could not be planned.
	turnsTLSOn := f.TLS != nil && f.commonServerTLS() != nil
	addsBlock := turnsTLSOn && f.Created == nil // see addToMembers
	if (c.serverTLS != nil || addsBlock) && len(shared) == 1 {
		found = append(correctServerTLS("", c.block, *cmp.Or(c.serverTLS, &engine.ServerTLS{}), shared[0]), found...)
	}
	return found
}

// follows reports whether a run on c may correct the host. A spare that other clusters can use too does so only
// if it gets certificate files, or has https already: those clusters may have no TLS.
func (inv *Inventory) follows(h *host, c *cluster, now engine.MemberSpec) bool {
	if own, isMember := inv.memberOf[h.spec.Name]; isMember {
		return own == c.spec.Name
	}
	m := h.spec.Member
	isShared := len(inv.clusters) > 1 || h.block.TypeRange.Filename != c.block.TypeRange.Filename
	return !isShared || now.ServerTLS != nil ||
		slices.ContainsFunc(slices.Concat(m.PeerURLs, m.ListenClientURLs), func(u string) bool { return strings.HasPrefix(u, "https:") })
}

func correctServerTLS(host string, parent *block, old, now engine.ServerTLS) []Correction {
	// Without the argument, certificates are required if there is an authority.
	required := func(name string, was, is bool, ca string) argument {
		if b := findBlock(parent.Body, "server_tls"); b == nil || b.Body.Attributes[name] == nil {
			was = ca != ""
		}
		return argument{name, strconv.FormatBool(was), strconv.FormatBool(is)}
	}
	ofClients := required("client_cert_auth", old.ClientCertAuth, now.ClientCertAuth, now.CAFile)
	if old.CAFile == "" && now.ClientCertAuth { // only the written argument also excludes http
		ofClients.old = ""
	}
	return correctBlock(Correction{Host: host, Block: "server_tls"}, parent,
		argument{"cert_file", old.CertFile, now.CertFile}, argument{"key_file", old.KeyFile, now.KeyFile}, argument{"ca_file", old.CAFile, now.CAFile},
		ofClients,
		argument{"peer_cert_file", old.PeerCertFile, now.PeerCertFile}, argument{"peer_key_file", old.PeerKeyFile, now.PeerKeyFile},
		argument{"peer_ca_file", old.PeerCAFile, now.PeerCAFile},
		required("peer_client_cert_auth", old.PeerClientCertAuth, now.PeerClientCertAuth, now.PeerCAFile))
}
