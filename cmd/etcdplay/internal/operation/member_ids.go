package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// memberID matches an ID as etcdctl and etcd's metrics print it: 64 bits in hex, without leading zeros.
var memberID = lazyregexp.New(`^[0-9a-fA-F]{12,16}$`)

// lookupTimeout limits the survey that finds the host of a member ID.
const lookupTimeout = time.Minute

// resolveMemberIDs returns the NAME=VALUE pairs with host names in place of member IDs. A run records the names,
// because a member may be gone when the run is resumed. The cluster is asked only if there is an ID.
func (b *Binding) resolveMemberIDs(vars []string) ([]string, engine.Diagnostics) {
	cluster, err := b.Bound.Choose(b.values.Cluster)
	if err != nil {
		return vars, nil // binding reports that
	}
	survey := sync.OnceValue(func() world.Cluster {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		return b.surveyUnbound(ctx, cluster)
	})
	resolved := slices.Clone(vars)
	for i, pair := range vars {
		name, value, hasValue := strings.Cut(pair, "=")
		if !hasValue || !b.takesHosts(name) {
			continue
		}
		hosts := strings.Split(value, ",")
		for j, word := range hosts {
			if !memberID.MatchString(word) || slices.Contains(b.Bound.HostNames(), word) {
				continue
			}
			hosts[j], err = findHostOfMember(survey(), word)
			if err != nil {
				return nil, engine.Diagnostics{diag.Bare(diag.UnknownHost, "Unknown host", "--var %s: %v.", name, err)}
			}
		}
		resolved[i] = name + "=" + strings.Join(hosts, ",")
	}
	return resolved, nil
}

func (b *Binding) takesHosts(variable string) bool {
	return slices.ContainsFunc(b.playbook.Variables(), func(v hcl.Variable) bool { return v.Name == variable && TakesHosts(v) })
}

// TakesHosts reports whether the value of a variable is one host or several.
func TakesHosts(v hcl.Variable) bool { return v.Type == "host" || v.Type == "list(host)" }

func findHostOfMember(c world.Cluster, id string) (string, error) {
	m := c.Member(strings.TrimLeft(strings.ToLower(id), "0"))
	switch {
	case !c.Known:
		return "", fmt.Errorf("%s looks like a member ID, but the member list cannot be read to find its host. Use the name of the host", id)
	case m == nil:
		known := lists.Map(c.Members, func(m world.Member) string { return m.ID + " (" + cmp.Or(m.Host, m.Label()) + ")" })
		return "", fmt.Errorf("%s is neither a host of the inventory nor the ID of a member. The members are %s", id, prose.List(known))
	case m.Host == "":
		return "", fmt.Errorf("member %s has the peer URL %s, and no host of the inventory has that address. Add a host block with it", id, strings.Join(m.PeerURLs, ", "))
	}
	return m.Host, nil
}
