package eval

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine/world"
)

// listedType is what etcd::why_less_secure needs of an entry of the member list.
var listedType = cty.Object(map[string]cty.Type{"peer_urls": cty.List(cty.String), "client_urls": cty.List(cty.String)})

func whyLessSecure() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		// The member list has what members advertise, also those that are down. Only hosts have what they listen on.
		present := args[1].AsValueSlice()
		for _, h := range args[2].AsValueSlice() {
			member := memberOfHost(h)
			if slices.ContainsFunc(args[1].AsValueSlice(), func(m cty.Value) bool {
				return world.SharesAddress(urlsOf(m, "peer_urls"), urlsOf(member, "peer_urls"))
			}) {
				present = append(present, member)
			}
		}
		var reasons []string
		for _, h := range args[0].AsValueSlice() {
			if lines := secureURLs(memberOfHost(h), present); lines != nil {
				reasons = append(reasons, adviseMemberLines(h.GetAttr("name").AsString(), lines))
			}
		}
		if reasons == nil {
			return cty.StringVal(""), nil
		}
		return cty.StringVal("A new member would have http where the members have only https. " + strings.Join(reasons, " ") +
			" If a host has no certificates, the playbook first-certificates can then install them."), nil
	}, param("new", cty.List(HostType)), param("members", cty.List(listedType)), param("hosts", cty.Map(HostType)))
}

// secureURLs returns the arguments that a member block needs so that member has no http where the present ones
// have none. Each of these is an entry of the member list, or the member of a host.
func secureURLs(member cty.Value, present []cty.Value) (lines []string) {
	for _, side := range []string{"peer_urls", "client_urls"} {
		var advertised, listened []string
		for _, m := range present {
			if !m.IsNull() && m.Type().Equals(listedType) {
				advertised = append(advertised, urlsOf(m, side)...)
			}
			listened = append(listened, urlsOf(m, "listen_"+side)...)
		}
		if !slices.ContainsFunc(advertised, isHTTPS) || slices.ContainsFunc(advertised, isHTTP) {
			continue
		}
		// For a peer URL only the member list counts, since the inventory may be behind it.
		plainPeer := side == "peer_urls" && slices.ContainsFunc(urlsOf(member, side), isHTTP)
		if slices.ContainsFunc(listened, isHTTP) && !plainPeer {
			continue
		}
		for _, name := range []string{side, "listen_" + side} {
			if slices.ContainsFunc(urlsOf(member, name), isHTTP) {
				lines = append(lines, formatSecureURLs(name, urlsOf(member, name)))
			}
		}
	}
	return lines
}

// memberOfHost is null for a host that is null or has no member.
func memberOfHost(h cty.Value) cty.Value {
	if h.IsNull() {
		return h
	}
	return h.GetAttr("member")
}

// urlsOf returns a list of URLs of a member; nil if it has no such list.
func urlsOf(member cty.Value, name string) (urls []string) {
	if member.IsNull() || !member.Type().HasAttribute(name) || member.GetAttr(name).IsNull() {
		return nil
	}
	for _, u := range member.GetAttr(name).AsValueSlice() {
		if !u.IsNull() {
			urls = append(urls, strings.TrimSuffix(u.AsString(), "/"))
		}
	}
	return urls
}
