package eval

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/world"
)

// memberURLs is the URLs of a hostMember.
type memberURLs struct {
	Peers         []string `cty:"peer_urls"`
	Clients       []string `cty:"client_urls"`
	ListenPeers   []string `cty:"listen_peer_urls"`
	ListenClients []string `cty:"listen_client_urls"`
}

func isHTTP(u string) bool { return strings.HasPrefix(u, "http://") }

func isHTTPS(u string) bool { return strings.HasPrefix(u, "https://") }

// appendHTTPS appends each of the URLs with https, unless the list has it.
func appendHTTPS(list, urls []string) []string {
	for _, u := range urls {
		if u = world.WithTLS(u); !slices.Contains(list, u) {
			list = append(list, u)
		}
	}
	return list
}

func secureMember(m memberURLs, keepHTTP bool) memberURLs {
	s := memberURLs{appendHTTPS(nil, m.Peers), appendHTTPS(nil, m.Clients), appendHTTPS(nil, m.ListenPeers), appendHTTPS(nil, m.ListenClients)}
	if keepHTTP {
		s.Clients, s.ListenClients = m.Clients, appendHTTPS(m.ListenClients, m.ListenClients)
	}
	return s
}

// missingHTTPS is where the members of a new cluster would have http although they must not. Its keys are hosts.
type missingHTTPS struct {
	AllPlain []string                       `cty:"all_plain"`
	Plain    map[string]map[string][]string `cty:"plain"` // by each argument that needs https
	Lines    map[string][]string            `cty:"lines"`
	Advice   []string                       `cty:"advice"`
}

func findMissingHTTPS(members map[string]hostMember, scheme string, installs, clientCertAuth bool) missingHTTPS {
	r := missingHTTPS{Plain: map[string]map[string][]string{}, Lines: map[string][]string{}}
	isLocal := func(u string) bool {
		parsed, err := url.Parse(u)
		return err == nil && world.IsLocalhost(parsed.Hostname())
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		m := members[name]
		r.Plain[name], r.Lines[name] = map[string][]string{}, nil
		allPlain := scheme == "https" && !slices.ContainsFunc(slices.Concat(m.Clients, m.Peers), isHTTPS)
		if allPlain {
			r.AllPlain = append(r.AllPlain, name)
		}
		require := func(argument string, urls []string, certificate *string, mayBeLocal bool) {
			if !allPlain && (!installs || certificate == nil) {
				return
			}
			plain := slices.DeleteFunc(slices.Clone(urls), func(u string) bool { return !isHTTP(u) || mayBeLocal && isLocal(u) })
			if r.Plain[name][argument] = plain; len(plain) > 0 {
				r.Lines[name] = append(r.Lines[name], formatSecureURLs(argument, urls))
			}
		}
		require("client_urls", m.Clients, m.files().Cert, false)
		require("listen_client_urls", m.ListenClients, m.files().Cert, !clientCertAuth)
		require("listen_peer_urls", m.ListenPeers, m.files().PeerCert, false)
		require("peer_urls", m.Peers, m.files().PeerCert, false)
		if r.Lines[name] != nil {
			r.Advice = append(r.Advice, adviseMemberLines(name, r.Lines[name]))
		}
	}
	return r
}

func formatSecureURLs(argument string, urls []string) string {
	var quoted []string
	for _, url := range appendHTTPS(nil, urls) {
		quoted = append(quoted, fmt.Sprintf("%q", url))
	}
	return fmt.Sprintf("%s = [%s]", argument, strings.Join(quoted, ", "))
}

func adviseMemberLines(host string, lines []string) string {
	return fmt.Sprintf("In the inventory, write into the member block of host %q: %s.", host, strings.Join(lines, " and "))
}

func requireClientCerts(members map[string]hostMember, required bool, caFile *string) map[string]hostMember {
	all := maps.Clone(members)
	for name, m := range members {
		files := m.files()
		files.CA, files.Auth = cmp.Or(files.CA, files.PeerCA, caFile), true
		if required && files.Cert != nil && files.CA != nil {
			m.TLS = &files
			all[name] = m
		}
	}
	return all
}

// addedFiles is the certificate files that hosts get when a cluster turns TLS on. Its keys are hosts.
type addedFiles struct {
	New     map[string]tlsFiles `cty:"new"`
	All     map[string]tlsFiles `cty:"all"`
	Lacking []hostValue         `cty:"lacking"`
}

func addTLSFiles(hosts []hostValue, usual tlsFiles, hasServer, hasPeer, asListed []string) addedFiles {
	r := addedFiles{New: map[string]tlsFiles{}, All: map[string]tlsFiles{}}
	for _, h := range hosts {
		add := func(f tlsFiles) tlsFiles {
			if slices.Contains(asListed, h.Name) {
				return h.Member.files()
			}
			if !slices.Contains(hasServer, h.Name) {
				f.Cert, f.Key, f.CA, f.Auth = usual.Cert, usual.Key, usual.CA, usual.Auth
			}
			if !slices.Contains(hasPeer, h.Name) {
				f.PeerCert, f.PeerKey, f.PeerCA, f.PeerAuth = usual.PeerCert, usual.PeerKey, usual.PeerCA, usual.PeerAuth
			}
			return f
		}
		r.New[h.Name], r.All[h.Name] = add(tlsFiles{}), add(h.Member.files())
		if h.Member.TLS = new(r.New[h.Name]); *h.Member.TLS != (tlsFiles{}) {
			r.Lacking = append(r.Lacking, h)
		}
	}
	return r
}

// wantedCertificate is of the argument wanted of certificate_stage.
type wantedCertificate struct {
	Cert       *string  `cty:"cert_file"`
	Key        *string  `cty:"key_file"`
	Roles      []string `cty:"roles"`
	Names      []string `cty:"names"`
	CommonName string   `cty:"common_name"`
}

// firstCertificates is what a host without certificates needs.
type firstCertificates struct {
	Files   tlsFiles            `cty:"files"`
	Clients wantedCertificate   `cty:"clients"`
	Peers   wantedCertificate   `cty:"peers"`
	Wanted  []wantedCertificate `cty:"wanted"`
}

func listFirstCertificates(h hostValue, names []string, side string, signs bool) firstCertificates {
	f := h.Member.files()
	r := firstCertificates{
		Files:   f,
		Clients: wantedCertificate{f.Cert, f.Key, []string{"server"}, slices.Concat(h.Member.Clients, names), h.Name},
		Peers:   wantedCertificate{f.PeerCert, f.PeerKey, []string{"peer", "peer-client"}, h.Member.Peers, h.Name},
	}
	if signs || f.CA != nil { // etcd's gateway shows the server's certificate as a client's, if the member asks for one
		r.Clients.Roles = append(r.Clients.Roles, "gateway")
	}
	if own := []string{h.Address, "localhost", "127.0.0.1"}; signs { // a peer is accepted only from an address that it has
		r.Clients.Names, r.Peers.Names = slices.Concat(r.Clients.Names, own), slices.Concat(r.Peers.Names, names, own)
	}
	oneKey := f.Key != nil && f.PeerKey != nil && *f.Key == *f.PeerKey // a new key concerns all its certificates
	if f.Cert != nil && (side != "peers" || oneKey) {
		r.Wanted = append(r.Wanted, r.Clients)
	}
	if f.PeerCert != nil && (side != "clients" || oneKey) {
		r.Wanted = append(r.Wanted, r.Peers)
	}
	return r
}

// rotation is the passes of a change of the authority that one run makes.
type rotation struct {
	First  int   `cty:"first"`
	Last   int   `cty:"last"`
	Passes []int `cty:"passes"`
	Done   int   `cty:"done"`
}

func choosePasses(next []int, stopAfter int, atOnce bool) rotation {
	const all = 3
	r := rotation{First: slices.Min(append(next, all+1)), Last: all}
	if !atOnce {
		r.Last = cmp.Or(stopAfter, r.First)
		for pass := max(1, r.First); pass <= min(r.Last, all); pass++ {
			r.Passes = append(r.Passes, pass)
		}
	}
	r.Done = max(r.First-1, min(r.Last, all))
	return r
}
