package rehearsecmd

import (
	"os"
	"path/filepath"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/hcl"
)

// A sandbox has its own authority and password. So has a playbook that is rehearsed there, if its variables
// are named like those of the shipped ones.

// changesAuthority reports whether a playbook is rotate-ca, extends it or calls it.
func changesAuthority(pb *hcl.Playbook) bool { return site.CallsShipped(pb, "authority-member") }

// turnsTLSOn is the same for enable-tls.
func turnsTLSOn(pb *hcl.Playbook) bool { return site.CallsShipped(pb, "enable-tls-member") }

// readTexts returns the values of a playbook's variables; "" for one that is not set, or is not a string.
func (r *rehearsing) readTexts(pb *hcl.Playbook, environ []string) map[string]string {
	inputs, _ := pb.Inputs(nil, hcl.Values{Files: r.VarsFiles, Env: environ, Vars: r.Vars}) // as in addSource
	texts := map[string]string{}
	for _, in := range inputs {
		texts[in.Name] = ""
		if v, _ := in.Value.Unmark(); v != cty.NilVal && v.Type() == cty.String && v.IsKnown() && !v.IsNull() {
			texts[in.Name] = v.AsString()
		}
	}
	return texts
}

// addAuthority has a playbook that takes a source of certificates sign with an authority of the sandbox. The
// operator's files do not fit there, and the real authority must not sign for keys that are left in a sandbox.
func (r *rehearsing) addAuthority(pb *hcl.Playbook, s *sandbox.Sandbox, environ []string) (err error) {
	texts := r.readTexts(pb, environ)
	has := func(name string) bool { _, ok := texts[name]; return ok }
	if !pb.Serves(engine.IssuesCertificates) || !has("ca_file") || !has("ca_key_file") {
		return nil
	}
	if s.PKI() == "" && texts["ca_file"]+texts["ca_key_file"]+texts["sign_command"]+texts["certificates"] == "" {
		return nil // it is to work without TLS
	}
	stem := filepath.Join(s.PKI(), "issuer-clients") // if the certificates are like those of real hosts
	if texts["side"] == "peers" {
		stem = filepath.Join(s.PKI(), "issuer-peers")
	}
	if _, err := os.Stat(stem + ".pem"); err != nil {
		stem = filepath.Join(s.PKI(), "ca")
	}
	cert, key := stem+".pem", stem+"-key.pem"
	if s.PKI() == "" || changesAuthority(pb) {
		if cert, key, err = s.NewAuthority("new"); err != nil {
			return err
		}
	}
	for _, name := range []string{"certificates", "sign_command"} {
		if has(name) {
			r.setVar(name, "")
		}
	}
	r.setVar("ca_file", cert)
	r.setVar("ca_key_file", key)
	return nil
}

// addClientCertAuth passes the inventory's client_cert_auth as a variable, because the inventory of a sandbox has no
// certificates block.
func (r *rehearsing) addClientCertAuth(pb *hcl.Playbook, environ []string) {
	inputs, _ := pb.Inputs(nil, hcl.Values{Files: r.VarsFiles, Env: environ, Vars: r.Vars}) // as in addSource
	for _, in := range inputs {
		if in.Name == "client_cert_auth" && in.Value.IsNull() && r.site.ClientCerts == engine.ClientCertsRequired {
			r.setVar(in.Name, "true")
		}
	}
}

// addPassword gives the password of the sandbox to a playbook that is given that of the inventory's root. Another
// one stays, and is refused as by the real cluster.
func (r *rehearsing) addPassword(pb *hcl.Playbook, s *sandbox.Sandbox, environ []string) {
	texts, login := r.readTexts(pb, environ), r.site.Auth
	file, hasFile := texts["password_file"]
	variable := texts["password_env"]
	if !hasFile || login.Username != "root" || file+variable == "" || file != login.PasswordFile || variable != login.PasswordEnv {
		return
	}
	r.setVar("password_file", s.PasswordFile())
	if variable != "" {
		r.setVar("password_env", "")
	}
}
