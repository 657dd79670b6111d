package inventory

import (
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
)

// model is a member whose settings are the pattern for a host that has none, or
// whose settings could not be read.
type model struct {
	host   engine.HostSpec
	member engine.MemberSpec
	// common are the files that several members have under the same name, which is
	// therefore not the name of a host.
	common map[string]bool
}

// newModel returns the member on the host h as a model. found has the
// installations of the members' hosts.
func newModel(h engine.HostSpec, members []string, found map[string]engine.Installation) *model {
	m := &model{host: h, member: readMember(h, found[h.Name].Member), common: map[string]bool{}}
	for _, name := range members {
		if tls := found[name].Member.ServerTLS; name != h.Name && tls != nil {
			for _, file := range []string{tls.CertFile, tls.KeyFile, tls.CAFile, tls.PeerCertFile, tls.PeerKeyFile, tls.PeerCAFile} {
				m.common[file] = true
			}
		}
	}
	return m
}

// memberFor returns the settings for a member on the host h: those of the model,
// with the name and the address of h in the places of the model's own.
func (m *model) memberFor(h engine.HostSpec) engine.MemberSpec {
	out := engine.MemberSpec{
		PeerURLs:         m.urlsFor(h, m.member.PeerURLs, false),
		ClientURLs:       m.urlsFor(h, m.member.ClientURLs, false),
		ListenPeerURLs:   m.urlsFor(h, m.member.ListenPeerURLs, true),
		ListenClientURLs: m.urlsFor(h, m.member.ListenClientURLs, true),
	}
	out.Name, _ = m.rename(h, m.member.Name) // if that has no name of a host, h's own name is the default
	if t := m.member.ServerTLS; t != nil {
		own := *t
		for _, file := range []*string{&own.CertFile, &own.KeyFile, &own.CAFile, &own.PeerCertFile, &own.PeerKeyFile, &own.PeerCAFile} {
			if m.common[*file] {
				continue
			}
			renamed, ok := m.rename(h, *file)
			if !ok && len(m.common) > 0 { // it belongs to the host, since the others have another one
				renamed, ok = m.renumber(h, *file)
			}
			if ok {
				*file = renamed
			}
		}
		out.ServerTLS = &own
	}
	return out
}

// rename returns text with the name and the address of the model's host replaced
// by those of h; false if it has neither.
func (m *model) rename(h engine.HostSpec, text string) (string, bool) {
	for _, from := range [][2]string{{m.host.Address, h.Address}, {m.host.Name, h.Name}, {m.member.Name, h.Name}} {
		if from[0] == "" {
			continue
		}
		whole := regexp.MustCompile(`(^|[^A-Za-z0-9])` + regexp.QuoteMeta(from[0]) + `($|[^A-Za-z0-9])`)
		if whole.MatchString(text) {
			return whole.ReplaceAllString(text, "${1}"+strings.ReplaceAll(from[1], "$", "$$")+"${2}"), true
		}
	}
	return "", false
}

var numbers = lazyregexp.New(`[0-9]+`)

// renumber returns text with the number in the name of the model's host replaced by that
// in the name of h; false if it is not clear which one that is.
func (m *model) renumber(h engine.HostSpec, text string) (string, bool) {
	from, to := numbers.FindAllString(m.host.Name, -1), numbers.FindAllString(h.Name, -1)
	at := numbers.FindAllStringIndex(text, -1)
	if len(from) == 0 || len(to) != len(from) {
		return "", false
	}
	i := slices.IndexFunc(at, func(at []int) bool { return text[at[0]:at[1]] == from[len(from)-1] })
	if i < 0 || slices.ContainsFunc(at[i+1:], func(at []int) bool { return text[at[0]:at[1]] == from[len(from)-1] }) {
		return "", false
	}
	return text[:at[i][0]] + to[len(to)-1] + text[at[i][1]:], true
}

// urlsFor returns the URLs with the name or address of the model's host replaced
// by that of h. listen is true for URLs that a member listens on.
func (m *model) urlsFor(h engine.HostSpec, urls []string, listen bool) []string {
	var out []string
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			return nil
		}
		if u.Hostname() == m.host.Address || !locality.IsOwnName(u.Hostname()) {
			u.Host = net.JoinHostPort(m.hostFor(h, u.Hostname(), listen), u.Port())
		}
		out = lists.AppendNew(out, u.String())
	}
	return out
}

// hostFor returns what stands for h in a URL where the model has the name or
// address host. A second address of h is not known, so its only one is used.
// In a URL to listen on, that may be a DNS name: see WithListenURLs.
func (m *model) hostFor(h engine.HostSpec, host string, listen bool) string {
	to := h.Address
	if _, err := netip.ParseAddr(host); err != nil && !listen && host != m.host.Address {
		renamed, ok := m.rename(h, host)
		if !ok {
			renamed, ok = m.renumber(h, host)
		}
		if ok {
			to = renamed
		}
	}
	return to
}
