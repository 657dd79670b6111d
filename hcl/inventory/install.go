package inventory

import (
	"cmp"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

func installFields() []field {
	return []field{
		{name: "version", ty: cty.String, check: checkVersion, def: "none", doc: "The wanted version of etcd, such as 3.6.16. bootstrap installs it, and apply upgrades to it. A minor version such as 3.6 is met by any of its patch releases, and else means the newest known one. A host that joins gets the version of the members, and a restore that of the backup."},
		{name: "source", ty: cty.String, check: checkSource, def: "the release archives of the etcd project", doc: "The URL, or the path on this machine, of a binary or a release archive. {version} and {arch} are replaced."},
		{name: "sha256", ty: cty.String, check: checkSource, def: "SHA256SUMS beside the source", doc: "The SHA-256 of the source, or the path or URL of a file SHA256SUMS."},
		{name: "binary", ty: cty.String, kind: engine.AbsPath, check: checkBinary, def: "where the other members have it, else /usr/local/bin/etcd", doc: "The path of etcd's binary on a host without a unit, such as /opt/bin/etcd. It counts only if no other member shows a path."},
	}
}

func certificatesFields() []field {
	return []field{
		{name: "ca_file", ty: cty.String, required: true, check: checkFileName, doc: "The CA certificate, on this machine."},
		{name: "ca_key_file", ty: cty.String, check: checkFileName, def: "none", doc: "The private key of the CA, on this machine. etcdplay signs with it here, and sends it to no host."},
		{name: "sign_command", ty: cty.String, def: "none", doc: "Instead of ca_key_file: a command on this machine that gets a CSR on stdin, and prints the certificate."},
		{name: "directory", ty: cty.String, check: checkFileName, def: "none", doc: "Instead of ca_key_file: a directory on this machine with signed certificates and their keys, as HOST/NAME."},
		{name: "valid_for", ty: cty.String, check: checkValidity, def: "a year", doc: "How long signed certificates are valid, such as 8760h."},
		{name: "names", ty: cty.List(cty.String), def: "none", doc: "Additional names and addresses for a host's first certificates, such as that of a load balancer."},
		{name: "client_cert_auth", ty: cty.Bool, def: "true for a new cluster without an auth block; else what the members have", doc: "Whether each client has to present a certificate from the CA. bootstrap and enable-tls follow it, and check warns if it is true and a member admits other clients. The same argument in server_tls takes precedence."},
	}
}

var (
	versionForm = lazyregexp.New(`^\d+\.\d+\.\d+(-[0-9A-Za-z.]+)?$`)
	binaryForm  = lazyregexp.New(`^(/[\w.+-]+)+/etcd$`)
	sumForm     = lazyregexp.New(`^[0-9a-fA-F]{64}$`)
)

func checkVersion(s string) string {
	switch {
	case versionForm.MatchString(s), findNewestPatch(s) != "":
		return ""
	case releases.Minor(s) == s && s != "":
		return "this etcdplay knows no release of etcd " + s + ". Write all three numbers, such as " + s + ".0."
	}
	return quoted(s) + " is not a version of etcd. Write it like 3.6.16, or like 3.6 for any patch release."
}

// findNewestPatch returns "" unless text is a minor version that is known, such as 3.6.
func findNewestPatch(text string) string {
	return cmp.Or(lists.Filter(releases.Newest(), func(release string) bool { return releases.Minor(release) == text })...)
}

func checkSource(s string) string {
	if rest := strings.NewReplacer("{version}", "", "{arch}", "").Replace(s); s == "" || strings.ContainsAny(rest, "{}") {
		return quoted(s) + " is not a path or a URL. Only {version} and {arch} are replaced."
	}
	return ""
}

// checkBinary accepts only paths that need no quotes in a unit.
func checkBinary(s string) string {
	if binaryForm.MatchString(s) {
		return ""
	}
	return quoted(s) + " is not a plain path that ends in /etcd. Write for example /opt/bin/etcd, without spaces or special characters."
}

// checkFileName does not quote the value, which may be a key.
func checkFileName(s string) string {
	if strings.Contains(s, "-----BEGIN") {
		return "an inventory holds no certificate and no key. Save it in a file, and write the path of that file."
	}
	return checkLocalPath(s)
}

func checkValidity(s string) string {
	if d, err := time.ParseDuration(eval.InHours(s)); err != nil || d < 2*time.Hour {
		return quoted(s) + " is not a duration of two hours or more. A year is 8760h."
	}
	return ""
}

func (r *reader) readInstall(b *hclsyntax.Block, place diag.Place) *engine.Install {
	o := r.readBlock(b, place, installFields())
	locate := func(name string) string {
		if text := o.stringOr(name, ""); strings.Contains(text, "://") || sumForm.MatchString(text) {
			return text
		}
		return r.localPath(o, name)
	}
	install := &engine.Install{Version: o.stringOr("version", ""), Source: locate("source"), SHA256: locate("sha256"), Binary: o.stringOr("binary", "")}
	if newest := findNewestPatch(install.Version); newest != "" {
		install.Version, install.IsAnyPatch = newest, true
	}
	return install
}

func (r *reader) readCertificates(b *hclsyntax.Block, place diag.Place, c *cluster) {
	o := r.readBlock(b, place, certificatesFields())
	isWritten := func(name string) bool { return b.Body.Attributes[name] != nil }
	if lists.Count([]string{"ca_key_file", "sign_command", "directory"}, isWritten) != 1 {
		r.add(diag.BadTLS, "Unclear source of certificates", o.headerRange(), place, "Write exactly one of ca_key_file, sign_command and directory.")
	}
	c.certificatesRule = readClientCertRule(o)
	c.stated.Certificates = &engine.Certificates{
		CAFile: r.localPath(o, "ca_file"), CAKeyFile: r.localPath(o, "ca_key_file"), Directory: r.localPath(o, "directory"),
		SignCommand: o.stringOr("sign_command", ""), ValidFor: eval.InHours(o.stringOr("valid_for", "")), Names: o.stringList("names"),
		ClientCertAuth: c.certificatesRule == engine.ClientCertsRequired,
	}
}

// defaultClientTLS returns the tls block that a source of certificates implies.
func (c *cluster) defaultClientTLS() engine.TLS {
	usual := defaultServerTLS(withDefaults(c.stated))
	if usual == nil {
		return engine.TLS{}
	}
	if own := cmp.Or(c.serverTLS, usual); own.CAFile != "" { // the members ask clients for a certificate, and accept their own
		return clientTLSOnHosts(*own)
	}
	return engine.TLS{CAFile: c.stated.Certificates.CAFile}
}

// defaultServerTLS returns where a member keeps its certificates if no host shows that; nil without a source of them.
// These are the files that enable-tls chooses.
func defaultServerTLS(c engine.Cluster) *engine.ServerTLS {
	if c.Certificates == nil || c.Scheme != "https" {
		return nil
	}
	dir := "/etc/etcd-tls/"
	if c.Unit == "etcd-member.service" {
		dir = "/etc/ssl/certs/etcd/"
	}
	t := &engine.ServerTLS{
		CertFile: dir + "server.pem", KeyFile: dir + "server-key.pem", ClientCertAuth: c.Certificates.ClientCertAuth,
		PeerCertFile: dir + "peer.pem", PeerKeyFile: dir + "peer-key.pem", PeerCAFile: dir + "ca.pem", PeerClientCertAuth: true,
	}
	if t.ClientCertAuth {
		t.CAFile = t.PeerCAFile
	}
	return t
}
