package access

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
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
)

// listAnswer is the answer of one endpoint to a request for the member list.
type listAnswer struct {
	endpoint string
	linear   bool // the request was for the list that a quorum agrees on, not for what the member remembers
	response *clientv3.MemberListResponse
	err      error
}

// errProxy is for etcd's gRPC proxy, which makes up a member list that names no cluster.
var errProxy = errors.New("a gRPC proxy answers there, not a member")

// askForLists asks all endpoints at once for the member list, each for the one that a
// quorum agrees on and for the one that it remembers. The channel closes when all have
// answered or ctx has ended. The caller has to drain it or end ctx.
func (a *Cluster) askForLists(ctx context.Context) <-chan listAnswer {
	seen := make(chan listAnswer, 2*len(a.Endpoints))
	var wg sync.WaitGroup
	for _, endpoint := range a.Endpoints {
		for _, linear := range []bool{false, true} {
			wg.Go(func() {
				s := listAnswer{endpoint: endpoint, linear: linear}
				s.err = a.ReadFrom(ctx, endpoint, func(c *Client) (err error) {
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

// untilAgreed yields the answers of askForLists until further ones cannot matter: a quorum agrees on a
// list, and each of the endpoints has failed or has named the same cluster.
func untilAgreed(answers <-chan listAnswer, endpoints int) iter.Seq[listAnswer] {
	return func(yield func(listAnswer) bool) {
		clusters, agreed := map[uint64]bool{}, false
		var heard []listAnswer
		for s := range answers {
			if !s.linear {
				endpoints--
			}
			if s.err == nil {
				clusters[s.response.Header.ClusterId], agreed = true, agreed || s.linear
				heard = append(heard, s)
			}
			if !yield(s) || agreed && endpoints == 0 && len(clusters) == 1 && len(findApart(heard)) == 0 {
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
	var major, minor int
	_, err := fmt.Sscanf(v, "%d.%d", &major, &minor)
	return err == nil && (major > 3 || major == 3 && minor >= 5)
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
		ClusterID: memberlist.HexID(s.response.Header.ClusterId), Linear: s.linear, Endpoint: s.endpoint,
		Members: ListedFrom(s.response.Members),
	}
}

// ReadList reads the member list that a quorum agrees on or, without a quorum, the one
// that a member remembers. If enough voters for a quorum answer, they may be electing a
// leader, so it tries once more. The error says why no endpoint answered.
func (a *Cluster) ReadList(ctx context.Context) (Listing, error) {
	a.Hosts.Wait(ctx)
	for wait := a.ReadTimeout; ; wait = 2 * a.ReadTimeout {
		l, alive, err := a.readListOnce(ctx, wait)
		if err != nil || l.Linear || wait > a.ReadTimeout || alive < world.Quorum(l.CountVoters()) {
			return l, err
		}
	}
}

// clusterAnswers is the answers of the endpoints of one cluster.
type clusterAnswers struct {
	fromStaying *listAnswer // a list that a quorum agrees on
	fromLeaving *listAnswer // the same, from the member that the task removes
	remembered  *listAnswer // the list that the member with the latest term remembers
	answered    int         // number of members that answered
}

// readListOnce asks all endpoints once. alive is the number of members that answered.
// It uses the list of the member that the task removes only if no other member gives one,
// because the change is sent to the same endpoint, and that member stops when it is
// removed, perhaps before it answers. An agreed list is returned at once if most endpoints
// belong to its cluster. Otherwise it waits for all answers, because another cluster may be
// the right one.
func (a *Cluster) readListOnce(ctx context.Context, wait time.Duration) (l Listing, alive int, err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	clusters := map[uint64]*clusterAnswers{}
	endpoints := map[uint64][]string{}
	errs := map[string]error{}
	var heard []listAnswer
	for s := range a.askForLists(ctx) {
		if s.err != nil {
			if errs[s.endpoint] == nil || !s.linear {
				errs[s.endpoint] = s.err
			}
			continue
		}
		id := s.response.Header.ClusterId
		if clusters[id] == nil {
			clusters[id] = &clusterAnswers{}
		}
		endpoints[id], heard = lists.AppendNew(endpoints[id], s.endpoint), append(heard, s)
		c := clusters[id]
		switch {
		case s.linear && memberlist.HexID(s.response.Header.MemberId) == a.Leaving:
			c.fromLeaving = &s
		case s.linear:
			c.fromStaying = &s
		default:
			c.answered++
			if c.remembered == nil || s.response.Header.RaftTerm > c.remembered.response.Header.RaftTerm {
				c.remembered = &s
			}
		}
		if c.fromStaying != nil && a.isMajority(len(endpoints[id])) && len(findApart(heard)) == 0 {
			return listingFrom(*c.fromStaying), c.answered, nil
		}
	}
	id, why := a.chooseCluster(endpoints, func(id uint64) bool { return clusters[id].fromStaying != nil || clusters[id].fromLeaving != nil })
	if len(clusters) > 1 && why != "" {
		return Listing{}, 0, errors.New(why)
	}
	if split := describeSplit(heard, id); split != "" {
		return Listing{}, 0, errors.New(split)
	}
	c := ptr.Or(clusters[id], clusterAnswers{})
	best := cmp.Or(c.fromStaying, c.fromLeaving, c.remembered)
	if best == nil || best.isFromRefused(errs) {
		return Listing{}, 0, noAnswerError(a.Endpoints, errs)
	}
	return listingFrom(*best), c.answered, nil
}

// isFromRefused reports whether the list is one that a member remembers, and the member
// refused this program's request for the agreed one. etcd gives the former to everybody.
func (s listAnswer) isFromRefused(errs map[string]error) bool {
	return !s.linear && CredentialsRefused(errs[s.endpoint])
}

// ReadAgreedList reads the member list that a quorum agrees on.
func (a *Cluster) ReadAgreedList(ctx context.Context) (Listing, error) {
	l, err := a.ReadList(ctx)
	if err == nil && !l.Linear {
		err = fmt.Errorf("no quorum agrees on the member list; %s only answers with the list that it remembers", l.Endpoint)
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
		if s.err == nil && memberlist.HexID(s.response.Header.MemberId) == m.ID {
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
	for _, e := range endpoints {
		err := errs[e]
		if err == nil {
			continue
		}
		why := DescribeConnectError(err)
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
	a.Hosts.Wait(ctx)
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	var best *listAnswer
	errs := map[string]error{}
	for s := range a.askForLists(ctx) {
		switch {
		case s.err == nil && s.linear:
			return listingFrom(s).Cluster(l.Cluster), nil
		case s.err == nil && best == nil:
			best = &s
			defer time.AfterFunc(agreementTime, cancel).Stop()
		case s.err != nil && errs[s.endpoint] == nil:
			errs[s.endpoint] = s.err
		}
	}
	if best == nil || best.isFromRefused(errs) {
		return world.Cluster{}, noAnswerError(a.Endpoints, errs)
	}
	return listingFrom(*best).Cluster(l.Cluster), nil
}
