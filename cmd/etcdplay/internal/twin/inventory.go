package twin

import (
	"slices"
	"time"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// latest returns a time that is not over for a while.
func latest(t time.Time) time.Time {
	if later := time.Now().Add(30 * 24 * time.Hour); t.Before(later) {
		return later
	}
	return t
}

// inventory returns the inventory of a sandbox, with everything that the real one states or that
// was read from the hosts.
func (c *installation) inventory(s *sandbox.Sandbox) []byte {
	f := hclwrite.NewEmptyFile()
	f.Body().AppendNewBlock("inventory", nil).Body().SetAttributeValue("language", cty.NumberIntVal(1))
	setText(f.Body().AppendNewBlock("connection", []string{"sandbox"}).Body(), "dir", s.Dir)

	cluster, spec := f.Body().AppendNewBlock("cluster", []string{c.Spec.Name}).Body(), c.Spec
	setText(cluster, "token", spec.Token)
	cluster.SetAttributeValue("api", cty.NumberIntVal(int64(s.API())))
	setText(cluster, "scheme", spec.Scheme)
	setText(cluster, "layout", spec.Layout)
	setText(cluster, "unit", s.Unit())
	setText(cluster, "dropin", spec.Dropin)
	if spec.Layout == "debian" {
		setText(cluster, "env_file", spec.EnvFile)
	}
	setText(cluster, "data_dir", spec.DataDir)
	me, group := sandbox.OwnerNames()
	setText(cluster, "user", me)
	setText(cluster, "group", group)
	setList(cluster, "remove_roots", spec.RemoveRoots)
	setList(cluster, "members", spec.Members)
	if ca, cert, key := s.ClientFiles(); ca != "" {
		tls := cluster.AppendNewBlock("tls", nil).Body()
		setText(tls, "ca_file", ca)
		setText(tls, "cert_file", cert)
		setText(tls, "key_file", key)
		setText(tls, "server_name", spec.TLS.ServerName)
	}
	if file := s.PasswordFile(); file != "" {
		auth := cluster.AppendNewBlock("auth", nil).Body()
		setText(auth, "username", "root")
		setText(auth, "password_file", file)
	}

	var spares []string
	for _, h := range c.Hosts {
		i := slices.IndexFunc(s.Hosts(), func(o sandbox.Host) bool { return o.Name == h.Spec.Name })
		if i < 0 {
			continue
		}
		if s.Hosts()[i].Spare {
			spares = append(spares, h.Spec.Name)
		}
		host := f.Body().AppendNewBlock("host", []string{h.Spec.Name}).Body()
		setText(host, "address", s.Hosts()[i].Address)
		setMap(host, "labels", h.Spec.Labels)
		c.addMember(host.AppendNewBlock("member", nil).Body(), h.Spec)
	}
	if len(spares) > 0 {
		setList(f.Body().AppendNewBlock("group", []string{"spares"}).Body(), "hosts", spares)
	}
	return f.Bytes()
}

func (c *installation) addMember(b *hclwrite.Body, h engine.HostSpec) {
	m := h.Member
	setText(b, "name", m.Name)
	setList(b, "listen_client_urls", c.names.list(h.Name, m.ListenClientURLs))
	setList(b, "client_urls", c.names.list(h.Name, m.ClientURLs))
	setList(b, "listen_peer_urls", c.names.list(h.Name, m.ListenPeerURLs))
	setList(b, "peer_urls", c.names.list(h.Name, m.PeerURLs))
	setMap(b, "settings", h.Settings)
	if m.ServerTLS == nil {
		return
	}
	tls := b.AppendNewBlock("server_tls", nil).Body()
	setText(tls, "cert_file", m.ServerTLS.CertFile)
	setText(tls, "key_file", m.ServerTLS.KeyFile)
	setText(tls, "ca_file", m.ServerTLS.CAFile)
	setText(tls, "peer_cert_file", m.ServerTLS.PeerCertFile)
	setText(tls, "peer_key_file", m.ServerTLS.PeerKeyFile)
	setText(tls, "peer_ca_file", m.ServerTLS.PeerCAFile)
	if m.ServerTLS.CAFile != "" || c.Spec.ClientCerts == engine.ClientCertsOptional {
		tls.SetAttributeValue("client_cert_auth", cty.BoolVal(m.ServerTLS.ClientCertAuth))
	}
	if m.ServerTLS.PeerCAFile != "" {
		tls.SetAttributeValue("peer_client_cert_auth", cty.BoolVal(m.ServerTLS.PeerClientCertAuth))
	}
}

func setText(b *hclwrite.Body, name, value string) {
	if value != "" {
		b.SetAttributeValue(name, cty.StringVal(value))
	}
}

func setList(b *hclwrite.Body, name string, words []string) {
	if len(words) > 0 {
		b.SetAttributeValue(name, cty.ListVal(lists.Map(words, cty.StringVal)))
	}
}

func setMap(b *hclwrite.Body, name string, words map[string]string) {
	if len(words) > 0 {
		all := map[string]cty.Value{}
		for key, word := range words {
			all[key] = cty.StringVal(word)
		}
		b.SetAttributeValue(name, cty.MapVal(all))
	}
}
