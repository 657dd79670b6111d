package operation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// resolver finds the addresses that a DNS name stands for on one host.
type resolver struct {
	host      string
	isSandbox bool           // it has a loopback address of its own
	own       []netip.Prefix // its addresses, each with the size of its network
	others    []netip.Addr   // on which the other members listen for peers

	here      lookup
	elsewhere []lookup // on the hosts of the other members, and on this machine
}

// lookup returns the addresses of a name, as one machine sees them.
type lookup func(ctx context.Context, name string) ([]netip.Addr, error)

func (b *Binding) newResolver(ctx context.Context, h engine.HostSpec) (*resolver, error) {
	r := &resolver{host: h.Name, isSandbox: h.Connection.Kind == "sandbox", here: b.lookUpOn(h)}
	const script = `PATH=$PATH:/usr/sbin:/sbin; ip -o addr show | awk '{print $4}' | grep . || hostname -I`
	said, err := b.query(ctx, h, "sh", "-c", script)
	if err != nil {
		return nil, err
	}
	r.own = parsePrefixes(string(said.Stdout))
	for _, other := range b.Program.Hosts {
		if other.Name == h.Name || !slices.Contains(b.Program.Cluster.Members, other.Name) {
			continue
		}
		for _, u := range other.Member.ListenPeerURLs {
			if address, err := netip.ParseAddr(locality.HostOf(u)); err == nil && address.IsGlobalUnicast() {
				r.others = append(r.others, address)
			}
		}
		if _, answers := b.Invocation.Installations[other.Name]; answers {
			r.elsewhere = append(r.elsewhere, b.lookUpOn(other))
		}
	}
	r.elsewhere = append(r.elsewhere, func(ctx context.Context, name string) ([]netip.Addr, error) {
		found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
		return lists.Map(found, netip.Addr.Unmap), err
	})
	return r, nil
}

func (b *Binding) query(ctx context.Context, h engine.HostSpec, argv ...string) (conn.Result, error) {
	host, err := b.Hosts.HostForPlan(ctx, h)
	if err != nil {
		return conn.Result{}, fmt.Errorf("etcdplay cannot log in to %s to resolve it: %w", h.Name, err)
	}
	return host.Query(ctx, conn.Command{Argv: argv, Brief: true})
}

// lookUpOn resolves names as other programs on the host do, also by its /etc/hosts.
func (b *Binding) lookUpOn(h engine.HostSpec) lookup {
	return func(ctx context.Context, name string) ([]netip.Addr, error) {
		if address, err := netip.ParseAddr(name); err == nil {
			return []netip.Addr{address}, nil
		}
		said, err := b.query(ctx, h, "sh", "-c", `getent ahosts "$1"`, "sh", name)
		return lists.AppendNew(nil, lists.Map(parsePrefixes(string(said.Stdout)), netip.Prefix.Addr)...), err
	}
}

// parsePrefixes returns the addresses among the words of a text. One without a network size stands for itself.
func parsePrefixes(text string) (all []netip.Prefix) {
	for word := range strings.FieldsSeq(text) {
		if prefix, err := netip.ParsePrefix(word); err == nil {
			all = append(all, prefix)
		} else if address, err := netip.ParseAddr(word); err == nil {
			all = append(all, netip.PrefixFrom(address, address.BitLen()))
		}
	}
	return all
}

// resolve returns at most one address of IPv4 and one of IPv6 that other machines can reach. If the host takes the name for
// loopback, that address follows: programs there connect to it, and so does etcdplay through the host's sshd.
func (r *resolver) resolve(ctx context.Context, name string) ([]netip.Addr, error) {
	found, err := r.here(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, r.explain("%s cannot resolve %s", r.host, name)
	case r.isSandbox:
		return found[:1], nil
	}
	if chosen := r.choose(found); chosen != nil {
		return chosen, nil
	}
	// A host often has a view of its own name that nobody shares: 127.0.1.1 on Debian, or all its addresses.
	for _, lookUp := range r.elsewhere {
		seen, _ := lookUp(ctx, name) // the error below has what the host itself says
		chosen := r.choose(seen)
		if chosen == nil {
			continue
		}
		if loopback := lists.Filter(found, netip.Addr.IsLoopback); len(loopback) > 0 {
			chosen = append(chosen, slices.MinFunc(loopback, netip.Addr.Compare)) // one of IPv4, if there is one
		}
		return chosen, nil
	}
	why := "which the host does not have, as behind NAT"
	switch {
	case len(r.listUsable(found)) > 0:
		why = "and it is not clear which of these the cluster uses"
	case found[0].IsLoopback():
		why = "which other machines cannot reach"
	}
	return nil, r.explain("On %s, %s resolves to %s, %s", r.host, name, listAddresses(found), why)
}

// explain adds the addresses among which the operator can choose.
func (r *resolver) explain(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	if own := lists.Filter(lists.Map(r.own, netip.Prefix.Addr), netip.Addr.IsGlobalUnicast); len(own) > 0 && !r.isSandbox {
		text += ". The host has " + listAddresses(own)
	}
	return errors.New(text)
}

func listAddresses(all []netip.Addr) string { return prose.List(lists.Map(all, netip.Addr.String)) }

// listUsable returns those of the addresses that the host has, and that other machines can reach.
func (r *resolver) listUsable(found []netip.Addr) []netip.Prefix {
	return lists.Filter(r.own, func(p netip.Prefix) bool { return p.Addr().IsGlobalUnicast() && slices.Contains(found, p.Addr()) })
}

// choose returns nil if none of the addresses is usable, or if the other members do not show which one is meant.
func (r *resolver) choose(found []netip.Addr) []netip.Addr {
	candidates := r.listUsable(found)
	inNetworkOfOthers := func(p netip.Prefix) bool { return slices.ContainsFunc(r.others, p.Contains) }
	inFamilyOfOthers := func(p netip.Prefix) bool {
		return slices.ContainsFunc(r.others, func(a netip.Addr) bool { return a.Is4() == p.Addr().Is4() })
	}
	for _, isPreferred := range []func(netip.Prefix) bool{inNetworkOfOthers, inFamilyOfOthers} {
		if preferred := lists.Filter(candidates, isPreferred); len(preferred) > 0 {
			candidates = preferred
		}
	}
	chosen := lists.AppendNew(nil, lists.Map(candidates, netip.Prefix.Addr)...)
	if lists.Count(chosen, netip.Addr.Is4) > 1 || lists.Count(chosen, netip.Addr.Is6) > 1 {
		return nil
	}
	return chosen
}
