package inventory

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Facts are what a run has made of a cluster. What is empty is not known.
type Facts struct {
	Members   []string
	ID, Token string
	Version   string // of etcd, on all members
	// Before are the hosts of the members as the run began, and After those as it ended. Their client
	// URLs say whose an endpoint is.
	Before, After []engine.HostSpec
	// NewHosts are those of After that need a host block.
	NewHosts []engine.HostSpec

	TLS      *engine.TLS // the paths of this machine are absolute
	Auth     *engine.Auth
	Hosts    map[string]engine.MemberSpec // URLs and certificate files, by the name of the host
	DataDirs map[string]string            // by the name of the host

	// Created is the cluster as the run has created it; nil if it existed before. The inventory then also gets
	// the values that it has left to the hosts.
	Created *engine.Cluster
}

// Correction is an argument of the inventory that contradicts the facts.
type Correction struct {
	// Host is the host in whose member block the argument is; "" for the block of the cluster. Block is the
	// block in that one, such as "tls", or "".
	Host, Block string
	Name        string
	// Values is what the argument has to be: the elements of a list, or one string. In a Block, an empty
	// string means that the argument has to go.
	Values []string
	IsList bool
	// IsComputed is set if only a person can change the value: it is an expression, or it is in OtherFile.
	IsComputed bool
	OtherFile  string // than that of the cluster

	old       []string
	isBool    bool
	isMissing bool // the argument has to be added
	addsHost  bool // it is the address in a new host block
}

// String returns the argument as it has to be written.
func (c Correction) String() string { return c.Name + " = " + c.valueText() }

func (c Correction) valueText() string {
	switch {
	case c.IsList:
		return quoteList(c.Values)
	case c.isBool:
		return c.Values[0]
	case c.Values[0] == "":
		return "null"
	}
	return diag.Quote(c.Values[0])
}

// Path names the argument with its place: "members", "tls.ca_file", "host.node1.peer_urls".
func (c Correction) Path() string {
	path := c.Name
	if c.Block != "" {
		path = c.Block + "." + path
	}
	if c.Host != "" {
		path = "host." + c.Host + "." + path
	}
	return path
}

// Corrections returns the file that has the block of the cluster, and the arguments there that
// contradict the facts, in the order of the file. An argument that is left out needs no correction, except in
// the blocks tls, auth, certificates and server_tls, or if the run has created the cluster.
func (inv *Inventory) Corrections(cluster string, f Facts) (file string, found []Correction) {
	c := inv.clusters[cluster]
	for _, a := range sortedAttributes(c.block.Body) {
		if _, isStated := c.block.values[a.Name]; !isStated {
			continue
		}
		fix := Correction{Name: a.Name}
		switch {
		case a.Name == "id" && f.ID != "":
			fix.old, fix.Values = []string{c.stated.ID}, []string{f.ID}
		case a.Name == "token" && f.Token != "":
			fix.old, fix.Values = []string{c.stated.Token}, []string{f.Token}
		case a.Name == "data_dir" && f.commonDataDir() != "":
			fix.old, fix.Values = []string{c.stated.DataDir}, []string{f.commonDataDir()}
		case a.Name == "scheme" && f.TLS != nil:
			fix.old, fix.Values = []string{c.stated.Scheme}, []string{"https"}
		case a.Name == "members" && f.Members != nil:
			fix.old, fix.Values, fix.IsList = c.stated.Members, inOrderOf(c.stated.Members, f.Members), true
		case a.Name == "endpoints" && f.After != nil:
			fix.old, fix.Values, fix.IsList = c.stated.Endpoints, inOrderOf(c.stated.Endpoints, f.endpoints(c.stated.Endpoints)), true
		}
		if !slices.Equal(fix.old, fix.Values) {
			fix.IsComputed = fix.isComputed(a.Expr)
			found = append(found, fix)
		}
	}
	found = slices.Concat(found, inv.addToCluster(c, f), c.correctAccess(f), c.correctClientCertRule(f), c.correctVersion(f), inv.correctHosts(c, f), inv.correctDataDirs(c, f), inv.addToMembers(c, f), inv.addHosts(f))
	file = c.block.TypeRange.Filename
	for i, fix := range found {
		if h := inv.hostNamed[fix.Host]; h != nil && h.block.TypeRange.Filename != file {
			found[i].IsComputed, found[i].OtherFile = true, h.block.TypeRange.Filename
		}
	}
	return file, found
}

// inOrderOf returns the values of now in the places that they have in old. New ones take the places
// that have become free, and then follow at the end.
func inOrderOf(old, now []string) (list []string) {
	added := lists.Without(now, old...)
	for _, v := range old {
		switch {
		case slices.Contains(now, v):
			list = append(list, v)
		case len(added) > 0:
			list, added = append(list, added[0]), added[1:]
		}
	}
	return append(list, added...)
}

// endpoints returns what becomes of the stated endpoints. Those of no member stay, such as that of a
// load balancer. A new member is added if all members were listed, or in the place of one that was.
func (f Facts) endpoints(stated []string) []string {
	isListed := func(h engine.HostSpec) bool {
		return slices.ContainsFunc(stated, func(e string) bool { return isEndpointOf(e, h) })
	}
	kept := slices.DeleteFunc(slices.Clone(stated), func(e string) bool {
		owns := func(h engine.HostSpec) bool { return isEndpointOf(e, h) }
		return slices.ContainsFunc(f.Before, owns) && !slices.ContainsFunc(f.After, owns)
	})
	listsAll := !slices.ContainsFunc(f.Before, func(h engine.HostSpec) bool { return !isListed(h) })
	for _, h := range f.After {
		if !isListed(h) && len(h.Member.ClientURLs) > 0 && (listsAll || len(kept) < len(stated)) {
			kept = append(kept, h.Member.ClientURLs[0])
		}
	}
	for i, e := range kept {
		for _, h := range f.After {
			if now := f.Hosts[h.Name]; isEndpointOf(e, h) && listensWithTLS(now, e) {
				kept[i] = world.WithTLS(e)
			}
		}
	}
	return kept
}

// listensWithTLS reports whether the member listens with https on the port of a client URL.
func listensWithTLS(m engine.MemberSpec, text string) bool {
	return slices.ContainsFunc(m.ListenClientURLs, func(u string) bool { return strings.HasPrefix(u, "https:") && portOf(u) == portOf(text) })
}

// isEndpointOf reports whether the endpoint is a client URL of h, also if it has the host's address
// where that has another name.
func isEndpointOf(endpoint string, h engine.HostSpec) bool {
	e, err := url.Parse(endpoint)
	return err == nil && slices.ContainsFunc(h.Member.ClientURLs, func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && u.Port() == e.Port() && (e.Hostname() == u.Hostname() || e.Hostname() == h.Address)
	})
}

// isComputed reports whether a part of expr that has to change is more than a string.
func (c Correction) isComputed(expr hclsyntax.Expression) bool {
	if !c.IsList {
		return !isPlainString(expr)
	}
	list, ok := expr.(*hclsyntax.TupleConsExpr)
	if !ok {
		return true
	}
	for i, e := range list.Exprs {
		if !slices.Contains(c.Values, c.old[i]) && !isPlainString(e) {
			return true
		}
	}
	return false
}

func isPlainString(expr hclsyntax.Expression) bool {
	t, ok := expr.(*hclsyntax.TemplateExpr)
	return ok && t.IsStringLiteral()
}

// Correct returns the text of the file that Corrections has named, with those corrections that are not
// computed. All other bytes stay, but for the spaces that keep a comment in its column.
func Correct(text []byte, cluster string, corrections []Correction) ([]byte, error) {
	e := newEditor(text, cluster)
	for _, c := range corrections {
		if c.IsComputed {
			continue
		}
		if err := e.correct(c); err != nil {
			return nil, fmt.Errorf("argument %s: %w", c.Path(), err)
		}
	}
	return e.bytes(), nil
}
