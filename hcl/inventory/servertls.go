package inventory

import (
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

func serverTLSFields() []field {
	file := func(name, doc string) field {
		return field{name: name, ty: cty.String, kind: engine.AbsPath, def: "none", doc: doc}
	}
	return []field{
		file("cert_file", "The server certificate for clients (--cert-file)."),
		file("key_file", "The key of cert_file (--key-file)."),
		file("ca_file", "The CA certificates that client certificates are verified with (--trusted-ca-file)."),
		{name: "client_cert_auth", ty: cty.Bool, def: "true if there is a ca_file", doc: "Whether clients must have a certificate (--client-cert-auth). If it is written as true, check also warns about a client URL with http."},
		file("peer_cert_file", "The certificate for connections between members (--peer-cert-file)."),
		file("peer_key_file", "The key of peer_cert_file (--peer-key-file)."),
		file("peer_ca_file", "The CA certificates that the certificates of other members are verified with (--peer-trusted-ca-file)."),
		{name: "peer_client_cert_auth", ty: cty.Bool, def: "true if there is a peer_ca_file", doc: "Whether other members must have a certificate (--peer-client-cert-auth)."},
	}
}

// readServerTLS reads a server_tls block. It returns nil if the block names no file.
func (r *reader) readServerTLS(b *hclsyntax.Block, place diag.Place) (*engine.ServerTLS, engine.ClientCertRule) {
	if len(b.Labels) > 0 {
		r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(b), place, "Write server_tls { cert_file = ... }, without a label.")
	}
	o := r.readBlock(b, place, serverTLSFields())
	side := func(prefix, auth string) (cert, key, ca string, checked bool) {
		cert, key, ca = o.stringOr(prefix+"cert_file", ""), o.stringOr(prefix+"key_file", ""), o.stringOr(prefix+"ca_file", "")
		if (cert == "") != (key == "") {
			r.add(diag.BadTLS, "Certificate without key", o.headerRange(), place, "%[1]scert_file and %[1]skey_file belong together. Write both or neither.", prefix)
		}
		if cert == "" && ca != "" {
			r.add(diag.BadTLS, "Missing certificate", o.ranges[prefix+"ca_file"], place, "A member that asks others for certificates needs one itself. Write %[1]scert_file and %[1]skey_file too.", prefix)
		}
		checked = ca != ""
		if v, ok := o.values[auth]; ok {
			checked = v.True()
			if checked && ca == "" {
				r.add(diag.BadTLS, "Missing CA certificates", o.ranges[auth], place, "The member asks others for certificates, but has no CA certificates to verify them. Write %sca_file too.", prefix)
			}
		}
		return cert, key, ca, checked
	}
	var t engine.ServerTLS
	t.CertFile, t.KeyFile, t.CAFile, t.ClientCertAuth = side("", "client_cert_auth")
	t.PeerCertFile, t.PeerKeyFile, t.PeerCAFile, t.PeerClientCertAuth = side("peer_", "peer_client_cert_auth")
	if t == (engine.ServerTLS{}) {
		return nil, readClientCertRule(o)
	}
	return &t, readClientCertRule(o)
}
