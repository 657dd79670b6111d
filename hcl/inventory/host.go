package inventory

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

var nameForm = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$`)

// readName returns the label of a block. It reports labels that cannot be used
// in texts, paths and references, and those that another block of the type has.
func (r *reader) readName(b *hclsyntax.Block) (string, bool) {
	what := b.Type
	if len(b.Labels) != 1 {
		r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(b), placeOf(b), "Write %s \"NAME\" { ... }.", what)
		return "", false
	}
	name := b.Labels[0]
	if !nameForm.MatchString(name) || len(name) > 253 {
		r.add(diag.BadName, "Invalid name", b.LabelRanges[0], diag.Place{In: what},
			"%s is not a valid name for a %s. Use letters, digits, dots and dashes, begin and end with a letter or a digit, and use at most 253 characters. A name with other letters must be in its xn-- form.", quoted(name), what)
		return "", false
	}
	if other, taken := r.namedAt[what+" "+name]; taken {
		r.add(diag.DuplicateName, "Duplicate "+what+" name", headerRangeOf(b), placeOf(b), "There is already a %s %q at %s.", what, name, r.describeLine(other))
		return "", false
	}
	r.namedAt[what+" "+name] = *diag.Range(headerRangeOf(b))
	return name, true
}

func hostFields() []field {
	return []field{
		{name: "address", ty: cty.String, required: true, doc: "The IP address or DNS name of the host, without a port."},
		{name: "labels", ty: cty.Map(cty.String), check: checkLabel, def: "none", doc: "Free-form labels of the host, for use in playbooks."},
	}
}

func checkLabel(s string) string {
	if strings.ContainsFunc(s, func(c rune) bool { return c < 0x20 || c == 0x7f }) {
		return quoted(s) + " contains a control character, which is not allowed in a label."
	}
	return ""
}

func (r *reader) readHost(b *hclsyntax.Block) {
	place := placeOf(b)
	if slices.Equal(b.Labels, []string{Localhost}) {
		r.add(diag.DuplicateName, "Reserved name", b.LabelRanges[0], place,
			"localhost is always the machine that runs etcdplay. Give this host another name.")
		return
	}
	name, ok := r.readName(b)
	if !ok {
		return
	}
	o := r.readBlock(b, place, hostFields(), "connection", "member")
	h := &host{block: o}
	h.spec = engine.HostSpec{
		Name:       name,
		Address:    o.stringOr("address", ""),
		Labels:     map[string]string{},
		Connection: r.connectionOf(o),
		Range:      *diag.Range(headerRangeOf(b)),
	}
	if _, ok := o.values["address"]; ok {
		if problem := addressProblem(h.spec.Address); problem != "" {
			r.add(diag.BadAddress, "Invalid address", o.ranges["address"], place, "%s", problem)
			h.spec.Address = ""
		}
	}
	if labels, ok := o.values["labels"]; ok {
		for k, v := range labels.AsValueMap() {
			h.spec.Labels[k] = v.AsString()
		}
	}
	if in := findBlock(o.Body, "member"); in != nil {
		r.readMember(in, h)
	}
	r.hosts = append(r.hosts, h)
	r.hostNamed[name] = h
}

// urlList is an argument of a member block that takes URLs.
type urlList struct {
	name     string
	listen   bool // whether the member listens on these URLs
	def, doc string
}

func urlLists() []urlList {
	return []urlList{
		{"peer_urls", false, "read from the host; else derived from another member; else the address of the host with port 2380", "The URLs at which other members reach this member. They must be different for each member."},
		{"client_urls", false, "read from the host; else derived from another member; else the address of the host with port 2379", "The URLs at which clients reach this member."},
		{"listen_peer_urls", true, "read from the host; else derived from another member; else 0.0.0.0 with port 2380, unless all other members state narrower ones", "The URLs on which this member listens for other members."},
		{"listen_client_urls", true, "read from the host; else derived from another member; " +
			"else the address of the host with port 2379 (a DNS name is resolved on the host) and, with layout etcd-member and http, also 0.0.0.0 with port 4001", "The URLs on which this member listens for clients."},
	}
}

func memberFields() []field {
	fields := []field{{name: "name", ty: cty.String, check: checkMemberName, def: "read from the host; else the name of the host", doc: "The name of the member in etcd."}}
	for _, l := range urlLists() {
		fields = append(fields, field{name: l.name, ty: cty.List(cty.String), def: l.def, doc: l.doc})
	}
	fields = append(fields, setupFields()...)
	return append(fields, settingsField("Further settings of this member, which take precedence over those of the cluster block", "member"))
}

func (r *reader) readMember(b *hclsyntax.Block, h *host) {
	if len(b.Labels) > 0 {
		r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(b), h.block.place, "Write member { name = ... }, without a label.")
	}
	o := r.readBlock(b, h.block.place, memberFields(), "server_tls")
	for _, in := range b.Body.Blocks {
		if in.Type == "server_tls" {
			h.spec.Member.ServerTLS, h.serverTLSRule = r.readServerTLS(in, h.block.place)
		}
	}
	h.member, h.spec.Unit = o, o.stringOr("unit", "")
	r.checkDataDir(o)
	h.spec.Settings = r.readSettings(o)
	h.spec.Member = engine.MemberSpec{
		ServerTLS:        h.spec.Member.ServerTLS,
		Name:             o.stringOr("name", ""),
		PeerURLs:         o.stringList("peer_urls"),
		ClientURLs:       o.stringList("client_urls"),
		ListenPeerURLs:   o.stringList("listen_peer_urls"),
		ListenClientURLs: o.stringList("listen_client_urls"),
	}
	for _, l := range urlLists() {
		list := o.stringList(l.name)
		if _, written := o.values[l.name]; written && len(list) == 0 {
			r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges[l.name], o.place, "Argument %q: the list is empty. Remove the argument to use the default.", l.name)
		}
		for i, u := range list {
			if problem := memberURLProblem(u, l.listen || isWildcard(u)); problem != "" {
				r.add(diag.BadMemberURL, "Unsuitable URL", o.elementRange(l.name, i), o.place, "Argument %q: %s", l.name, problem)
			}
		}
	}
}

func checkMemberName(s string) string {
	switch {
	case s == "":
		return "the name is empty."
	case strings.ContainsFunc(s, func(c rune) bool { return c < 0x20 || c == 0x7f }):
		return quoted(s) + " is not a valid name for a member, because it has a control character. Correct the name in the settings of etcd too."
	case strings.ContainsAny(s, "=, "):
		return quoted(s) + " is not a valid name for a member. Spaces and the characters = and , are not allowed, since --initial-cluster uses them as separators."
	}
	return ""
}

// argumentRange returns the range of the i-th element of an argument of the
// host or of its member, or that of the host's header if the argument is
// missing.
func (h *host) argumentRange(name string, i int) hcl.Range {
	if h.member != nil {
		if _, ok := h.member.Body.Attributes[name]; ok {
			return h.member.elementRange(name, i)
		}
	}
	return h.block.elementRange(name, i)
}
