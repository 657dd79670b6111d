package inventory

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// cluster is a cluster block.
type cluster struct {
	spec      engine.Cluster
	stated    engine.Cluster // without defaults
	block     *block
	serverTLS *engine.ServerTLS // of members whose host has no server_tls of its own
	settings  map[string]string // of all members
	labels    map[string]string
	narrow    []string // the members whose blocks state where they listen, and not that this is on all addresses

	certificatesRule, serverTLSRule engine.ClientCertRule // the argument client_cert_auth of these blocks

	// What Complete has read from the hosts.
	found map[string]engine.Installation // by the name of the host
	model *model                         // for hosts that have no member; nil without any
}

func clusterFields() []field {
	return []field{
		{name: "members", ty: cty.List(cty.String), required: true, doc: "The names of the hosts that run the members. Playbooks work on them in this order."},
		{name: "id", ty: cty.String, check: checkClusterID, def: "any", doc: "The cluster ID, in hex. If it is set, etcdplay refuses to work on a cluster with another ID."},
		{name: "token", ty: cty.String, check: checkToken, def: "read from the members; else etcd-cluster", doc: "The initial cluster token."},
		{name: "api", ty: cty.Number, def: "3", doc: "2 if the credentials are those of the v2 API, else 3. All playbooks work with both, and etcdplay finds v2 keys by itself."},
		{name: "scheme", ty: cty.String, enum: []string{"http", "https"}, def: "read from the members; https if the cluster has a block tls, server_tls or certificates; else http", doc: "The scheme of the URLs that etcdplay derives from the addresses of the hosts. URLs in the inventory have their own."},
		{name: "layout", ty: cty.String, enum: []string{"etcd-member", "debian", "other"}, def: "read from the members; else etcd-member, with an install block debian", doc: "Where the settings of the members are: etcd-member for a drop-in, as on Container Linux; debian for an environment file, as in the Debian package; other for any other place, such as the unit itself or a configuration file."},
		{name: "unit", ty: cty.String, kind: engine.UnitName, check: checkService, def: "the unit that runs etcd on the hosts; else etcd-member.service, with other layouts etcd.service", doc: "The systemd service that runs a member, or etcd.static-pod under kubeadm."},
		{name: "dropin", ty: cty.String, kind: engine.FileName, check: checkDropin, def: "read from the members; else 20-clct-etcd-member.conf", doc: "The name of the drop-in that contains the configuration of a member."},
		{name: "env_file", ty: cty.String, kind: engine.AbsPath, def: "read from the members; else /etc/default/etcd", doc: "With layout debian, the environment file that contains the configuration of a member. The service must read it (EnvironmentFile=)."},
		{name: "data_dir", ty: cty.String, kind: engine.AbsPath, def: "read from the members; else /var/lib/etcd, with layout debian and no install block /var/lib/etcd/default", doc: "The data directory of a member, as a path on its host."},
		{name: "user", ty: cty.String, check: checkUser, def: "read from the hosts; else etcd", doc: "The owner of the data directory."},
		{name: "group", ty: cty.String, check: checkUser, def: "read from the hosts; else etcd", doc: "The group of the data directory."},
		{name: "endpoints", ty: cty.List(cty.String), def: "the client URLs of the members", doc: "The URLs that etcdplay connects to."},
		{name: "remove_roots", ty: cty.List(cty.String), kind: engine.AbsPath, check: checkRoot, def: "the data directory, and its path with .* appended", doc: "The directories that tasks may delete, or delete files in. A path that ends in .* matches any suffix after the dot."},
		settingsField("Further settings of all members", "members"),
		labelsField(),
	}
}

// readCluster reads a cluster block.
func (r *reader) readCluster(b *hclsyntax.Block) {
	place := placeOf(b)
	name, ok := r.readName(b)
	if !ok {
		return
	}
	o := r.readBlock(b, place, clusterFields(), "tls", "auth", "server_tls", "install", "certificates")
	c := &cluster{block: o, settings: r.readSettings(o), labels: r.readLabels(o), stated: engine.Cluster{
		Name:        name,
		ID:          o.stringOr("id", ""),
		Token:       o.stringOr("token", ""),
		API:         o.intOr("api", 3),
		Scheme:      o.stringOr("scheme", ""),
		Layout:      o.stringOr("layout", ""),
		Unit:        o.stringOr("unit", ""),
		Dropin:      o.stringOr("dropin", ""),
		EnvFile:     o.stringOr("env_file", ""),
		DataDir:     o.stringOr("data_dir", ""),
		User:        o.stringOr("user", ""),
		Group:       o.stringOr("group", ""),
		Members:     o.stringList("members"),
		Endpoints:   o.stringList("endpoints"),
		RemoveRoots: o.stringList("remove_roots"),
	}}
	has := func(block string) bool { return findBlock(o.Body, block) != nil }
	if c.stated.Scheme == "" && (has("tls") || has("server_tls") || has("certificates")) {
		c.stated.Scheme = "https"
	}
	r.clusters = append(r.clusters, c)
	r.clusterNamed[name] = c
	if at, written := o.ranges["env_file"]; written && c.stated.Layout != "debian" {
		r.add(diag.UnsuitableValue, "Unsuitable value", at, place, `Argument "env_file": only layout = "debian" has an environment file. Set the layout, or remove env_file.`)
	}
	if c.stated.API != 2 && c.stated.API != 3 {
		r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges["api"], place, `Argument "api": must be 2 or 3. Write 3 unless the cluster is older than etcd 3.0.`)
	}
	for _, in := range b.Body.Blocks {
		switch in.Type {
		case "tls":
			r.readTLS(in, place, c)
		case "auth":
			r.readAuth(in, place, c)
		case "install":
			c.stated.Install = r.readInstall(in, place)
		case "certificates":
			r.readCertificates(in, place, c)
		case "server_tls":
			c.serverTLS, c.serverTLSRule = r.readServerTLS(in, place)
			if c.serverTLS != nil && c.stated.Scheme != "https" {
				r.add(diag.BadTLS, "TLS without https", headerRangeOf(in), place, `The scheme of this cluster is http, so its members do not use certificates. Write scheme = "https", or remove the block.`)
			}
		}
	}
	if !has("tls") {
		c.stated.TLS = c.defaultClientTLS()
	}
	c.spec = withDefaults(c.stated)
	r.checkDataDir(o)
	r.checkEndpoints(c)
}

// withDefaults returns the cluster with defaults for what is missing. Unit and data
// directory are those of the layout; the token is etcd's own default.
func withDefaults(c engine.Cluster) engine.Cluster {
	if c.Install != nil { // the unit that is installed reads an environment file
		c.Layout = cmp.Or(c.Layout, "debian")
	}
	c.Layout = cmp.Or(c.Layout, "etcd-member")
	unit, dataDir := "etcd-member.service", "/var/lib/etcd"
	switch {
	case c.Layout == "debian" && c.Install == nil:
		unit, dataDir = "etcd.service", "/var/lib/etcd/default"
	case c.Layout != "etcd-member":
		unit = "etcd.service"
	}
	c.Unit = cmp.Or(c.Unit, unit)
	c.DataDir, c.DataDirAssumed = cmp.Or(c.DataDir, dataDir), c.DataDir == ""
	c.Token = cmp.Or(c.Token, etcdflags.DefaultToken)
	c.Scheme = cmp.Or(c.Scheme, "http")
	c.Dropin = cmp.Or(c.Dropin, "20-clct-etcd-member.conf")
	c.EnvFile = cmp.Or(c.EnvFile, "/etc/default/etcd")
	c.User, c.Group = cmp.Or(c.User, "etcd"), cmp.Or(c.Group, "etcd")
	if c.RemoveRoots == nil && systemDirProblem(c.DataDir) == "" {
		c.RemoveRoots = []string{c.DataDir, c.DataDir + ".*"}
	}
	return c
}

func (r *reader) readTLS(b *hclsyntax.Block, place diag.Place, c *cluster) {
	o := r.readBlock(b, place, tlsFields())
	c.stated.TLS = engine.TLS{CAFile: r.localPath(o, "ca_file"), CertFile: r.localPath(o, "cert_file"), KeyFile: r.localPath(o, "key_file"), ServerName: o.stringOr("server_name", "")}
	if v, ok := o.values["on_hosts"]; ok && v.True() {
		c.stated.TLS = engine.TLS{OnHosts: true, ServerName: c.stated.TLS.ServerName, Host: engine.TLSFiles{
			CAFile: r.hostPath(o, "ca_file"), CertFile: r.hostPath(o, "cert_file"), KeyFile: r.hostPath(o, "key_file"),
		}}
	}
	_, cert := o.ranges["cert_file"]
	_, key := o.ranges["key_file"]
	switch {
	case cert != key:
		r.add(diag.BadTLS, "Certificate without key", o.headerRange(), place, "cert_file and key_file belong together. Write both or neither.")
	case c.stated.Scheme != "https":
		r.add(diag.BadTLS, "TLS without https", o.headerRange(), place, `The scheme of this cluster is http, so the tls block has no effect. Write scheme = "https", or remove the block.`)
	}
}

// hostPath returns a path of a tls block with on_hosts.
func (r *reader) hostPath(o *block, name string) string {
	p := o.stringOr(name, "")
	if p != "" && !path.IsAbs(p) {
		r.add(diag.BadTLS, "Relative path on hosts", o.ranges[name], o.place, "With on_hosts, %s is a file on the hosts of the members. Write its absolute path there.", name)
	}
	return p
}

func (r *reader) readAuth(b *hclsyntax.Block, place diag.Place, c *cluster) {
	o := r.readBlock(b, place, authFields())
	c.stated.Auth = engine.Auth{Username: o.stringOr("username", ""), PasswordEnv: o.stringOr("password_env", ""), PasswordFile: r.localPath(o, "password_file")}
	_, env := o.ranges["password_env"]
	_, file := o.ranges["password_file"]
	switch {
	case env && file:
		r.add(diag.BadAuth, "Two passwords", o.headerRange(), place, "Only one of password_env and password_file is allowed. Remove the other.")
	case !env && !file:
		r.add(diag.BadAuth, "Missing password", o.headerRange(), place, `Say where the password is: write password_env = "NAME" or password_file = "PATH".`)
	}
}

// systemDirs lists directories of the system that no task may move or delete.
// If a name ends in a slash, that also applies to everything below it.
func systemDirs() []string {
	return []string{
		"/bin/", "/boot/", "/dev/", "/etc/", "/lib/", "/lib64/", "/proc/", "/sbin/", "/sys/", "/usr/",
		"/var/lib", "/var/log", "/var/cache", "/var/spool", "/var/tmp", "/var/run", "/var/mail",
		"/var/lib/systemd/", "/run/systemd/", "/opt/bin", "/root/.ssh/",
	}
}

// systemDirProblem says why dir must not be moved or deleted, or returns "".
func systemDirProblem(dir string) string {
	if strings.Count(dir, "/") < 2 {
		return quoted(dir) + " is directly below the root directory."
	}
	for _, d := range systemDirs() {
		whole, below := strings.CutSuffix(d, "/")
		if dir == whole || below && strings.HasPrefix(dir, d) {
			return quoted(dir) + " belongs to the system."
		}
	}
	return ""
}

func checkRoot(s string) string {
	if problem := systemDirProblem(strings.TrimSuffix(s, ".*")); problem != "" {
		return problem + " Tasks may delete everything below remove_roots. Write a directory that contains only data of etcd."
	}
	return ""
}

var clusterIDForm = lazyregexp.New(`^[1-9a-f][0-9a-f]{0,15}$`)

func checkClusterID(s string) string {
	if clusterIDForm.MatchString(s) {
		return ""
	}
	return quoted(s) + " is not a cluster ID. Write it in lower-case hex without leading zeros, as etcdctl endpoint status shows it."
}

func (r *reader) checkEndpoints(c *cluster) {
	for i, e := range c.spec.Endpoints {
		if problem := memberURLProblem(e, false); problem != "" {
			r.add(diag.BadMemberURL, "Unsuitable URL", c.block.elementRange("endpoints", i), c.block.place, "%s", problem)
		}
	}
	if _, written := c.block.values["endpoints"]; written && len(c.spec.Endpoints) == 0 {
		r.add(diag.UnsuitableValue, "Unsuitable value", c.block.ranges["endpoints"], c.block.place,
			`Argument "endpoints": the list is empty. Remove the argument to use the client URLs of the members.`)
	}
}

func checkToken(s string) string {
	switch {
	case s == "":
		return "the token is empty. Write any word; it distinguishes the cluster from others that had the same addresses."
	case strings.ContainsFunc(s, func(c rune) bool { return c <= 0x20 || c == 0x7f }):
		return quoted(s) + " contains a space or a control character. Write one word."
	}
	return ""
}

func checkService(s string) string {
	if engine.StandsForUnit(s) {
		return ""
	}
	if path.Ext(s) != ".service" {
		return quoted(s) + " is not a service. Write a unit name that ends in .service."
	}
	if manager := engine.ManagerOf(s); manager != "" {
		return fmt.Sprintf("%s runs more than etcd: %s starts etcd itself and replaces its settings, so playbooks must not stop or change the unit. "+
			"Remove the argument; operations that change no host, such as a snapshot, work without it.", quoted(s), manager)
	}
	return ""
}

func checkDropin(s string) string {
	if strings.HasSuffix(s, ".conf") {
		return ""
	}
	return quoted(s) + " does not end in .conf. systemd ignores other drop-ins."
}

func checkServerName(s string) string {
	if addressProblem(s) != "" {
		return quoted(s) + " is neither a DNS name nor an IP address. Write a name that the certificates contain, for example \"etcd.example.com\"."
	}
	return ""
}

func tlsFields() []field {
	return []field{
		{name: "ca_file", ty: cty.String, check: checkLocalPath, def: "the CA certificates of the system", doc: "The CA certificates that etcdplay verifies the members with."},
		{name: "cert_file", ty: cty.String, check: checkLocalPath, def: "none", doc: "The client certificate of etcdplay."},
		{name: "key_file", ty: cty.String, check: checkLocalPath, def: "none", doc: "The key of the client certificate."},
		{name: "on_hosts", ty: cty.Bool, def: "false", doc: "Whether the files are on the hosts of the members, and not on this machine. The key stays there: a host signs each handshake. If no file is named, they are looked for beside the certificates of the member."},
		{name: "server_name", ty: cty.String, check: checkServerName, def: "the host in the URL of each member", doc: "The name in the certificates of the members, if all members share one name instead of having their own names or addresses there."},
	}
}

func authFields() []field {
	return []field{
		{name: "username", ty: cty.String, required: true, doc: "The etcd user."},
		{name: "password_env", ty: cty.String, check: checkEnvName, def: "none", doc: "The environment variable that contains the password. Either this or password_file is required."},
		{name: "password_file", ty: cty.String, check: checkLocalPath, def: "none", doc: "The file that contains the password. Either this or password_env is required."},
	}
}
