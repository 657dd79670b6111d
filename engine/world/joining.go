package world

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
)

// MayJoin is Q16: whether a member may start with this --name, --initial-cluster
// ("a=u,b=u") and --initial-cluster-state. If they do not match the member list,
// etcd exits or starts a separate cluster.
func (c *Cluster) MayJoin(name, initialCluster, state string) Verdict {
	v := Verdict{Checks: []Check{c.checkIdentity()}}
	if !v.OK() {
		return v
	}
	q := Check{ID: "Q16", Help: "render the configuration from the results of etcd_member_add"}
	given, err := ParseInitialCluster(initialCluster)
	switch {
	case err != nil:
		q.Text = err.Error()
	case state != "existing":
		q.Text = fmt.Sprintf("initial-cluster-state is %q, but a member joins with \"existing\"", state)
	default:
		q.Text = c.findMismatch(name, given)
	}
	if q.Text == "" {
		q.Holds, q.Help = true, ""
		q.Text = fmt.Sprintf("the initial cluster matches the member list (%s)", prose.Count(len(c.Members), "member"))
	}
	return Verdict{Checks: append(v.Checks, q)}
}

// CheckOwnName is the part of Q16 that needs no member list: the initial cluster has the
// member's own name. An empty name is not checked.
func CheckOwnName(name, initialCluster string) Check {
	q := Check{ID: "Q16", Text: "the initial cluster has the member's own name " + name}
	given, err := ParseInitialCluster(initialCluster)
	switch {
	case err != nil:
		q.Text = err.Error()
	case name != "" && given[name] == nil:
		q.Text = "the initial cluster does not have the member's own name " + name
	default:
		q.Holds = true
		return q
	}
	q.Help = "render the configuration from the results of etcd_member_add, or from the inventory"
	return q
}

// findMismatch says how the given initial cluster differs from the member list; ""
// if it matches.
func (c *Cluster) findMismatch(name string, given map[string][]string) string {
	if given[name] == nil {
		return "the initial cluster does not have the member's own name " + name
	}
	if len(given) != len(c.Members) {
		return fmt.Sprintf("the initial cluster has %s, but the member list has %d", prose.Count(len(given), "member"), len(c.Members))
	}
	for _, m := range c.Members {
		found := ""
		for n, urls := range given {
			if sameURLs(urls, m.PeerURLs) {
				found = n
			}
		}
		switch {
		case found == "":
			return fmt.Sprintf("the initial cluster has no member with the peer URLs of %s (%s)", m.labelWithID(), strings.Join(m.PeerURLs, ","))
		case m.Name != "" && m.Name != found && m.ID != found:
			return fmt.Sprintf("the initial cluster gives member %s the name %q", m.labelWithID(), found)
		}
	}
	return ""
}

// ParseInitialCluster parses the value of --initial-cluster into peer URLs by name, as etcd does: it skips
// empty entries, and blanks around a URL. An error names the first mistake.
func ParseInitialCluster(text string) (map[string][]string, error) {
	given := map[string][]string{}
	owner := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		name, u, ok := strings.Cut(part, "=")
		if parsed, err := url.Parse(strings.TrimSpace(u)); err == nil {
			u = parsed.String()
		}
		switch {
		case part == "" && strings.Trim(text, ",") != "":
			continue
		case !ok || name == "" || u == "":
			return nil, fmt.Errorf("the initial cluster has %q, which is not name=url", part)
		case owner[u] != "":
			return nil, fmt.Errorf("the initial cluster gives the peer URL %s to both %s and %s", u, owner[u], name)
		}
		owner[u] = name
		given[name] = append(given[name], u)
	}
	return given, nil
}

func sameURLs(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// MayConfigure is Q17: the configuration of a member of a running cluster does not
// set initial-cluster-state=new. Otherwise a member that loses its data directory
// starts a separate, empty cluster. state is the setting's value; "" if it is absent,
// which means "new" to etcd.
func (c *Cluster) MayConfigure(state string) Verdict {
	if !c.Known || len(c.Members) == 0 {
		return Verdict{} // no cluster is running, so a new one is no second one
	}
	q := Check{ID: "Q17", Holds: state != "" && state != "new", Text: "the configuration does not set initial-cluster-state=new"}
	if !q.Holds {
		q.Text = "the configuration sets initial-cluster-state=new, but the cluster is already running"
		if state == "" {
			q.Text = "the configuration has no initial-cluster-state, which means \"new\", but the cluster is already running"
		}
		q.Help = "write \"existing\": with \"new\", a member that loses its data starts a separate, empty cluster"
	}
	return Verdict{Checks: []Check{q}}
}

// MayStartNew is the part of Q17 for a start without data: beside a running cluster, a
// member that has not run yet must not create a new one. state is as for MayConfigure.
func (c *Cluster) MayStartNew(host, unit, state string, data Data) Verdict {
	if !data.Known || data.Present || c.isOtherUnit(host, unit) {
		return Verdict{}
	}
	if m := c.OnHost(host); m != nil && m.Name != "" {
		return Verdict{} // one of the first members, which all start with "new", or else Q20 refuses it
	}
	return c.MayConfigure(state)
}

// UnitOn returns the unit that the member on a host runs as; "" if it is not known.
func (c *Cluster) UnitOn(host string) string {
	if unit, ok := c.Units[host]; ok {
		return unit
	}
	return c.Unit
}
