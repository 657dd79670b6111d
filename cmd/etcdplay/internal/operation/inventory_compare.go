package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/export/snapshot"
)

// hostPatience limits each reading of the members' hosts for a comparison.
const hostPatience = 10 * time.Second

// Comparison is the live cluster, compared with its inventory. init --update and abort both edit the inventory by it.
type Comparison struct {
	Live world.Cluster
	// Succession explains why Live has another ID than the inventory; nil if it has not. For IsProven, see snapshot.ExplainID.
	Succession *snapshot.Succession
	IsProven   bool
	// Hosts are the inventory's hosts that have a voter. NewHosts are for the voters that have no host block.
	Hosts, NewHosts []engine.HostSpec
	// Vacated are the hosts that the inventory lists as members, and that have no member.
	Vacated []string
	// Skipped has a sentence for each member that the inventory lacks, and that cannot be added.
	Skipped []string
	// Unread says why one of Hosts was not read.
	Unread map[string]error

	listed    []engine.HostSpec
	installed map[string]engine.Installation
}

// Compare reads the cluster of l, whose inventory has these hosts. It refuses a cluster with another ID than the
// inventory's, unless the hosts record a restore or an undo that explains the ID.
func Compare(ctx context.Context, l engine.Look, hosts []engine.HostSpec) (*Comparison, error) {
	live, isOther, err := findLive(ctx, l, hosts)
	if err != nil {
		return nil, err
	}
	c := &Comparison{Live: live, listed: site.MemberHosts(l.Cluster, hosts)}
	c.sortMembers(l.Cluster.Members, hosts)
	c.readInstallations(ctx, l)
	if isOther {
		err = c.explainID(ctx, l, hosts)
	}
	return c, err
}

// findLive prefers the cluster with the inventory's ID, which may have moved to the other hosts.
func findLive(ctx context.Context, l engine.Look, hosts []engine.HostSpec) (live world.Cluster, isOther bool, err error) {
	survey := func(id string, endpoints []string) world.Cluster {
		asking := l.Apart(&engine.Kept{}) // a token of one cluster is not valid in another
		asking.Cluster.ID = id
		defer asking.Kept.Close()
		return tasks.Survey(ctx, asking, endpoints)
	}
	live = survey(l.Cluster.ID, l.Cluster.Endpoints)
	if !hasQuorum(live) && l.Cluster.ID != "" {
		other := survey("", l.Cluster.Endpoints)
		if hasQuorum(other) {
			return other, other.ID != l.Cluster.ID, nil
		}
		others := lists.Filter(hosts, func(h engine.HostSpec) bool { return !slices.Contains(l.Cluster.Members, h.Name) })
		elsewhere := lists.FlatMap(others, func(h engine.HostSpec) []string { return h.Member.ClientURLs })
		if !live.Known && len(elsewhere) > 0 {
			if moved := survey(l.Cluster.ID, elsewhere); hasQuorum(moved) {
				return moved, false, nil
			}
		}
	}
	if live.Known {
		return live, false, nil
	}
	err = fmt.Errorf("cannot compare the inventory with the cluster: %s. To find the cause, run %s", strings.TrimSuffix(live.Why, "."), advice.Inline("check"))
	if live.Refused {
		return live, false, engine.Tag(err, conn.ErrRefused)
	}
	return live, false, engine.Tag(err, conn.ErrUnreachable)
}

// HasQuorum reports whether the cluster serves, so that its member list is current.
func (c *Comparison) HasQuorum() bool { return hasQuorum(c.Live) }

// hasQuorum needs only one healthy voter, because that has answered a linearizable read.
func hasQuorum(c world.Cluster) bool { return c.Known && c.Budget().Healthy > 0 }

func (c *Comparison) sortMembers(listed []string, hosts []engine.HostSpec) {
	c.Vacated = lists.Filter(listed, func(host string) bool { return c.Live.OnHost(host) == nil })
	c.Hosts = lists.Filter(hosts, func(h engine.HostSpec) bool {
		m := c.Live.OnHost(h.Name)
		return m != nil && hasJoined(*m)
	})
	for _, m := range c.Live.Members {
		var err error
		switch {
		case slices.Contains(listed, m.Host):
		case !hasJoined(m):
			err = errors.New("it is a learner or has never started")
		case m.Host == "":
			err = c.addHost(m, hosts)
		}
		if err != nil {
			c.Skipped = append(c.Skipped, fmt.Sprintf("Member %s at %s is not added, because %v.", m.Label(), prose.List(m.PeerURLs), err))
		}
	}
}

func hasJoined(m world.Member) bool { return !m.Learner && m.Name != "" }

// addHost describes the host of a member as init does.
func (c *Comparison) addHost(m world.Member, known []engine.HostSpec) error {
	member := engine.MemberSpec{Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs}
	drafted, err := inventory.Draft{Name: "etcd", Members: []engine.MemberSpec{member}}.Hosts()
	if err != nil || world.IsLocalhost(drafted[0].Address) {
		return errors.New("its URLs do not show its host. Write a host block for it")
	}
	host := drafted[0]
	namesake := lists.Find(slices.Concat(known, c.NewHosts), func(h engine.HostSpec) bool { return h.Name == host.Name || h.Member.Name == m.Name })
	if namesake != nil {
		c.Vacated = lists.Without(c.Vacated, namesake.Name)
		return fmt.Errorf("host %s has its name, but the peer URL %s. If the member's address has changed, correct that host block",
			namesake.Name, prose.List(namesake.Member.PeerURLs))
	}
	c.NewHosts = append(c.NewHosts, host)
	return nil
}

func (c *Comparison) readInstallations(ctx context.Context, l engine.Look) {
	ctx, cancel := context.WithTimeout(ctx, hostPatience)
	defer cancel()
	c.installed, c.Unread = site.ReadInstallations(ctx, c.Hosts, hostPatience, func(ctx context.Context, h engine.HostSpec) (engine.Installation, error) {
		r, err := l.At(ctx, h.Name)
		if err != nil {
			return engine.Installation{}, err
		}
		return etcdunit.FindInstallation(ctx, r, l.Cluster.On(h.Name).Unit)
	})
}

// explainID sets Succession. If the hosts do not record which cluster a restore has replaced, the rule of timers and
// recorders decides: each member has to have a name that the inventory knows.
func (c *Comparison) explainID(ctx context.Context, l engine.Look, hosts []engine.HostSpec) error {
	recorded, unread := c.readSuccessions(ctx, l)
	c.Succession, c.IsProven = snapshot.ExplainID(recorded, l.Cluster.ID, c.Live.ID)
	names := lists.Map(hosts, func(h engine.HostSpec) string { return h.Member.Name })
	if c.Succession != nil && (c.IsProven || timers.HasOnlyMembers(c.Live, names)) {
		return nil
	}
	return exit.Refusef("The members that answer belong to cluster %s, but the inventory has the ID %s. No restore or undo that explains this was found on the hosts.%s "+
		"Check the addresses in the inventory, and run %s. If you are sure that this is the right cluster, set id = %[1]q yourself.",
		c.Live.ID, l.Cluster.ID, unread, advice.Inline("check"))
}

// readSuccessions returns what all hosts record, and a sentence for each host that was not read.
func (c *Comparison) readSuccessions(ctx context.Context, l engine.Look) (all []snapshot.Succession, unread string) {
	ctx, cancel := context.WithTimeout(ctx, hostPatience)
	defer cancel()
	type answer struct {
		found []snapshot.Succession
		err   error
	}
	answers := lists.MapParallel(c.Hosts, func(h engine.HostSpec) answer {
		if err := c.Unread[h.Name]; err != nil {
			return answer{err: err}
		}
		r, err := l.At(ctx, h.Name)
		if err != nil {
			return answer{err: err}
		}
		found, err := snapshot.ReadSuccessions(ctx, r, cmp.Or(c.installed[h.Name].DataDir, l.Cluster.On(h.Name).DataDir))
		return answer{found, err}
	})
	for i, a := range answers {
		all = append(all, a.found...)
		if a.err != nil {
			unread += fmt.Sprintf(" Host %s could not be read. %s", c.Hosts[i].Name, exit.Sentence(a.err))
		}
	}
	return all, unread
}

// Token returns the token in the settings of most hosts that have one; "" if there is no such majority. A member that
// has joined by an outdated inventory has an older token.
func (c *Comparison) Token() string {
	tokens := lists.Without(lists.Map(c.Hosts, func(h engine.HostSpec) string { return c.installed[h.Name].Token }), "")
	for _, token := range tokens {
		if 2*len(lists.Without(tokens, token)) < len(tokens) {
			return token
		}
	}
	return ""
}

// facts returns the ID, the token and the members, of which none is removed.
func (c *Comparison) facts() inventory.Facts {
	f := inventory.Facts{Token: c.Token(), Before: c.listed, NewHosts: c.NewHosts}
	if c.Succession != nil {
		f.ID = c.Live.ID
	}
	for _, h := range slices.Concat(c.listed, c.Hosts, c.NewHosts) {
		if !slices.Contains(f.Members, h.Name) {
			f.Members = append(f.Members, h.Name)
			f.After = append(f.After, h)
		}
	}
	return f
}

// PrepareEdit returns the edit that gives a cluster of the inventory at path its ID, its token and its further members.
func (c *Comparison) PrepareEdit(inv *inventory.Inventory, path, cluster, stateDir string) *InventoryEdit {
	return inventoryFile{path: path, cluster: cluster, bound: inv, state: stateDir, onlyAdds: true}.prepareEdit(c.facts())
}
