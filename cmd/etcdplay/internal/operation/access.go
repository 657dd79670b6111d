package operation

import (
	"path/filepath"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

// The outputs in which a playbook says what the inventory needs to reach the cluster after it.
const outputTLS, outputAuth = "inventory_tls", "inventory_auth"

// adoptAccess gives a program whose inventory has no tls or no auth block the one that its outputs name, if
// they do not depend on tasks. A cluster that does not ask for them yet ignores both. So a run that turns TLS
// or authentication on reaches its cluster all the way, and so do its resume and its abort.
func adoptAccess(p *engine.Program) {
	for _, o := range p.Outputs {
		if o.Name != outputTLS && o.Name != outputAuth || len(o.Value.Tasks()) > 0 {
			continue
		}
		v, found := o.Value.Eval(nil)
		switch {
		case found.HasErrors(): // the plan reports it
		case o.Name == outputTLS && p.Cluster.TLS == engine.TLS{} && tlsOf(v) != nil:
			p.Cluster.TLS = *tlsOf(v)
		case o.Name == outputAuth && p.Cluster.Auth == engine.Auth{} && authOf(v) != nil:
			p.Cluster.Auth = *authOf(v)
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
