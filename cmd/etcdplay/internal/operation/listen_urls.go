package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// etcd listens only on IP addresses. The inventory derives URLs to listen on from a host's address, so they may have a
// DNS name. Playbooks and their templates get these URLs as values. So the names are resolved here, and the playbook is
// bound and planned again. Only the plan says which hosts may be contacted for that: a spare need not exist yet.

// hasName reports whether etcd would refuse to listen on a URL.
func hasName(listenURL string) bool {
	host := locality.HostOf(listenURL)
	_, err := netip.ParseAddr(host)
	return err != nil && !locality.IsOwnName(host)
}

// findUnresolved returns those lists of the host's URLs to listen on that were derived and have a DNS name.
func (b *Binding) findUnresolved(h engine.HostSpec) (m engine.MemberSpec, isUnresolved bool) {
	read := b.Invocation.Installations[h.Name].Member // etcd 2 accepts names
	if slices.ContainsFunc(lists.Without(h.Member.ListenPeerURLs, read.ListenPeerURLs...), hasName) {
		m.ListenPeerURLs = h.Member.ListenPeerURLs
	}
	if slices.ContainsFunc(lists.Without(h.Member.ListenClientURLs, read.ListenClientURLs...), hasName) {
		m.ListenClientURLs = h.Member.ListenClientURLs
	}
	return m, m.ListenPeerURLs != nil || m.ListenClientURLs != nil
}

// resolveFor resolves the names of the hosts that the plan works on. It reports whether the playbook has to be
// planned again, and refuses a plan that would write a name for etcd to listen on.
func (b *Binding) resolveFor(ctx context.Context, plan *runs.Plan) (isOutdated bool, err error) {
	tasks := lists.Filter(plan.Entries, func(e runs.Entry) bool { return e.Kind == runs.TaskEntry && !e.Skipped })
	hasFailed := len(plan.Failed) > 0 // perhaps because of a name, and before its first change
	isOutdated, err = b.resolveNames(ctx, func(h engine.HostSpec) bool {
		return slices.ContainsFunc(tasks, func(e runs.Entry) bool { return e.Host == h.Name && (e.Needed || hasFailed) })
	})
	if isOutdated || err != nil {
		return isOutdated, err
	}
	var refusals []string
	for _, h := range b.Program.Hosts {
		m, isUnresolved := b.findUnresolved(h)
		isReportedByPlan := hasFailed && errors.Is(b.resolved[h.Name], conn.ErrUnreachable)
		if isUnresolved && !isReportedByPlan && writesListenURLs(tasks, h) {
			refusals = append(refusals, askForListenURLs(h, m, b.resolved[h.Name]))
		}
	}
	if len(refusals) > 0 {
		return false, refuseJob(strings.Join(refusals, "\n\n"))
	}
	return false, nil
}

// resolveNames resolves the names of the chosen hosts, each at most once. If one succeeds, it binds the playbook again.
// The URLs of all hosts with a name are noted for the run journal.
func (b *Binding) resolveNames(ctx context.Context, isChosen func(engine.HostSpec) bool) (isBoundAgain bool, err error) {
	var chosen []engine.HostSpec
	for _, h := range b.Program.Hosts {
		m, isUnresolved := b.findUnresolved(h)
		if !isUnresolved {
			continue
		}
		if b.Invocation.ListenURLs == nil {
			b.Invocation.ListenURLs = map[string]engine.MemberSpec{}
		}
		b.Invocation.ListenURLs[h.Name] = m
		if _, wasTried := b.resolved[h.Name]; !wasTried && isChosen(h) {
			chosen = append(chosen, h)
		}
	}
	type answer struct {
		member engine.MemberSpec
		err    error
	}
	answers := lists.MapParallel(chosen, func(h engine.HostSpec) (a answer) {
		a.member, a.err = b.resolveHost(ctx, h)
		return a
	})
	if b.resolved == nil {
		b.resolved = map[string]error{}
	}
	for i, a := range answers {
		if b.resolved[chosen[i].Name] = a.err; a.err == nil {
			b.Invocation.ListenURLs[chosen[i].Name], isBoundAgain = a.member, true
		}
	}
	if !isBoundAgain || ctx.Err() != nil {
		return false, ctx.Err()
	}
	return true, b.complete(b.Invocation.Installations)
}

// resolveHost returns the host's unresolved URLs with addresses. A member has to listen where the URLs that it advertises
// lead, which need not be the name by which etcdplay logs in.
func (b *Binding) resolveHost(ctx context.Context, h engine.HostSpec) (engine.MemberSpec, error) {
	m, _ := b.findUnresolved(h)
	r, err := b.newResolver(ctx, h)
	if err != nil {
		return m, err
	}
	for _, list := range []struct {
		urls       *[]string
		advertised []string
	}{{&m.ListenPeerURLs, h.Member.PeerURLs}, {&m.ListenClientURLs, h.Member.ClientURLs}} {
		if *list.urls == nil {
			continue
		}
		names := lists.Map(slices.DeleteFunc(slices.Clone(list.advertised), locality.IsOwnURL), locality.HostOf)
		addresses, err := r.resolve(ctx, cmp.Or(append(names, h.Address)...))
		if err != nil {
			return m, err
		}
		*list.urls = replaceNames(*list.urls, lists.Map(addresses, netip.Addr.String)...)
	}
	return m, nil
}

// replaceNames returns the URLs with one for each of the addresses in the place of each that has a name.
func replaceNames(urls []string, addresses ...string) (replaced []string) {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || !hasName(text) {
			replaced = lists.AppendNew(replaced, text)
			continue
		}
		for _, address := range addresses {
			at := func(host string) string { return u.Scheme + "://" + net.JoinHostPort(host, u.Port()) }
			isTaken := address == "127.0.0.1" && slices.Contains(urls, at("localhost")) // etcd would not start
			if !isTaken {
				replaced = lists.AppendNew(replaced, at(address))
			}
		}
	}
	return replaced
}

// writesListenURLs reports whether the tasks write where the host's member listens: by etcd_configure, in a text, or in
// a file whose content is known only after the member was added.
func writesListenURLs(tasks []runs.Entry, h engine.HostSpec) bool {
	named := lists.Filter(slices.Concat(h.Member.ListenPeerURLs, h.Member.ListenClientURLs), hasName)
	isAdded := false
	for _, e := range tasks {
		if !e.Needed || e.Definition == nil {
			continue
		}
		deed := e.Deed()
		isAdded = isAdded || (deed.Purpose == engine.AddsMember && deed.Member == h.Member.Name)
		configures := e.Host == h.Name && deed.Edit.SetsMember
		writesUnknownFile := len(e.Definition.Writes) > 0 && !e.Args.IsWhollyKnown()
		if configures || (isAdded && writesUnknownFile) || hasListenSetting(e.Args, named) {
			return true
		}
	}
	return false
}

// hasListenSetting reports whether a line of a text in the arguments is about listening, and has one of the URLs.
func hasListenSetting(args cty.Value, urls []string) bool {
	plain, _ := args.UnmarkDeep()
	for _, v := range cty.DeepValues(plain) {
		if v.Type() != cty.String || !v.IsKnown() || v.IsNull() {
			continue
		}
		for line := range strings.Lines(v.AsString()) {
			hasURL := slices.ContainsFunc(urls, func(u string) bool { return strings.Contains(line, u) })
			if hasURL && strings.Contains(strings.ToLower(line), "listen") {
				return true
			}
		}
	}
	return false
}

// askForListenURLs words the refusal for a host whose URLs m are unresolved. cause is nil if it was not contacted.
func askForListenURLs(h engine.HostSpec, m engine.MemberSpec, cause error) string {
	const placeholder = "IP_ADDRESS"
	why := "This job does not log in to " + h.Name + ", so it cannot resolve the name there"
	if cause != nil {
		why = cause.Error()
	}
	var lines strings.Builder
	if m.ListenPeerURLs != nil {
		fmt.Fprintf(&lines, "    listen_peer_urls   = [\"%s\"]\n", strings.Join(replaceNames(m.ListenPeerURLs, placeholder), `", "`))
	}
	if m.ListenClientURLs != nil {
		fmt.Fprintf(&lines, "    listen_client_urls = [\"%s\"]\n", strings.Join(replaceNames(m.ListenClientURLs, placeholder), `", "`))
	}
	return fmt.Sprintf("etcd listens only on IP addresses, and the address of %s is the name %s. %s. Nothing was changed.\n\n"+
		"Add these lines to the block of host %[1]s in the inventory, with the host's own address in the place of %[4]s:\n\n  member {\n%s  }",
		h.Name, h.Address, why, placeholder, lines.String())
}

// deriveEarlierListenURLs returns the URLs with which a run was planned that has not noted any: until they were resolved,
// a name stood for all addresses.
func (b *Binding) deriveEarlierListenURLs() (byHost map[string]engine.MemberSpec) {
	const allAddresses = "0.0.0.0"
	widen := func(urls []string) []string {
		urls = replaceNames(urls, allAddresses)
		return lists.Filter(urls, func(text string) bool { // etcd would not start with a second URL for the port
			sharesPort := func(other string) bool {
				return strings.HasSuffix(other, "//"+allAddresses+text[strings.LastIndexByte(text, ':'):])
			}
			return locality.HostOf(text) == allAddresses || !slices.ContainsFunc(urls, sharesPort)
		})
	}
	byHost = map[string]engine.MemberSpec{}
	for _, h := range b.Bound.Complete(b.Program.Cluster.Name, b.Invocation.Installations).Hosts(b.Program.Cluster) {
		if m, isUnresolved := b.findUnresolved(h); isUnresolved {
			byHost[h.Name] = engine.MemberSpec{ListenPeerURLs: widen(m.ListenPeerURLs), ListenClientURLs: widen(m.ListenClientURLs)}
		}
	}
	return byHost
}
