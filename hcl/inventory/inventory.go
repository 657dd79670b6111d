// Package inventory reads inventories: the hosts, the connections to them, the
// clusters that they form, and the configuration of the members. It knows the
// blocks and arguments of the file, and which settings contradict each other.
// It does not know playbooks, and it never connects to anything.
//
// Begin reading at Load and at reader.read. The arguments of each block are in
// the functions whose names end in Fields.
package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Localhost is the name of the machine that runs etcdplay. Every inventory has
// this host without declaring it.
const Localhost = "localhost"

// Inventory is the checked contents of an inventory file.
type Inventory struct {
	File      string
	Digest    string // over all tokens, without comments and line breaks; see also DigestOf
	Clusters  []engine.Cluster
	Groups    []Group
	Notices   []engine.Notice
	Approval  engine.ApprovalRule
	Hooks     []*syntax.Hook         // their tasks are checked by package hcl
	Playbooks map[string]OwnPlaybook // by the name of the shipped playbook
	// Read says in a few words what Complete has added that differs from the defaults;
	// "" if nothing does.
	Read string

	hosts     []*host
	hostNamed map[string]*host
	clusters  map[string]*cluster // by name
	memberOf  map[string]string   // the cluster of a host, by the host's name
	reachedAs *Inventory          // see ReachedAs; nil without any

	listenURLs map[string]engine.MemberSpec // see WithListenURLs
	// statesSetups is whether a member block states one of setupArguments.
	statesSetups bool

	main, own *syntax.File                  // one of them may be nil
	ownerOf   map[string]string             // memberOf without hosts that all clusters need
	blocksOf  map[string][]*hclsyntax.Block // of the main file, by cluster; "" has those that all share
}

// Group is a named list of hosts, in the order of the file.
type Group struct {
	Name  string
	Hosts []string
	Range engine.Range
}

// hideSecrets hides the whole line of a hidden finding, also in other findings about it.
func hideSecrets(found engine.Diagnostics) {
	lines := map[int]bool{}
	for _, d := range found {
		if d.Hidden && d.Subject != nil {
			lines[d.Subject.Start.Line] = true
		}
	}
	for i, d := range found {
		found[i].Hidden = d.Hidden || d.Subject != nil && lines[d.Subject.Start.Line]
	}
}

// Choose returns the cluster with this name or, if name is empty, the only
// cluster. The error is a sentence for the operator.
func (inv *Inventory) Choose(name string) (engine.Cluster, error) {
	var names []string
	for _, c := range inv.Clusters {
		if c.Name == name {
			return c, nil
		}
		names = append(names, c.Name)
	}
	switch {
	case name != "":
		return engine.Cluster{}, fmt.Errorf("the inventory %s has no cluster %q.%s", inv.File, name, diag.DidYouMean(name, names))
	case len(names) == 1:
		return inv.Clusters[0], nil
	case len(names) == 0:
		return engine.Cluster{}, errors.New("the inventory " + inv.File + " has no cluster")
	}
	return engine.Cluster{}, fmt.Errorf("the inventory %s has several clusters (%s). Name one with --cluster", inv.File, strings.Join(names, ", "))
}

// Hosts returns all hosts except Localhost, in the order of the file, for a run
// on cluster. A host that is not a member of any cluster gets the URLs and
// certificate files that it would have as a member of this one.
func (inv *Inventory) Hosts(cluster engine.Cluster) []engine.HostSpec {
	specs := make([]engine.HostSpec, 0, len(inv.hosts))
	for _, h := range inv.hosts {
		c := inv.clusters[cluster.Name]
		if own, isMember := inv.memberOf[h.spec.Name]; isMember {
			c = inv.clusters[own]
		}
		placed := *h
		fillMember(&placed.spec.Member, inv.listenURLs[h.spec.Name])
		spec := placed.resolve(c)
		if inv.reachedAs != nil {
			if now := inv.reachedAs.hostNamed[spec.Name]; now != nil {
				spec.Address, spec.Connection = now.spec.Address, now.spec.Connection
			}
		}
		specs = append(specs, spec)
	}
	return specs
}

// ReachedAs returns the inventory with what a later one says about how to connect: to
// the hosts, and to etcd as a client of the cluster; and with its notices. Everything else
// stays.
func (inv *Inventory) ReachedAs(later *Inventory, cluster string) *Inventory {
	out := *inv
	out.reachedAs, out.Notices = later, later.Notices
	if later.Approval.Required > out.Approval.Required {
		out.Approval = later.Approval // a new rule also holds for a run that was begun
	}
	old, now := inv.clusters[cluster], later.clusters[cluster]
	if old == nil || now == nil {
		return &out
	}
	c := *old
	for _, spec := range []*engine.Cluster{&c.spec, &c.stated} {
		spec.TLS, spec.Auth = now.spec.TLS, now.spec.Auth
		spec.Install = withMirrorSecrets(spec.Install, now.spec.Install)
	}
	out.replaceCluster(&c)
	return &out
}

// WithMembers returns the inventory with further members of the cluster, after those that it lists. That is for spare
// hosts that still have a member, since the file was edited before the cluster was changed. Other names are ignored.
// The digest stays that of the file. Call it before Complete.
func (inv *Inventory) WithMembers(cluster string, hosts []string) *Inventory {
	out, c := *inv, *inv.clusters[cluster]
	out.memberOf = maps.Clone(inv.memberOf)
	for _, name := range hosts {
		h := inv.hostNamed[name]
		if _, isListed := out.memberOf[name]; isListed || h == nil {
			continue
		}
		out.memberOf[name] = cluster
		c.stated.Members = slices.Concat(c.stated.Members, []string{name})
		if c.stated.Endpoints != nil {
			c.stated.Endpoints = lists.AppendNew(slices.Clone(c.stated.Endpoints), inv.listEndpoints(&c, h.resolve(&c))...)
		}
	}
	c.spec.Members, c.spec.Endpoints = c.stated.Members, c.stated.Endpoints
	out.setEndpoints(&c)
	out.setSetups(&c)
	out.replaceCluster(&c)
	return &out
}

// replaceCluster replaces the cluster of that name, without a change of other copies of
// the inventory.
func (inv *Inventory) replaceCluster(c *cluster) {
	inv.clusters, inv.Clusters = maps.Clone(inv.clusters), slices.Clone(inv.Clusters)
	inv.clusters[c.spec.Name] = c
	inv.Clusters[slices.IndexFunc(inv.Clusters, func(o engine.Cluster) bool { return o.Name == c.spec.Name })] = c.spec
}

// HostNames lists the names of all hosts, Localhost included, for checks and
// suggestions.
func (inv *Inventory) HostNames() []string {
	names := lists.Map(inv.hosts, func(h *host) string { return h.spec.Name })
	return append(names, Localhost)
}

// GroupHosts returns the names of the hosts in every group, by the name of the
// group.
func (inv *Inventory) GroupHosts() map[string][]string {
	m := map[string][]string{}
	for _, g := range inv.Groups {
		m[g.Name] = slices.Clone(g.Hosts)
	}
	return m
}

// LocalhostSpec returns the host that is the machine that runs etcdplay.
func LocalhostSpec() engine.HostSpec {
	return engine.HostSpec{
		Name:       Localhost,
		Address:    "127.0.0.1",
		Connection: engine.Connection{Kind: "local", Become: "none"},
	}
}

// host is a host as declared in the file.
type host struct {
	spec   engine.HostSpec // without defaults for its member
	block  *block
	member *block // nil if there is none

	serverTLSRule engine.ClientCertRule // the argument client_cert_auth of its own server_tls
}

// Default ports of etcd, and the port that old clients use.
const (
	peerPort      = "2380"
	clientPort    = "2379"
	oldClientPort = "4001"
)

// allAddresses are those of a machine, also those of IPv6: Go listens on both.
const allAddresses = "0.0.0.0"

// resolve returns the host as a member of c: what its block does not state is
// taken from the host itself if that was read, then from another member of c,
// and last from the defaults.
func (h *host) resolve(c *cluster) engine.HostSpec {
	s := h.spec
	if s.Settings = maps.Clone(c.settings); s.Settings == nil {
		s.Settings = h.spec.Settings
	} else {
		maps.Copy(s.Settings, h.spec.Settings)
	}
	s.Member.ServerTLS = cmp.Or(s.Member.ServerTLS, c.serverTLS)
	if own := c.found[s.Name]; own.HasMember() || own.Manager != "" || len(c.spec.Members) == 1 { // else it is the etcd of a package
		fillMember(&s.Member, readMember(s, own.Member))
	}
	if isUnplaced(s, s.Member.PeerURLs) { // the defaults below would open it to the network
		fillMember(&s.Member, engine.MemberSpec{ListenPeerURLs: s.Member.PeerURLs})
		if locality.AreOwnURLs(s.Member.ClientURLs) {
			fillMember(&s.Member, engine.MemberSpec{ListenClientURLs: s.Member.ClientURLs})
		}
	}
	if c.model != nil {
		fillMember(&s.Member, c.model.memberFor(s))
	}
	if c.othersListenNarrowly(s.Name) {
		fillMember(&s.Member, narrowListeners(s, c.spec.Scheme))
	}
	fillMember(&s.Member, defaultMember(s, c.spec))
	if c.model == nil {
		s.Member.ServerTLS = cmp.Or(s.Member.ServerTLS, defaultServerTLS(c.spec))
	}
	return s
}

// fillMember sets what is missing in m.
func fillMember(m *engine.MemberSpec, from engine.MemberSpec) {
	m.Name = cmp.Or(m.Name, from.Name)
	fill := func(to *[]string, from []string) {
		if *to == nil && len(from) > 0 {
			*to = from
		}
	}
	fill(&m.PeerURLs, from.PeerURLs)
	fill(&m.ClientURLs, from.ClientURLs)
	fill(&m.ListenPeerURLs, from.ListenPeerURLs)
	fill(&m.ListenClientURLs, from.ListenClientURLs)
	m.ServerTLS = cmp.Or(m.ServerTLS, from.ServerTLS)
}

// defaultMember returns the settings of a member of c about which nothing is
// known. It listens for peers on all addresses, and for clients on the address
// of the host. If that is a DNS name, see WithListenURLs.
// On Container Linux it also serves old clients, without TLS, on their port.
func defaultMember(s engine.HostSpec, c engine.Cluster) engine.MemberSpec {
	client := memberURL(c.Scheme, s.Address, clientPort)
	m := engine.MemberSpec{
		Name:             s.Name,
		PeerURLs:         []string{memberURL(c.Scheme, s.Address, peerPort)},
		ClientURLs:       []string{client},
		ListenPeerURLs:   []string{memberURL(c.Scheme, allAddresses, peerPort)},
		ListenClientURLs: []string{client},
	}
	if c.Scheme == "http" && c.Layout == "etcd-member" {
		m.ListenClientURLs = append(m.ListenClientURLs, memberURL(c.Scheme, allAddresses, oldClientPort))
	}
	return m
}

func memberURL(scheme, address, port string) string {
	return scheme + "://" + net.JoinHostPort(address, port)
}

// connectTimeout is the default of the argument connect_timeout.
const connectTimeout = 10 * time.Second

// resolvePath makes a path of the inventory absolute: ~/ is the home directory
// of the operator, and a relative path begins at dir, the directory of the
// inventory.
func resolvePath(dir, path string) string {
	if path == "" {
		return ""
	}
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest)
		}
		return path
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
