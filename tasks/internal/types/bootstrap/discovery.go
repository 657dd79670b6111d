package bootstrap

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func discoveryType() *engine.Type {
	return engine.Define(engine.Spec[DiscoveryArgs, discoveryState, DiscoveryResults]{
		Name: "etcd_discovery",
		Doc: "Prepares a token with which the members of a new cluster find each other through a discovery service. The service is reached " +
			"from the host. A token works for one bootstrap only, so a token with which a member has registered is refused.",
		Effect: engine.Change, Where: engine.OnHost, Usual: engine.Usual{Seconds: 0.5},
		ReachOf: func(DiscoveryArgs) engine.Reach { return engine.Reach{Does: "asks a discovery service"} },
		Check:   checkDiscovery, Observe: observeDiscovery, Plan: plans.Saying("create a discovery token", planDiscovery), Guard: guardDiscovery, Apply: applyDiscovery,
		Settle: settleDiscovery, Verify: verifyDiscovery,
	})
}

// DiscoveryArgs is the arguments of etcd_discovery.
type DiscoveryArgs struct {
	API       int      `play:"api,required" doc:"The API with which the members will register: 2 for etcd up to 3.5, 3 for etcd 3.6 and later."`
	Size      int      `play:"size,required" doc:"The number of members that the cluster will have."`
	Endpoints []string `play:"endpoints,url" default:"none" doc:"Client URLs of the etcd that stores the registry; exactly one for the v2 API."`
	Token     *string  `play:"token,nosecret" default:"a new one" doc:"The token of the registry at the endpoints. No member may have registered with it."`
	Service   *string  `play:"service,url" default:"none" doc:"Instead of endpoints: the URL of a discovery service for the v2 API, which gives a new token at /new."`
	URL       *string  `play:"url,url" default:"none" doc:"Instead of both: the URL of an existing token for the v2 API. No member may have registered with it."`
	CAFile    *string  `play:"ca_file,abspath,nosecret" default:"the system CA certificates of the host" doc:"For the v3 API: the CA certificates used to verify the registry's certificate. A file on every host; the members use it as well."`
	CertFile  *string  `play:"cert_file,abspath,nosecret" default:"none" doc:"For the v3 API: the client certificate that the members use for the registry. A file on every host. etcdplay itself uses the one in the inventory's tls block."`
	KeyFile   *string  `play:"key_file,abspath,nosecret" default:"none" doc:"The key of cert_file, on every host. etcdplay does not read it."`
}

// DiscoveryResults is the results of etcd_discovery.
type DiscoveryResults struct {
	Token string            `play:"token" doc:"The token; for the v2 API, its URL."`
	Flags map[string]string `play:"flags" doc:"The flags with which etcd finds the registry, without dashes."`
}

// discoveryState is the token and what its registry contains. A new token is generated
// before anything is sent, so that a resumed run can look for it. The journal keeps it.
type discoveryState struct {
	Token string        `json:"token"`
	Entry registryEntry `json:"entry"`
}

func checkDiscovery(a DiscoveryArgs) error {
	ways := len(lists.Without([]bool{len(a.Endpoints) > 0, a.Service != nil, a.URL != nil}, false))
	switch {
	case a.API != 2 && a.API != 3:
		return &engine.ArgError{Arg: "api", Text: fmt.Sprintf("There is no discovery with API version %d. Write 2 for etcd up to 3.5, 3 for 3.6 and later.", a.API)}
	case a.Size < 1:
		return &engine.ArgError{Arg: "size", Text: fmt.Sprintf("A cluster has at least one member, not %d.", a.Size)}
	case ways != 1:
		return &engine.ArgError{Arg: "endpoints", Text: "Set exactly one of endpoints, service and url."}
	case a.API == 3 && len(a.Endpoints) == 0:
		return &engine.ArgError{Arg: "endpoints", Text: "Discovery with the v3 API needs the client URLs of an etcd that stores the registry. The arguments service and url are for the v2 API."}
	case a.API == 2 && len(a.Endpoints) > 1:
		return &engine.ArgError{Arg: "endpoints", Text: "Discovery with the v2 API uses one URL. Set exactly one endpoint."}
	case a.Token != nil && len(a.Endpoints) == 0:
		return &engine.ArgError{Arg: "token", Text: "The argument token needs endpoints. For the URL of a token use the argument url."}
	case a.API == 2 && (a.CAFile != nil || a.CertFile != nil || a.KeyFile != nil):
		return &engine.ArgError{Arg: "ca_file", Text: "For discovery with the v2 API, etcd uses the system CA certificates of its host. " +
			"Add the registry's CA certificate to them, and leave ca_file, cert_file and key_file out."}
	case (a.CertFile == nil) != (a.KeyFile == nil):
		return &engine.ArgError{Arg: "cert_file", Text: "Set both cert_file and key_file, or neither."}
	case a.Token != nil && (*a.Token == "" || strings.ContainsAny(*a.Token, "/ \t\n?#")):
		return &engine.ArgError{Arg: "token", Text: fmt.Sprintf("%q is not a valid token: it has to be a single element of a URL path.", *a.Token)}
	}
	return nil
}

func observeDiscovery(ctx context.Context, l engine.Look, a DiscoveryArgs) (s discoveryState, err error) {
	switch s.Token = a.givenToken(); {
	case s.Token == "" && a.Service != nil:
		_, err := dialer(l.Host.Dial).checkListening(ctx, *a.Service)
		return s, err // the service makes the token
	case s.Token == "":
		var b [8]byte
		rand.Read(b[:])
		if s.Token = l.RunID + "-" + hex.EncodeToString(b[:]); a.API == 2 {
			s.Token = a.tokenURL(s.Token)
		}
	}
	s.Entry, err = a.readEntry(ctx, l, s.Token)
	return s, err
}

func planDiscovery(p engine.Planning, a DiscoveryArgs, s discoveryState) (engine.Planned, DiscoveryResults) {
	if p.Observed && s.isUsable(a) {
		return engine.Planned{Summary: fmt.Sprintf("token %s for %s exists and is unused", s.Token, memberlist.Count(a.Size, "member"))}, a.results(s.Token)
	}
	planned := engine.Planned{Needed: true, Unknown: []string{"flags", "token"}}
	switch {
	case p.Unknown["size"] || !p.Observed:
		planned.Summary = "a token for a new cluster"
	case a.givenToken() != "":
		planned.Summary, planned.Unknown = fmt.Sprintf("token %s for %s", s.Token, memberlist.Count(a.Size, "member")), nil
		return planned, a.results(s.Token)
	case a.Service != nil:
		planned.Summary = fmt.Sprintf("a new token for %s, from %s", memberlist.Count(a.Size, "member"), *a.Service)
	default:
		planned.Summary = fmt.Sprintf("a new token for %s, with the v%d API at %s", memberlist.Count(a.Size, "member"), a.API, strings.Join(a.Endpoints, ", "))
	}
	return planned, DiscoveryResults{}
}

func guardDiscovery(_ string, a DiscoveryArgs, s discoveryState, _ *world.World) (v world.Verdict) {
	if s.Entry.Size == "" && len(s.Entry.Registered) == 0 {
		if a.URL != nil {
			v.Checks = append(v.Checks, world.Check{
				ID: "token-exists", Text: "there is no token at " + s.Token, Help: "get a token from the discovery service; a token has to be created before it can be used",
			})
		}
		return v
	}
	v.Checks = append(v.Checks, s.Entry.checkFresh(s.Token), s.Entry.checkSize(s.Token, a.Size))
	return v
}

func applyDiscovery(ctx context.Context, h engine.Hands, a DiscoveryArgs, s discoveryState) (DiscoveryResults, error) {
	if s.isUsable(a) {
		return a.results(s.Token), nil
	}
	if a.Service != nil {
		line, err := a.connectRegistry(ctx, h.Look)
		if err != nil {
			return DiscoveryResults{}, engine.Definite(err)
		}
		token, err := line.requestToken(ctx, *a.Service, a.Size)
		return a.results(token), err
	}
	r, err := a.openRegistry(ctx, h.Look, s.Token)
	if err != nil {
		return DiscoveryResults{}, engine.Definite(err)
	}
	err = r.create(ctx, a.Size)
	if errors.Is(err, errTokenExists) {
		return DiscoveryResults{}, engine.Definite(fmt.Errorf("%w: %s; it was created at the same moment by somebody else", err, s.Token))
	}
	return a.results(s.Token), err
}

// settleDiscovery looks for the token. If the answer of a service was lost, its token stays
// unused, and another one is requested.
func settleDiscovery(ctx context.Context, l engine.Look, a DiscoveryArgs, s discoveryState) (engine.Settlement, DiscoveryResults, error) {
	if a.Service != nil {
		return engine.NotDone, DiscoveryResults{}, nil
	}
	now, err := a.readEntry(ctx, l, s.Token)
	switch {
	case err != nil:
		return "", DiscoveryResults{}, err
	case now.Size == "" && len(now.Registered) == 0:
		return engine.NotDone, DiscoveryResults{}, nil
	case !now.checkFresh(s.Token).Holds, !now.checkSize(s.Token, a.Size).Holds:
		return engine.Conflict, DiscoveryResults{}, nil
	}
	return engine.Done, a.results(s.Token), nil
}

func verifyDiscovery(ctx context.Context, l engine.Look, a DiscoveryArgs, r DiscoveryResults) error {
	if r.Token == "" {
		return errors.New("there is no token")
	}
	now, err := a.readEntry(ctx, l, r.Token)
	if err != nil {
		return err
	}
	if now.Size == "" {
		return fmt.Errorf("there is no token %s", r.Token)
	}
	return world.Verdict{Checks: []world.Check{now.checkFresh(r.Token), now.checkSize(r.Token, a.Size)}}.Err()
}

// openRegistry gives access to the registry of the token, from the host.
func (a DiscoveryArgs) openRegistry(ctx context.Context, l engine.Look, token string) (registry, error) {
	line, err := a.connectRegistry(ctx, l)
	if a.API == 3 {
		return registryV3{line, a.Endpoints, token}, err
	}
	return registryV2{line, token}, err
}

// readEntry reads what the registry has for the token.
func (a DiscoveryArgs) readEntry(ctx context.Context, l engine.Look, token string) (registryEntry, error) {
	r, err := a.openRegistry(ctx, l, token)
	if err != nil {
		return registryEntry{}, err
	}
	return r.read(ctx)
}

// givenToken is the token in the arguments; "" if there is none, so that a new one is made.
func (a DiscoveryArgs) givenToken() string {
	switch {
	case a.URL != nil:
		return *a.URL
	case a.Token != nil && a.API == 2:
		return a.tokenURL(*a.Token)
	}
	return plans.ValueOr(a.Token, "")
}

// tokenURL is the URL of a token for API 2.
func (a DiscoveryArgs) tokenURL(token string) string {
	return strings.TrimSuffix(a.Endpoints[0], "/") + "/v2/keys" + registryPrefix + token
}

func (a DiscoveryArgs) results(token string) DiscoveryResults {
	if a.API == 2 {
		return DiscoveryResults{Token: token, Flags: map[string]string{"discovery": token}}
	}
	flags := map[string]string{"discovery-token": token, "discovery-endpoints": strings.Join(a.Endpoints, ",")}
	for flag, file := range map[string]*string{"discovery-cacert": a.CAFile, "discovery-cert": a.CertFile, "discovery-key": a.KeyFile} {
		if file != nil {
			flags[flag] = *file
		}
	}
	return DiscoveryResults{Token: token, Flags: flags}
}

// isUsable reports whether the token in the arguments exists, is unused, and has the right
// size.
func (s discoveryState) isUsable(a DiscoveryArgs) bool {
	return a.givenToken() != "" && s.Entry.Size != "" && s.Entry.checkFresh(s.Token).Holds && s.Entry.checkSize(s.Token, a.Size).Holds
}

// checkFresh checks that no member has registered yet.
func (e registryEntry) checkFresh(token string) world.Check {
	c := world.Check{ID: "fresh-token", Holds: len(e.Registered) == 0, Text: "no member has registered with the token " + token}
	if !c.Holds {
		c.Text = fmt.Sprintf("the token %s is already used: %d of %s members have registered with it (%s)", token, len(e.Registered), e.Size, strings.Join(e.Registered, ", "))
		c.Help = "a token works for one bootstrap only; use a new one"
	}
	return c
}

// checkSize checks that the token was made for this number of members.
func (e registryEntry) checkSize(token string, size int) world.Check {
	c := world.Check{ID: "token-size", Holds: e.Size == strconv.Itoa(size), Text: "the token is for " + memberlist.Count(size, "member")}
	if !c.Holds {
		c.Text = fmt.Sprintf("the token %s is for %q members, but there will be %d", token, e.Size, size)
		c.Help = "use a token that was created for this number of members"
	}
	return c
}
