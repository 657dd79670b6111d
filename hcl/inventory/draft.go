package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Draft contains what is known about a running cluster, to write a first
// inventory.
type Draft struct {
	Name       string // of the cluster
	ID         string
	TLS        engine.TLS
	Auth       engine.Auth
	User       string   // to log in to the hosts as; "" means what ssh's own configuration says
	Login      string   // the user that ssh's own configuration says, if it was asked
	Identities []string // files with keys for that; none means what ssh's own configuration says
	Sandbox    string   // the folder of the sandbox that has the hosts; "" if they are reached by SSH
	Port       int      // of sshd; 0 means what ssh's own configuration says
	Transport  string   // the SSH client; "" means the built-in one
	// SudoPasswordEnv is the variable with the password for sudo; "" if it needs none.
	SudoPasswordEnv string
	Members         []engine.MemberSpec
	// Endpoints are the URLs at which the members have answered; nil if these are their client URLs.
	Endpoints []string
	// Routes has those hosts, by their names in Hosts, that are not reached directly at the address in the
	// peer URL of their member.
	Routes map[string]Route
	// Found is how etcd is installed on the hosts, by their names in Hosts; without those
	// that could not be read.
	Found map[string]engine.Installation
}

// Route is how a host is reached by SSH.
type Route struct {
	Address   string // "" for that in the peer URL
	ProxyJump string // "" for none
	Unknown   bool   // nothing shows which machine it is, so no login is tried
}

// describeRoute returns the first lines of a host block.
func (d Draft) describeRoute(h engine.HostSpec) string {
	r := d.Routes[h.Name]
	text := fmt.Sprintf("host %s {\naddress = %s\n", diag.Quote(h.Name), diag.Quote(cmp.Or(r.Address, h.Address)))
	if r.Unknown {
		text += "\n# The member's URLs do not show its host. Correct the address, and remove this block.\nconnection \"none\" {}\n"
	} else if r.ProxyJump != "" {
		text += fmt.Sprintf("\n# It cannot be reached directly. If the jump host is down, name another one.\nconnection \"ssh\" {\nproxy_jump = %s\n}\n", diag.Quote(r.ProxyJump))
	}
	return text
}

// Hosts returns the hosts of the members, as the inventory will have them. The error
// says why the cluster cannot be described in an inventory.
func (d Draft) Hosts() ([]engine.HostSpec, error) {
	inv, err := d.load()
	if err != nil {
		return nil, err
	}
	return inv.Hosts(inv.Clusters[0]), nil
}

// load returns the inventory as far as the cluster itself shows it.
func (d Draft) load() (*Inventory, error) {
	var src strings.Builder
	src.WriteString(d.header() + fmt.Sprintf("cluster %s {\n members = %s\n", diag.Quote(d.Name), quoteList(d.hostNames())) + d.client() + "}\n")
	hosts := d.memberHosts()
	for _, h := range hosts {
		src.WriteString(d.describeRoute(h))
		if d.sharesMachine(h, hosts) {
			src.WriteString("member {\npeer_urls = " + quoteList(h.Member.PeerURLs) + "\n}\n")
		}
		src.WriteString("}\n")
	}
	inv, found := Load("inventory.hcl", []byte(src.String()))
	if found.HasErrors() {
		return nil, fmt.Errorf("cannot write an inventory for this cluster: %s", found.Error())
	}
	for i, h := range hosts {
		if locality.IsOwnName(h.Address) { // a member without peers
			h.Address = inv.hosts[i].spec.Address
		}
		inv.hosts[i].spec.Member = readMember(h, h.Member)
	}
	return inv, nil
}

// sharesMachine reports whether another of the hosts has the same address.
func (d Draft) sharesMachine(h engine.HostSpec, hosts []engine.HostSpec) bool {
	addressOf := func(h engine.HostSpec) string { return cmp.Or(d.Routes[h.Name].Address, h.Address) }
	return lists.Count(hosts, func(o engine.HostSpec) bool { return addressOf(o) == addressOf(h) }) > 1
}

// Write returns an inventory for the cluster. It states everything that was found on
// the hosts; a comment says what is missing.
func (d Draft) Write() ([]byte, error) {
	inv, err := d.load()
	if err != nil {
		return nil, err
	}
	inv = inv.Complete(d.Name, d.Found)
	c := inv.clusters[d.Name]
	hosts := inv.Hosts(c.spec)
	var b strings.Builder
	b.WriteString(d.header())
	b.WriteString(d.describeManager(c))
	if d.Sandbox == "" && slices.ContainsFunc(hosts, func(h engine.HostSpec) bool { return d.sharesMachine(h, hosts) }) {
		b.WriteString("# Several members are on one machine. Checks and backups work; playbooks cannot stop or start them.\n")
	}
	fmt.Fprintf(&b, "cluster %s {\n", diag.Quote(d.Name))
	writeAttribute(&b, "id", d.ID)
	common := d.writeCluster(&b, c, hosts)
	b.WriteString("}\n")
	for i, h := range hosts {
		_, read := d.Found[h.Name]
		remark := ""
		b.WriteString("\n" + d.describeRoute(h))
		switch {
		case d.Members[i].Name == "":
			remark = "# The member on this host has not started yet.\n"
		case !read && c.model != nil:
			remark = fmt.Sprintf("# This host could not be read. Its settings follow those of %s.\n", c.model.host.Name)
		}
		if listed := d.Members[i].Name; d.isNameShared(listed) {
			remark += fmt.Sprintf("# Several members are listed as %q. Names must be unique, so a new member on\n# this host gets the name %q.\n", listed, h.Member.Name)
		}
		if common {
			h.Member.ServerTLS = nil
		}
		if own := describeMember(h, c, read || d.sharesMachine(h, hosts), d.isNameShared(d.Members[i].Name)); own+remark != "" {
			b.WriteString("\n" + remark + own)
		}
		b.WriteString("}\n")
	}
	b.WriteString(spareRemark)
	src := hclwrite.Format([]byte(b.String()))
	if _, found := Load("inventory.hcl", src); found.HasErrors() {
		return nil, fmt.Errorf("cannot write an inventory for this cluster: %s", found.Error())
	}
	return src, nil
}

// describeManager returns a comment on the tool that runs etcd; "" if there is none.
func (d Draft) describeManager(c *cluster) string {
	found := d.Found[engine.FindModel(c.spec.Members, d.Found)]
	switch {
	case found.Manager == "kubeadm" || strings.HasSuffix(found.Unit, ".static-pod"):
		return "# kubeadm runs this etcd as a static pod. Use kubeadm for upgrades and new nodes.\n"
	case found.Manager != "":
		return "# " + found.Manager + " runs this etcd. Checks and backups work; to change the hosts, use " + found.Manager + ".\n"
	case found.Running && found.Unit == "":
		return "# No systemd unit runs this etcd. Checks and backups work; playbooks cannot stop or start it.\n"
	}
	return ""
}

// spareRemark explains how to add a host for a new member.
const spareRemark = `
# To add a member, write a host block for its host here. Add the host to members
# only after it has joined.
`

// header returns the inventory block and the connection to the hosts.
func (d Draft) header() string {
	var b strings.Builder
	b.WriteString("inventory {\nlanguage = 1\n}\n\n")
	if d.Sandbox != "" {
		fmt.Fprintf(&b, "connection \"sandbox\" {\ndir = %s\n}\n\n", diag.Quote(d.Sandbox))
		return b.String()
	}
	b.WriteString("connection \"ssh\" {\n")
	writeAttribute(&b, "user", d.User)
	writeAttribute(&b, "transport", d.Transport)
	if d.Port != 0 {
		fmt.Fprintf(&b, "port = %d\n", d.Port)
	}
	switch cmp.Or(d.User, d.Login) {
	case "":
		b.WriteString("# The user comes from the SSH configuration. If it is not root, add\n# become = \"sudo\".\n")
	case "root":
	default:
		b.WriteString("become = \"sudo\"\n")
		writeAttribute(&b, "become_password_env", d.SudoPasswordEnv)
	}
	if len(d.Identities) > 0 {
		fmt.Fprintf(&b, "identity_files = %s\n", quoteList(d.Identities))
	}
	b.WriteString("}\n\n")
	return b.String()
}

// client returns the blocks that say how etcdplay connects to etcd.
func (d Draft) client() string {
	var b strings.Builder
	if t := d.TLS; t != (engine.TLS{}) {
		b.WriteString("\ntls {\n")
		if t.OnHosts {
			b.WriteString("on_hosts = true\n")
		}
		writeAttribute(&b, "ca_file", t.Files().CAFile)
		writeAttribute(&b, "cert_file", t.Files().CertFile)
		writeAttribute(&b, "key_file", t.Files().KeyFile)
		writeAttribute(&b, "server_name", t.ServerName)
		b.WriteString("}\n")
	}
	if a := d.Auth; a.Username != "" {
		b.WriteString("\nauth {\n")
		writeAttribute(&b, "username", a.Username)
		writeAttribute(&b, "password_env", a.PasswordEnv)
		writeAttribute(&b, "password_file", a.PasswordFile)
		b.WriteString("}\n")
	}
	return b.String()
}

// writeCluster writes the rest of the cluster block. common reports whether it has the
// certificate files of all members.
func (d Draft) writeCluster(b *strings.Builder, c *cluster, hosts []engine.HostSpec) (common bool) {
	if c.spec.ReadFrom == nil {
		b.WriteString("\n# The hosts could not be read. What is not stated here, such as the unit and the\n# data directory, is read from them for each plan.\n")
	}
	for _, a := range [][2]string{
		{"token", c.spec.Token},
		{"layout", c.spec.Layout},
		{"unit", c.spec.Unit},
		{"dropin", c.spec.Dropin},
		{"env_file", c.spec.EnvFile},
		{"data_dir", c.spec.DataDir},
		{"user", c.spec.User},
		{"group", c.spec.Group},
	} {
		_, read := c.spec.ReadFrom[a[0]]
		if slices.ContainsFunc(setupArguments(), func(s setupArgument) bool { return s.name == a[0] && s.differs(c.spec) }) {
			continue // the member blocks have it
		}
		if read || a[0] == "token" && c.spec.ReadFrom != nil { // unless it is set, etcd has its default
			writeAttribute(b, a[0], a[1])
		}
	}
	writeAttribute(b, "scheme", cmp.Or(schemeOf(hosts[0].Member), "http"))
	fmt.Fprintf(b, "members = %s\n", quoteList(c.spec.Members))
	if d.Endpoints != nil {
		b.WriteString("\n# The members have answered here, and advertise other URLs.\n")
		writeList(b, "endpoints", d.Endpoints)
	}
	b.WriteString(d.client())
	first := hosts[0].Member.ServerTLS
	if first == nil || schemeOf(hosts[0].Member) != "https" { // only peers may use them
		return false
	}
	if common = !slices.ContainsFunc(hosts, func(h engine.HostSpec) bool {
		return h.Member.ServerTLS == nil || *h.Member.ServerTLS != *first
	}); common {
		writeServerTLS(b, first)
	}
	return common
}

// describeMember returns the member block of a host; "" if it needs none. Unless it is to be
// whole, or has a model, the block has only what differs from the defaults. With statesName, it has
// the name in any case, so that the name is not read from the host later.
func describeMember(h engine.HostSpec, c *cluster, whole, statesName bool) string {
	usual := defaultMember(h, c.spec)
	m := h.Member
	var own strings.Builder
	if statesName || m.Name != usual.Name {
		writeAttribute(&own, "name", m.Name)
	}
	for _, list := range []struct {
		name        string
		urls, usual []string
	}{
		{"peer_urls", m.PeerURLs, usual.PeerURLs},
		{"client_urls", m.ClientURLs, usual.ClientURLs},
		{"listen_peer_urls", m.ListenPeerURLs, usual.ListenPeerURLs},
		{"listen_client_urls", m.ListenClientURLs, usual.ListenClientURLs},
	} {
		listens := strings.HasPrefix(list.name, "listen_")
		if listens && !canListenOn(list.urls) { // a DNS name, which a run resolves
			continue
		}
		isGuess := !whole && listens
		if whole || c.model != nil || (!isGuess && !slices.Equal(list.urls, list.usual)) {
			fmt.Fprintf(&own, "%s = %s\n", list.name, quoteList(list.urls))
		}
	}
	for _, a := range setupArguments() {
		if a.differs(c.spec) {
			writeAttribute(&own, a.name, a.on(c.spec, h.Name))
		}
	}
	if m.ServerTLS != nil {
		writeServerTLS(&own, m.ServerTLS)
	}
	if own.Len() == 0 {
		return ""
	}
	return "member {\n" + own.String() + "}\n"
}

func writeServerTLS(b *strings.Builder, t *engine.ServerTLS) {
	b.WriteString("\nserver_tls {\n")
	for _, side := range []struct {
		prefix, cert, key, ca string
		checks                bool
	}{
		{"", t.CertFile, t.KeyFile, t.CAFile, t.ClientCertAuth},
		{"peer_", t.PeerCertFile, t.PeerKeyFile, t.PeerCAFile, t.PeerClientCertAuth},
	} {
		writeAttribute(b, side.prefix+"cert_file", side.cert)
		writeAttribute(b, side.prefix+"key_file", side.key)
		writeAttribute(b, side.prefix+"ca_file", side.ca)
		if side.checks != (side.ca != "") {
			fmt.Fprintf(b, "%sclient_cert_auth = %t\n", side.prefix, side.checks)
		}
	}
	b.WriteString("}\n")
}

// memberHosts returns one host for each member. A host has the name of its member if
// that is a valid and unique host name, or else its address.
func (d Draft) memberHosts() []engine.HostSpec {
	var hosts []engine.HostSpec
	for _, m := range d.Members {
		h := engine.HostSpec{Name: m.Name, Member: m}
		names := lists.Map(slices.Concat(m.PeerURLs, m.ClientURLs), locality.HostOf)
		h.Address = cmp.Or(slices.Concat(slices.DeleteFunc(slices.Clone(names), locality.IsOwnName), names)...)
		if !nameForm.MatchString(m.Name) || d.isNameShared(m.Name) || m.Name == Localhost {
			h.Name = strings.Trim(strings.ReplaceAll(h.Address, ":", "-"), "-")
		}
		if h.Name == Localhost { // which is the operator's machine
			h.Name = fmt.Sprint("etcd-", len(hosts)+1)
		}
		h.Name = findFreeName(h.Name, lists.Map(hosts, func(o engine.HostSpec) string { return o.Name }))
		hosts = append(hosts, h)
	}
	d.renameDuplicates(hosts)
	return hosts
}

func (d Draft) hostNames() []string {
	return lists.Map(d.memberHosts(), func(h engine.HostSpec) string { return h.Name })
}

func writeAttribute(b *strings.Builder, name, value string) {
	if value != "" {
		fmt.Fprintf(b, "%s = %s\n", name, diag.Quote(value))
	}
}

func quoteList(of []string) string {
	return "[" + strings.Join(lists.Map(of, diag.Quote), ", ") + "]"
}
