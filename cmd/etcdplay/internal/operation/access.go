package operation

import (
	"path/filepath"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

// The outputs in which a playbook says what the inventory needs to reach the cluster after it.
const outputTLS, outputAuth = "inventory_tls", "inventory_auth"

// adoptAccess gives a program whose inventory has no tls or no auth block the one that its outputs name, if
// they do not depend on tasks. It also replaces a tls block that lacks a client certificate. A cluster that does not
// ask for them yet ignores both. So a run that turns TLS, client certificates or authentication on reaches its
// cluster all the way, and so do its resume and its abort.
func adoptAccess(p *engine.Program) {
	stated := p.Cluster
	for _, o := range p.Outputs {
		if o.Name != outputTLS && o.Name != outputAuth || len(o.Value.Tasks()) > 0 {
			continue
		}
		v, found := o.Value.Eval(nil)
		switch {
		case found.HasErrors(): // the plan reports it
		case o.Name == outputTLS && tlsOf(v) != nil && tlsOf(v).Replaces(p.Cluster.TLS):
			serverName := p.Cluster.TLS.ServerName
			p.Cluster.TLS = *tlsOf(v)
			p.Cluster.TLS.ServerName = serverName
		case o.Name == outputAuth && p.Cluster.Auth == engine.Auth{} && authOf(v) != nil:
			p.Cluster.Auth = *authOf(v)
		}
	}
	if p.Cluster.TLS != stated.TLS || p.Cluster.Auth != stated.Auth {
		shareAccess(p, p.Cluster)
	}
}

// shareAccess gives the credentials of c to a program, and to the playbooks that it calls. These are bound to the
// inventory, which may lack them. p may be nil.
func shareAccess(p *engine.Program, c engine.Cluster) {
	if p == nil {
		return
	}
	p.Cluster.TLS, p.Cluster.Auth = c.TLS, c.Auth
	for _, phase := range p.Phases {
		for _, t := range slices.Concat(phase.Tasks, phase.Rescue, phase.Always) {
			if t.Call == nil {
				continue
			}
			bind := t.Call.Bind
			t.Call.Bind = func(with cty.Value, s *engine.Scope) (*engine.Program, engine.Diagnostics) {
				called, found := bind(with, s)
				shareAccess(called, c)
				return called, found
			}
		}
	}
}

// shareAccessWithHooks is shareAccess for the hooks of a program.
func shareAccessWithHooks(p *engine.Program) {
	for _, h := range p.Hooks {
		bind := h.Bind
		h.Bind = func(host string, status cty.Value) (*engine.Program, engine.Diagnostics) {
			hook, found := bind(host, status)
			shareAccess(hook, p.Cluster)
			return hook, found
		}
	}
}

// findAdoptedLogin returns the auth block that adoptAccess has added, if the cluster needs it by now. An aborted run has no
// outputs, but may have turned authentication on.
func (op *Operation) findAdoptedLogin() *engine.Auth {
	adopted := op.Program.Cluster.Auth
	stated, err := op.Bound.Choose(op.Program.Cluster.Name)
	if err != nil || stated.Auth == adopted {
		return nil
	}
	look := runs.ReadOnlyLook(op.Program, op.Env())
	if tasks.CanLogIn(op.ended, look) {
		return &adopted
	}
	return nil
}

// hasAdoptedCertificate reports whether the run presents a client certificate, and the inventory names none.
func (op *Operation) hasAdoptedCertificate() bool {
	stated, err := op.Bound.Choose(op.Program.Cluster.Name)
	return err == nil && !stated.TLS.HasCertificate() && op.Program.Cluster.TLS.HasCertificate()
}

// tlsOf returns nil for what is not an object with arguments of a tls block.
func tlsOf(v cty.Value) *engine.TLS {
	a := attributesOf(v)
	ca, cert, key := stringOf(a["ca_file"]), stringOf(a["cert_file"]), stringOf(a["key_file"])
	switch {
	case isTrue(a["on_hosts"]):
		return &engine.TLS{OnHosts: true, Host: engine.TLSFiles{CAFile: ca, CertFile: cert, KeyFile: key}}
	case ca+cert+key == "":
		return nil
	}
	return &engine.TLS{CAFile: absolute(ca), CertFile: absolute(cert), KeyFile: absolute(key)}
}

// authOf returns nil for what is not an object with arguments of an auth block.
func authOf(v cty.Value) *engine.Auth {
	a := attributesOf(v)
	if stringOf(a["username"]) == "" {
		return nil
	}
	return &engine.Auth{Username: stringOf(a["username"]), PasswordEnv: stringOf(a["password_env"]), PasswordFile: absolute(stringOf(a["password_file"]))}
}

// membersOf returns the objects like host.NAME.member in a map, by the name of the host.
func membersOf(hosts cty.Value) map[string]engine.MemberSpec {
	members := map[string]engine.MemberSpec{}
	for name, v := range attributesOf(hosts) {
		a := attributesOf(v)
		m := engine.MemberSpec{
			PeerURLs: stringsOf(a["peer_urls"]), ListenPeerURLs: stringsOf(a["listen_peer_urls"]),
			ClientURLs: stringsOf(a["client_urls"]), ListenClientURLs: stringsOf(a["listen_client_urls"]),
		}
		if t := attributesOf(a["server_tls"]); t != nil {
			m.ServerTLS = &engine.ServerTLS{
				CertFile: stringOf(t["cert_file"]), KeyFile: stringOf(t["key_file"]), CAFile: stringOf(t["ca_file"]),
				PeerCertFile: stringOf(t["peer_cert_file"]), PeerKeyFile: stringOf(t["peer_key_file"]), PeerCAFile: stringOf(t["peer_ca_file"]),
				ClientCertAuth: isTrue(t["client_cert_auth"]), PeerClientCertAuth: isTrue(t["peer_client_cert_auth"]),
			}
		}
		members[name] = m
	}
	return members
}

// attributesOf returns nil for what is neither an object nor a map.
func attributesOf(v cty.Value) map[string]cty.Value {
	if !isPlain(v) || !v.Type().IsObjectType() && !v.Type().IsMapType() {
		return nil
	}
	return v.AsValueMap()
}

// isTrue also takes the string that HCL makes of true in a map with strings.
func isTrue(v cty.Value) bool { return isPlain(v) && v.RawEquals(cty.True) || stringOf(v) == "true" }

// absolute returns a path of this machine as an inventory has it after it was read.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}
