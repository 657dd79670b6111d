package inventory

import (
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
)

var dnsForm = lazyregexp.New(`^([A-Za-z0-9]([\w-]{0,61}[A-Za-z0-9])?\.)*[A-Za-z0-9]([\w-]{0,61}[A-Za-z0-9])?\.?$`)

// digitsOnly matches names such as 10.0.0, which programs can take for an IPv4
// address.
var digitsOnly = lazyregexp.New(`^[0-9.]+$`)

// addressProblem says why s is not a valid address of a host, or returns "". A
// valid address is an IP address or a DNS name, without a port.
func addressProblem(s string) string {
	if s == "" {
		return "The address is empty."
	}
	if inner, ok := strings.CutPrefix(s, "["); ok {
		return quoted(s) + " has brackets, which are only needed in URLs. Write " + quoted(strings.TrimSuffix(inner, "]")) + "."
	}
	if ip, err := netip.ParseAddr(s); err == nil {
		switch {
		case ip.Zone() != "":
			return quoted(s) + " has a zone, which is only valid on one machine. Write an address that all members can reach."
		case ip.IsUnspecified():
			return quoted(s) + " means all addresses of a machine. Write the one at which other machines reach it."
		case ip.IsMulticast():
			return quoted(s) + " is a multicast address. Write the address of one machine."
		}
		return ""
	}
	host, port, err := net.SplitHostPort(s)
	switch {
	case strings.Contains(s, "://"):
		return quoted(s) + " is a URL. Write only the address; the cluster block has an argument scheme."
	case err == nil && (dnsForm.MatchString(host) || net.ParseIP(host) != nil):
		return quoted(s) + " has a port. Write " + quoted(host) + ". If this is the SSH port, write port = " + port + " in a connection block."
	case len(s) > 253 || !dnsForm.MatchString(s) || digitsOnly.MatchString(s):
		return quoted(s) + " is neither an IP address nor a DNS name. Write for example \"10.240.0.1\" or \"etcd1.example.com\". A name with other letters must be in its xn-- form."
	}
	return ""
}

const urlExample = ` Write for example "https://10.240.0.1:2380".`

// memberURLProblem says why s is not a valid URL of a member, or returns "".
// listen is true for URLs that the member listens on: etcd accepts only IP
// addresses in them. At the other URLs, peers and clients reach the member.
func memberURLProblem(s string, listen bool) string {
	switch {
	case strings.Count(s, "://") > 1:
		each := lists.Map(strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune(", ;", r) }), quoted)
		return quoted(s) + " has several URLs. Put each into quotes of its own: " + strings.Join(each, ", ") + "."
	case strings.TrimSpace(s) != s:
		return quoted(s) + " begins or ends with a space. Remove it."
	}
	if better := withBrackets(s); better != "" {
		return quoted(s) + " has an IPv6 address without brackets. Write " + quoted(better) + "."
	}
	u, err := url.Parse(s)
	switch {
	case err != nil:
		return quoted(s) + " is not a URL." + urlExample
	case u.Scheme != "http" && u.Scheme != "https":
		return quoted(s) + " does not begin with http:// or https://." + urlExample
	case u.User != nil:
		return quoted(s) + " contains a user name or a password, which is not allowed here." + urlExample
	case u.Path != "" || u.RawQuery != "" || u.Fragment != "" || u.ForceQuery:
		return quoted(s) + " has something after the port." + urlExample
	case u.Hostname() == "":
		return quoted(s) + " has no host." + urlExample
	case u.Port() == "":
		return quoted(s) + " has no port." + urlExample
	case u.String() != s: // etcd reports its URLs in this form, and they are compared as text
		return quoted(s) + " begins with capitals. Write " + quoted(u.String()) + "."
	}
	if n, err := strconv.Atoi(u.Port()); err != nil || n < 1 || n > 65535 {
		return quoted(s) + " has an invalid port. Use a port between 1 and 65535."
	}
	return urlHostProblem(s, u.Hostname(), listen)
}

func urlHostProblem(s, host string, listen bool) string {
	ip, err := netip.ParseAddr(host)
	switch {
	case err == nil && ip.Zone() != "":
		return quoted(s) + " has a zone, which is only valid on one machine. Write an address without a zone."
	case err != nil && (!dnsForm.MatchString(host) || digitsOnly.MatchString(host)):
		return quoted(s) + " has an invalid host." + urlExample
	case err != nil && listen && host != Localhost:
		return quoted(s) + " has a host name, but etcd only listens on IP addresses. Write the IP address."
	case err == nil && !listen && ip.IsUnspecified():
		return quoted(s) + " is an address to listen on; other machines cannot reach the member there. Write the address of its host."
	}
	return ""
}

// withBrackets returns the URL s with its IPv6 address in brackets, or "" if s
// has no IPv6 address without brackets.
func withBrackets(s string) string {
	scheme, rest, ok := strings.Cut(s, "://")
	if !ok {
		return ""
	}
	hostport, _, _ := strings.Cut(rest, "/")
	if strings.Count(hostport, ":") < 2 || strings.ContainsAny(hostport, "[@") {
		return ""
	}
	host, port, _ := strings.CutLast(hostport, ":")
	if _, err := netip.ParseAddr(host); err != nil { // there is no port
		host, port = hostport, peerPort
	}
	return scheme + "://[" + host + "]:" + port
}

// isWildcard reports whether a URL means all addresses of a machine. A single member may advertise one, and many do.
func isWildcard(text string) bool {
	ip, err := netip.ParseAddr(locality.HostOf(text))
	return err == nil && ip.IsUnspecified()
}
