package bootstrap

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func srvType() *engine.Type {
	return engine.Define(engine.Spec[SRVArgs, SRVResults, SRVResults]{
		Name: "etcd_srv",
		Doc: "Resolves, on the host, the DNS records by which the members of a new cluster find each other, and " +
			"compares them with the members' peer URLs.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true, Usual: engine.Usual{Seconds: 0.1},
		ReachOf: func(SRVArgs) engine.Reach { return engine.Reach{Does: "queries a DNS server"} },
		Check:   checkSRV, Observe: observeSRV,
		Report: func(_ SRVArgs, s SRVResults) SRVResults { return s },
		Plan: func(p engine.Planning, a SRVArgs, s SRVResults) (engine.Planned, SRVResults) {
			switch {
			case !p.Observed:
				return engine.Planned{Summary: "the SRV records of the domain"}, SRVResults{}
			case !s.Fit:
				return engine.Planned{Summary: strings.Join(s.Why, "; ")}, s
			}
			return engine.Planned{Summary: fmt.Sprintf("the records of %s match the %d peer URLs", a.Domain, len(s.URLs))}, s
		},
	})
}

// SRVArgs is the arguments of etcd_srv.
type SRVArgs struct {
	Domain   string   `play:"domain,required,nosecret" doc:"The domain of the records, as in --discovery-srv."`
	Service  *string  `play:"service,nosecret" default:"none" doc:"The suffix of the service name, as in --discovery-srv-name."`
	PeerURLs []string `play:"peer_urls,required,url" doc:"The peer URLs of all members. The records have to contain exactly these."`
}

// SRVResults is the results of etcd_srv.
type SRVResults struct {
	Fit  bool     `play:"fit" doc:"Whether the records contain exactly the peer URLs, and the host can resolve each name."`
	URLs []string `play:"urls" doc:"The peer URLs in the records, sorted."`
	Why  []string `play:"why" doc:"The reasons why fit is false."`
}

func checkSRV(a SRVArgs) error {
	for arg, name := range map[string]string{"domain": a.Domain, "service": plans.ValueOr(a.Service, "x")} {
		if name == "" || strings.ContainsAny(name, "/: \t\n") {
			return &engine.ArgError{Arg: arg, Text: fmt.Sprintf("%q is not a valid DNS name.", name)}
		}
	}
	return nil
}

func observeSRV(ctx context.Context, l engine.Look, a SRVArgs) (s SRVResults, err error) {
	r, err := newResolver(ctx, l.Host)
	if err != nil {
		return s, err
	}
	against := func(format string, args ...any) { s.Why = append(s.Why, fmt.Sprintf(format, args...)) }
	suffix := ""
	if a.Service != nil {
		suffix = "-" + *a.Service
	}
	var names []string
	// etcd uses the records of both services together.
	for _, of := range [...]struct{ service, scheme string }{{"etcd-server-ssl", "https"}, {"etcd-server", "http"}} {
		_, records, err := r.LookupSRV(ctx, of.service+suffix, "tcp", strings.TrimSuffix(a.Domain, ".")+".")
		if e, ok := errors.AsType[*net.DNSError](err); ok && e.IsNotFound {
			continue
		}
		if err != nil {
			return s, fmt.Errorf("_%s%s._tcp.%s: %w", of.service, suffix, a.Domain, err)
		}
		for _, rec := range records {
			name := strings.TrimSuffix(rec.Target, ".")
			u := of.scheme + "://" + net.JoinHostPort(name, strconv.Itoa(int(rec.Port)))
			s.URLs = lists.AppendNew(s.URLs, u)
			names = lists.AppendNew(names, name)
		}
	}
	slices.Sort(s.URLs)
	slices.Sort(names)
	if len(s.URLs) == 0 {
		against("there are no records _etcd-server%s._tcp.%s or _etcd-server-ssl%s._tcp.%s", suffix, a.Domain, suffix, a.Domain)
	}
	for _, u := range lists.Without(s.URLs, a.PeerURLs...) {
		against("the records contain %s, which is not a member's peer URL in the inventory", u)
	}
	for _, u := range a.PeerURLs {
		if len(s.URLs) > 0 && !slices.Contains(s.URLs, u) {
			against("no record for %s", u)
		}
	}
	for _, name := range names {
		if err := checkResolves(ctx, l.Host, r, name); err != nil {
			against("the host cannot resolve %s: %v", name, err)
		}
	}
	s.Fit = len(s.Why) == 0
	return s, ctx.Err()
}

// newResolver returns a resolver that asks the host's name servers, through the host.
func newResolver(ctx context.Context, h conn.Reader) (*net.Resolver, error) {
	const file = "/etc/resolv.conf"
	text, err := h.ReadFile(ctx, file)
	if err != nil {
		return nil, err
	}
	var servers []string
	for lines := bufio.NewScanner(bytes.NewReader(text)); lines.Scan(); {
		if words := strings.Fields(lines.Text()); len(words) > 1 && words[0] == "nameserver" {
			servers = append(servers, net.JoinHostPort(words[1], "53"))
		}
	}
	if len(servers) == 0 {
		return nil, fmt.Errorf("%s on %s has no name server", file, h.Name())
	}
	// The resolver uses TCP, which every name server accepts, because only TCP connections
	// can be made through a host.
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var err error
		for _, server := range servers {
			var c net.Conn
			if c, err = h.Dial(ctx, server); err == nil {
				return c, nil
			}
		}
		return nil, err
	}}, nil
}

// checkResolves is nil if programs on the host can resolve the name, with DNS or from a
// file of the host.
func checkResolves(ctx context.Context, h conn.Reader, r *net.Resolver, name string) error {
	if net.ParseIP(name) != nil {
		return nil
	}
	// getent resolves names like other programs there. Without it, only DNS is checked.
	found, err := h.Query(ctx, conn.Command{Argv: []string{"getent", "ahosts", name}})
	switch {
	case err == nil && found.ExitCode == 0:
		return nil
	case err == nil && found.ExitCode == 2:
		return errors.New("unknown name")
	}
	_, err = r.LookupNetIP(ctx, "ip", name+".")
	return err
}
