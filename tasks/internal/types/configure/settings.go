package configure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// setting is a setting that the member needs. An empty value removes it.
type setting struct{ flag, value string }

// impliedFlags are the settings of the membership that are not written if etcd's default is the wanted value.
var impliedFlags = []string{
	"name", "listen-peer-urls", "listen-client-urls", "initial-advertise-peer-urls", "advertise-client-urls",
	"initial-cluster-state", "initial-cluster-token",
}

// writtenIn returns the settings of a configuration without etcd's defaults.
func writtenIn(c *etcdunit.Configuration) nextstart.ValueOf {
	return func(flag string) string {
		value, _ := c.Value(flag)
		return value
	}
}

// settings returns the further settings by the name of their flag.
func (a args) settings() map[string]string { return nextstart.KeyByFlag(a.Settings) }

// checkSpaces refuses a free text with spaces at its ends, which settings would remove. A final line break is what
// a command prints after its output.
func (a args) checkSpaces() error {
	for _, name := range slices.Sorted(maps.Keys(a.Settings)) {
		value := strings.TrimRight(a.Settings[name], "\r\n")
		if etcdflags.KindOf(etcdflags.Name(name)) == etcdflags.Text && value != strings.TrimSpace(value) {
			return &engine.ArgError{Arg: "settings", Text: fmt.Sprintf("The value of %s begins or ends with a space, which not every kind of file can hold. Remove it.", name)}
		}
	}
	return nil
}

// configure gives the member its settings, and returns the flags whose values differed. Those
// that are as wanted are not touched.
func (a args) configure(ctx context.Context, cluster engine.Cluster, c *etcdunit.Configuration) (changed []string, err error) {
	var all []setting
	if a.Member != nil {
		all = a.membership(cluster, c)
	}
	file, _ := c.Value("config-file")
	settings := a.settings()
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		s := setting{flag, settings[flag]}
		if s.value != "" {
			if why := etcdflags.WhyNoKey(a.version(), flag); why != "" && file != "" {
				return nil, errors.New(why)
			}
			if s.value, err = spell(s.flag, s.value, file != ""); err != nil {
				return nil, err
			}
		}
		all = append(all, s)
	}
	for _, s := range all {
		have, ok := c.Value(s.flag)
		isImplied := !ok && slices.Contains(impliedFlags, s.flag) && etcdflags.Effective(writtenIn(c), s.flag) == s.value
		switch {
		case s.value == "" && !ok, s.value != "" && ok && nextstart.IsEqual(s.flag, have, s.value, file != ""), isImplied:
			continue
		case s.value == "":
			err = c.Remove(ctx, s.flag)
		default:
			if err = checkListenable(s.flag, s.value); err == nil {
				err = c.Set(ctx, s.flag, s.value)
			}
		}
		if err != nil {
			return nil, err
		}
		changed = append(changed, s.flag)
	}
	return changed, nil
}

// membership returns the settings of the membership that the member needs, in the order in
// which new settings are added.
func (a args) membership(cluster engine.Cluster, c *etcdunit.Configuration) (all []setting) {
	add := func(flag, value string) {
		if value != "" {
			all = append(all, setting{flag, value})
		}
	}
	m := a.Member
	add("name", m.Name)
	peers, _ := c.Value("listen-peer-urls")
	clients, _ := c.Value("listen-client-urls")
	add("listen-peer-urls", listenOn(peers, m.ListenPeerURLs))
	add("listen-client-urls", listenOn(clients, m.ListenClientURLs))
	add("initial-advertise-peer-urls", strings.Join(m.PeerURLs, ","))
	add("advertise-client-urls", strings.Join(m.ClientURLs, ","))
	if a.InitialCluster != nil {
		for _, flag := range c.Flags() {
			if strings.HasPrefix(flag, "discovery") { // etcd refuses both
				all = append(all, setting{flag, ""})
			}
		}
		add("initial-cluster", *a.InitialCluster)
	}
	add("initial-cluster-state", plans.ValueOr(a.State, ""))
	if !a.Moves {
		add("initial-cluster-token", plans.ValueOr(a.Token, cluster.Token))
	}
	t := plans.ValueOr(m.ServerTLS, etcdclient.ViaTLS{}) // the certificate files that the inventory states
	add("cert-file", plans.ValueOr(t.CertFile, ""))
	add("key-file", plans.ValueOr(t.KeyFile, ""))
	add("trusted-ca-file", plans.ValueOr(t.CAFile, ""))
	add("peer-cert-file", plans.ValueOr(t.PeerCertFile, ""))
	add("peer-key-file", plans.ValueOr(t.PeerKeyFile, ""))
	add("peer-trusted-ca-file", plans.ValueOr(t.PeerCAFile, ""))
	if t.ClientCertAuth {
		add("client-cert-auth", "true")
	}
	if t.PeerClientCertAuth {
		add("peer-client-cert-auth", "true")
	}
	return all
}

// listenOn returns the URLs to listen on: those that are set, if they include the wanted
// ones, else the wanted ones and the local ones that are set. Health checks and programs
// on the host may use the local ones.
func listenOn(have string, want []string) string {
	set := nextstart.SplitList(have)
	if left := withoutEndedHTTP(set, want); len(left) < len(set) {
		set, have = left, strings.Join(left, ",")
	}
	missing := func(u string) bool {
		return !slices.ContainsFunc(set, func(by string) bool { return covers(by, u) })
	}
	if len(want) == 0 || !slices.ContainsFunc(want, missing) {
		return have
	}
	all := slices.Clone(want)
	for _, s := range set {
		u, err := url.Parse(s)
		local := err == nil && world.IsLocalhost(u.Hostname())
		if local && !slices.ContainsFunc(want, func(by string) bool { return sharesPort(by, u) }) {
			all = append(all, s)
		}
	}
	return strings.Join(all, ",")
}

// withoutEndedHTTP returns set without the http that a host has kept from the time before the cluster had only
// https: all of it if set has no https, else that on a port with both. Other http URLs are there on purpose.
func withoutEndedHTTP(set, want []string) []string {
	isHTTP := func(u string) bool { return strings.HasPrefix(u, "http://") }
	isHTTPS := func(u string) bool { return strings.HasPrefix(u, "https://") }
	if !slices.ContainsFunc(want, isHTTPS) || slices.ContainsFunc(want, isHTTP) {
		return set
	}
	return slices.DeleteFunc(slices.Clone(set), func(u string) bool {
		return isHTTP(u) && (slices.Contains(set, world.WithTLS(u)) || !slices.ContainsFunc(set, isHTTPS))
	})
}

// covers reports whether a member that listens on by also listens on want.
func covers(by, want string) bool {
	b, err := url.Parse(by)
	w, err2 := url.Parse(want)
	return err == nil && err2 == nil && b.Scheme == w.Scheme && sharesPort(by, w)
}

// sharesPort reports whether listening on both URLs would fail, since they have the same
// port of the same address.
func sharesPort(by string, u *url.URL) bool {
	b, err := url.Parse(by)
	return err == nil && b.Port() == u.Port() && (isWildcard(b) || b.Hostname() == u.Hostname())
}

func isWildcard(u *url.URL) bool {
	return slices.Contains([]string{"0.0.0.0", "::", ""}, u.Hostname())
}
