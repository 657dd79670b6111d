package inventory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/sshrules"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// connection is a connection block.
type connection struct {
	spec engine.Connection
	at   hcl.Range
}

func connectionKinds() []string { return []string{"ssh", "local", "sandbox", "none"} }

// connectionFields lists the arguments of a kind of connection.
func connectionFields(kind string) []field {
	become := []field{
		{name: "become", ty: cty.String, enum: []string{"sudo", "none"}, def: "none", doc: "How tasks become root: sudo, or none if the user is root or does not need to be."},
		{name: "become_password_env", ty: cty.String, check: checkEnvName, def: "no password", doc: "The environment variable that contains the password for sudo."},
	}
	switch kind {
	case "none":
		return nil
	case "local":
		return become
	case "sandbox":
		return []field{{name: "dir", ty: cty.String, required: true, check: checkLocalPath, doc: "The directory of the sandbox, absolute or relative to the inventory. It contains a directory hosts/NAME for each host."}}
	}
	return append([]field{
		{name: "user", ty: cty.String, check: checkLogin, def: "from the SSH configuration", doc: `The user to log in as. It may be a domain user, such as "admin@corp.example" or "CORP\\admin".`},
		{name: "port", ty: cty.Number, def: "from the SSH configuration, or 22", doc: "The port of the SSH server on the host."},
		{name: "identity_files", ty: cty.List(cty.String), check: checkLocalPath, def: "from the SSH configuration, and the keys in the SSH agent", doc: "Files with private keys. Paths are absolute, begin with ~/, or are relative to the inventory."},
		{name: "known_hosts", ty: cty.String, check: checkLocalPath, def: "from the SSH configuration", doc: "The known_hosts file, which contains the host keys."},
		{name: "host_key_policy", ty: cty.String, enum: []string{"strict", "accept-new"}, def: "strict", doc: "What to do if the key of a host is not in known_hosts: strict refuses to connect, accept-new adds the key. If a known key has changed, the connection is always refused."},
		{name: "proxy_jump", ty: cty.String, check: checkJump, def: "from the SSH configuration", doc: "The jump hosts to connect through, as [user@]host[:port], separated by commas."},
		{name: "transport", ty: cty.String, enum: []string{"native", "openssh"}, def: "native", doc: "The SSH client: native for the built-in client, or openssh for the system's ssh binary. " +
			"Use openssh if the built-in client does not support your login method, or to use an open ControlMaster for a second factor."},
		{name: "connect_timeout", ty: cty.String, kind: engine.Duration, def: "10s", doc: "How long to wait for a connection."},
		{name: "keepalive", ty: cty.String, kind: engine.Duration, def: "15s", doc: "After this time without data from the host, etcdplay checks whether the host still answers. After three times as long, the connection counts as lost."},
		{name: "reconnect", ty: cty.String, kind: engine.Duration, def: "1m", doc: "How long to try to reconnect after a lost connection, to find out whether a change was made. After that the run ends; etcdplay resume checks it again."},
	}, become...)
}

// defaultConnection returns the default settings of a kind of connection.
// Settings of ssh that are empty come from the SSH configuration.
func defaultConnection(kind string) engine.Connection {
	c := engine.Connection{Kind: kind, Become: "none"}
	if kind == "ssh" {
		c.HostKeyPolicy, c.ConnectTimeout, c.Transport = "strict", connectTimeout, "native"
	}
	return c
}

func (r *reader) readSharedConnection(b *hclsyntax.Block) {
	if r.sharedConnection != nil && r.sharedConnection.at.Filename == r.file.Name {
		r.add(diag.DuplicateBlock, "Block given twice", headerRangeOf(b), placeOf(b),
			"There is already a connection for all hosts at line %d. For a single host, write a connection block in its host block.", r.sharedConnection.at.Start.Line)
		return
	}
	r.sharedConnection = r.readConnection(b, placeOf(b), r.sharedConnection) // that of the main file, if any
}

// readConnection reads a connection block. Missing arguments are taken from
// base, which can be nil, if base has the same kind. It returns nil if the kind
// does not exist.
func (r *reader) readConnection(b *hclsyntax.Block, place diag.Place, base *connection) *connection {
	if len(b.Labels) != 1 {
		r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(b), place, `Write connection "ssh" { ... }; the other kinds are "local", "sandbox" and "none".`)
		return nil
	}
	kind := b.Labels[0]
	if !slices.Contains(connectionKinds(), kind) {
		r.add(diag.UnknownConnection, "Unknown connection", b.LabelRanges[0], place,
			`There is no connection %s.%s The connections are ssh, local, sandbox and none.`, quoted(kind), diag.DidYouMean(kind, connectionKinds()))
		return nil
	}
	fields := connectionFields(kind)
	c := &connection{spec: defaultConnection(kind), at: headerRangeOf(b)}
	if base != nil && base.spec.Kind == kind {
		c.spec = base.spec
		for i := range fields {
			fields[i].required = false
		}
	}
	r.applyArguments(&c.spec, r.readBlock(b, place, fields))
	return c
}

// applyArguments sets the fields of c for which o has an argument.
func (r *reader) applyArguments(c *engine.Connection, o *block) {
	c.User = o.stringOr("user", c.User)
	c.HostKeyPolicy = o.stringOr("host_key_policy", c.HostKeyPolicy)
	c.ProxyJump = o.stringOr("proxy_jump", c.ProxyJump)
	c.Become = o.stringOr("become", c.Become)
	c.Transport = o.stringOr("transport", c.Transport)
	c.BecomePasswordEnv = o.stringOr("become_password_env", c.BecomePasswordEnv)
	c.KnownHosts = cmp.Or(r.localPath(o, "known_hosts"), c.KnownHosts)
	c.Dir = cmp.Or(r.localPath(o, "dir"), c.Dir)
	if _, ok := o.values["identity_files"]; ok {
		c.IdentityFiles = r.localPaths(o, "identity_files")
	}
	o.setDuration("connect_timeout", &c.ConnectTimeout)
	o.setDuration("keepalive", &c.Keepalive)
	o.setDuration("reconnect", &c.Reconnect)
	if _, ok := o.values["port"]; ok {
		c.Port = o.intOr("port", c.Port)
		if c.Port < 1 || c.Port > 65535 {
			r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges["port"], o.place, `Argument "port": %s is not a port. Use a port between 1 and 65535.`, diag.Value(o.values["port"], ""))
		}
	}
	if _, ok := o.values["become_password_env"]; ok && c.Become == "none" {
		r.add(diag.BadAuth, "Password without sudo", o.ranges["become_password_env"], o.place, `become_password_env has no effect without become = "sudo". Add that, or remove become_password_env.`)
	}
}

// connectionOf returns the connection of a host: that of its own connection
// block, or else that for all hosts.
func (r *reader) connectionOf(b *block) engine.Connection {
	c := cmp.Or(r.sharedConnection, &connection{spec: defaultConnection("ssh")})
	if in := findBlock(b.Body, "connection"); in != nil { // readBlock reports a second one
		c = cmp.Or(r.readConnection(in, b.place, c), c)
	}
	return c.spec
}

var envForm = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)

func checkEnvName(s string) string {
	if envForm.MatchString(s) {
		return ""
	}
	return quoted(s) + " is not the name of an environment variable. Write the name of the variable, not the password."
}

var userForm = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63}\$?$`)

func checkUser(s string) string {
	if userForm.MatchString(s) {
		return ""
	}
	return quoted(s) + " is not a valid user or group name."
}

var loginForm = lazyregexp.New(`^` + sshrules.UserPattern + `$`)

func checkLogin(s string) string {
	if loginForm.MatchString(s) {
		return ""
	}
	return checkUser(s)
}

var jumpForm = lazyregexp.New(`^(` + sshrules.UserPattern + `@)?[A-Za-z0-9\[][A-Za-z0-9.:\[\]-]*$`)

// checkJump accepts the syntax of ProxyJump in OpenSSH: [user@]host[:port],
// separated by commas.
func checkJump(s string) string {
	for hop := range strings.SplitSeq(s, ",") {
		if !jumpForm.MatchString(hop) {
			return quoted(s) + ` is not a valid jump host. Write for example "core@bastion.example.com:22".`
		}
	}
	return ""
}
