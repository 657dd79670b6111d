package etcdclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// ListInstances returns the clusters at the endpoints, and what they hold. It tells clusters with the same IDs from
// several ways to one. The result is empty if none answers, or if the credentials cannot be read.
func ListInstances(ctx context.Context, l engine.Look, endpoints []string) []Instance {
	a, err := New(l, Reach{Endpoints: endpoints})
	if err != nil {
		return nil
	}
	a.AwaitHosts(ctx)
	var all []Instance
	route.Reread(ctx, l, func() bool {
		all = a.ListInstances(ctx)
		return false // any endpoint may have another cluster
	})
	return all
}

// errProxy is for etcd's gRPC proxy, which makes up a member list that names no cluster.
var errProxy = errors.New("a gRPC proxy answers there, not a member")

// askForLists asks all endpoints at once for the member list, each for the one that a
// quorum agrees on and for the one that it remembers. The channel closes when all have
// answered or ctx has ended. The caller has to drain it or end ctx.
func (a *Cluster) askForLists(ctx context.Context) <-chan listAnswer {
	seen := make(chan listAnswer, 2*len(a.Endpoints))
	search := a.Searching()
	var wg sync.WaitGroup
	for _, endpoint := range a.Endpoints {
		for _, linear := range []bool{false, true} {
			wg.Go(func() {
				s := listAnswer{endpoint: endpoint, linear: linear}
				s.err = search.ReadFrom(ctx, endpoint, func(c *Client) (err error) {
					if linear {
						s.response, err = c.readAgreedList(a.Reads)
					} else {
						s.response, err = c.MemberList(c.RequestCtx, clientv3.WithSerializable())
					}
					return err
				})
				if s.err == nil && s.response.Header == nil {
					s.err = errProxy
				}
				seen <- s
			})
		}
	}
	go func() {
		wg.Wait()
		close(seen)
	}()
	return seen
}

// untilAgreed adds the answers of askForLists, and yields those with a list, until further ones cannot matter:
// a quorum agrees on a list, and each of the endpoints has failed or has named the same cluster.
func (all *listAnswers) untilAgreed(answers <-chan listAnswer, endpoints int) iter.Seq[listAnswer] {
	return func(yield func(listAnswer) bool) {
		agreed := false
		for s := range answers {
			all.add(s)
			if !s.linear {
				endpoints--
			}
			agreed = agreed || (s.err == nil && s.linear)
			if s.err == nil && !yield(s) {
				return
			}
			if agreed && endpoints == 0 && len(all.groupEndpoints()) == 1 && len(findApart(all.lists)) == 0 {
				return
			}
		}
	}
}

// ReadAgreedList reads the member list that a quorum agrees on. Servers before 3.5 answer
// with the list that they have. So it first makes a linearizable read: once a server
// answers that, it has every change that was agreed on before. A server that is known to be
// newer gets both requests at once.
func (c *Client) readAgreedList(reads *quorumReads) (*clientv3.MemberListResponse, error) {
	list := func() (*clientv3.MemberListResponse, error) { return c.MemberList(c.RequestCtx) }
	early := list
	if c.pooled.agreesOnLists.Load() {
		early = sync.OnceValues(list)
		go early()
	}
	_, err := reads.Read(c)
	if err != nil && !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil, err
	}
	if !c.pooled.agreesOnLists.Load() { // also if there is another connection by now
		return list()
	}
	return early()
}

// isFrom35 reports whether a version of etcd is known to be 3.5 or later.
func isFrom35(v string) bool {
	return releases.IsAtLeast(v, "3.5")
}

// Listing is the member list as API 3 gives it.
type Listing = memberlist.List[[]memberlist.Member]

func ListedFrom(from []*pb.Member) []memberlist.Member {
	var members []memberlist.Member
	for _, m := range from {
		members = append(members, memberlist.Member{ID: memberlist.HexID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner})
	}
	memberlist.Sort(members)
	return members
}

func listingFrom(s listAnswer) Listing {
	return Listing{
		ClusterID: s.clusterID(), Linear: s.linear, Endpoint: s.endpoint,
		Members: ListedFrom(s.response.Members),
	}
}

// ReadList reads the member list that a quorum agrees on or, without a quorum, the one
// that a member remembers. If enough voters for a quorum answer, they may be electing a
// leader, so it tries once more. The error says why no endpoint answered for the cluster of a.Binding.
func (a *Cluster) ReadList(ctx context.Context) (Listing, error) {
	a.AwaitHosts(ctx)
	for wait := a.ReadTimeout; ; wait = 2 * a.ReadTimeout {
		var l Listing
		var alive int
		var err error
		route.Reread(ctx, a.Look, func() bool {
			l, alive, err = a.readListOnce(ctx, wait)
			return err == nil && l.Linear
		})
		if err != nil {
			return Listing{}, err
		}
		if err := a.Binding.Check(l.Endpoint, l.ClusterID); err != nil {
			return Listing{}, err
		}
		if l.Linear || wait > a.ReadTimeout || alive < world.Quorum(l.CountVoters()) {
			return l, nil
		}
	}
}

// readListOnce asks all endpoints once. Without an agreed list, alive is the number of members that answered.
// It uses the list of the member that the task removes only if no other member gives one,
// because the change is sent to the same endpoint, and that member stops when it is
// removed, perhaps before it answers. An agreed list is returned at once if most endpoints
// belong to its cluster, and no other ID is expected. Otherwise it waits for all answers, because
// another cluster may be the right one.
func (a *Cluster) readListOnce(outer context.Context, wait time.Duration) (l Listing, alive int, err error) {
	ctx, cancel := context.WithTimeout(outer, wait)
	defer cancel()
	var heard listAnswers
	once := a.beginRound()
	defer once.round.End(outer)
	for s := range once.askForLists(ctx) {
		heard.add(s)
		if s.err != nil {
			continue
		}
		id := s.response.Header.ClusterId
		best := heard.findBest(id, a.Leaving)
		isAuthoritative := best != nil && best.linear && best.memberID() != a.Leaving && a.Binding.MayMean(s.clusterID())
		if isAuthoritative {
			once.round.NoteQuorum()
		}
		isOneCluster := len(findApart(heard.lists)) == 0 && !mayBeSeparate(heard.lists)
		if isAuthoritative && a.isMajority(len(heard.groupEndpoints()[id])) && isOneCluster {
			return listingFrom(*best), 0, nil
		}
	}
	endpoints := heard.groupEndpoints()
	id, why := a.chooseCluster(endpoints, heard.hasQuorum)
	if why != "" {
		return Listing{}, 0, errors.New(why)
	}
	if split := cmp.Or(a.describeSeparate(outer, heard.ofCluster(id)), heard.describeSplit(id)); split != "" {
		return Listing{}, 0, errors.New(split)
	}
	best := heard.findBest(id, a.Leaving)
	if best == nil {
		return Listing{}, 0, noAnswerError(a.Endpoints, heard.errs)
	}
	return listingFrom(*best), len(endpoints[id]), nil
}

// ReadAgreedList reads the member list that a quorum agrees on.
func (a *Cluster) ReadAgreedList(ctx context.Context) (Listing, error) {
	l, err := a.ReadList(ctx)
	if err == nil && !l.Linear {
		err = fmt.Errorf("no quorum agrees on the member list; %s only answers with its local copy of the list", l.Endpoint)
	}
	return l, err
}

// EndpointOf returns where a member answers, or "". If a survey has found that, it asks nobody.
func (a *Cluster) EndpointOf(ctx context.Context, m world.Member) string {
	if m.Endpoint != "" {
		return m.Endpoint
	}
	return a.FindEndpoint(ctx, m)
}

// FindEndpoint returns an endpoint or client URL at which this member answers, or "".
func (a *Cluster) FindEndpoint(ctx context.Context, m world.Member) (endpoint string) {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	wide := *a
	wide.Endpoints = slices.Concat(a.Endpoints, m.ClientURLs)
	for s := range wide.askForLists(ctx) {
		if s.err == nil && s.memberID() == m.ID && a.Binding.MayMean(s.clusterID()) {
			return s.endpoint
		}
	}
	return ""
}

// noAnswerError is the error if no endpoint gives an answer. errs is by endpoint.
func noAnswerError(endpoints []string, errs map[string]error) error {
	var reasons []string
	by := map[string][]string{} // endpoints by reason
	unreached, refused, runs := len(errs) > 0, false, false
	failed := lists.Filter(endpoints, func(e string) bool { return errs[e] != nil })
	texts := connect.Share(lists.Map(failed, func(e string) string { return DescribeConnectError(errs[e]) }))
	for i, e := range failed {
		err, why := errs[e], texts[i]
		reasons = lists.AppendNew(reasons, why)
		by[why] = append(by[why], e)
		refused = refused || CredentialsRefused(err)
		runs = runs || errors.As(err, new(*withheldError))
		unreached = unreached && connect.IsHostUnreachable(err)
	}
	if len(reasons) == 0 {
		return errors.New("no endpoint of the cluster answers")
	}
	for i, why := range reasons {
		reasons[i] = strings.Join(by[why], ", ") + ": " + why
	}
	text := strings.Join(reasons, "; ")
	switch {
	case refused:
		return &credentialError{text: "no endpoint of the cluster can be used: " + text}
	case runs:
		return errors.New("no endpoint of the cluster reports its state (" + text + ")")
	case unreached: // the hosts through which the endpoints are dialled
		return engine.Tag(errors.New("no endpoint of the cluster answers ("+text+")"), conn.ErrUnreachable)
	}
	return errors.New("no endpoint of the cluster answers (" + text + ")")
}

// agreementTime is how long ListMembers waits for the list of a quorum, once it has one that a member remembers.
const agreementTime = 300 * time.Millisecond

// ListMembers returns the cluster of the first endpoint that answers, without the health of its members.
// Unlike Survey, it waits neither for members that are down nor for a quorum.
func ListMembers(ctx context.Context, l engine.Look, endpoints []string) (world.Cluster, error) {
	a, err := New(l, Reach{Endpoints: endpoints})
	if err != nil {
		return world.Cluster{}, err
	}
	a.AwaitHosts(ctx)
	var c world.Cluster
	route.Reread(ctx, l, func() bool {
		c, err = a.listMembersOnce(ctx)
		return err == nil
	})
	return c, err
}

func (a *Cluster) listMembersOnce(ctx context.Context) (world.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	var heard listAnswers
	for s := range a.askForLists(ctx) {
		switch heard.add(s); {
		case s.err == nil && s.linear:
			return listingFrom(s).Cluster(a.Look.Cluster), nil
		case s.err == nil && len(heard.lists) == 1:
			defer time.AfterFunc(agreementTime, cancel).Stop()
		}
	}
	if len(heard.lists) > 0 {
		if best := heard.findBest(heard.lists[0].response.Header.ClusterId, ""); best != nil {
			return listingFrom(*best).Cluster(a.Look.Cluster), nil
		}
	}
	return world.Cluster{}, noAnswerError(a.Endpoints, heard.errs)
}
