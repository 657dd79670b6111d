package v2client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// Survey reads the state of a cluster over the v2 API: its members, and of each whether it
// serves a read that a quorum agrees on, its version and how far it is behind. It asks all
// members at once, so it takes about 3 s at most if members are dead. Without a quorum, the
// members are those that one of them remembers, and none is healthy; if no client port
// answers, it asks the peer ports for the members. The Cluster is not Known if no member
// answers, if the endpoints belong to different clusters, or if the cluster is not the
// inventory's.
func Survey(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
	a, err := New(l, Reach{Endpoints: endpoints})
	if err != nil {
		return etcdclient.Unheard(l.Cluster, err, etcdclient.CheckCredentials(l.Cluster) != nil)
	}
	began := time.Now()
	c, states := a.Survey(ctx)
	memberlist.Freshen(&c, began, etcdunit.ElectionsOf(l).Timeout(), func(m world.Member) bool {
		ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
		defer cancel()
		return a.AskEndpoint(ctx, states[m.ID].Endpoint).Linear
	})
	return c
}

// maxSurveys is how often a survey is made without finding a quorum, as long as enough
// voters answer or time out: they may elect a leader within a second or two.
const maxSurveys = 3

// Survey returns the cluster, and the states of the members that answered, by ID.
func (a *Cluster) Survey(ctx context.Context) (world.Cluster, map[string]endpointState) {
	var outage world.Budget
	for try := 1; ; try++ {
		var began time.Time
		var round *silence.Round
		var c world.Cluster
		var states map[string]endpointState
		route.Reread(ctx, a.Look, func() bool {
			began = time.Now()
			round = silence.Begin(a.Look, silence.Client{Via: a.via, Timeout: ReadTimeout, IsTimeout: isTimeout, Ping: a.ping})
			c, states = a.Searching().surveyOnce(ctx, round)
			return route.IsComplete(c)
		})
		if c.Known {
			route.AdmitMembers(a.Look, c.Members)
		}
		round.End(ctx)
		c.Abridged = round.HasSkipped()
		b := c.Budget()
		perhaps := 0
		for _, m := range c.Members {
			if s, ok := states[m.ID]; ok && !m.Learner && (s.Linear || s.TimedOut) {
				perhaps++
			}
		}
		if !c.Known || b.Healthy >= b.Quorum || perhaps < b.Quorum || try == maxSurveys || ctx.Err() != nil {
			c.Outage = outage
			a.binding.Follow(c)
			binding.NoteSurvey(a.Look, a.via, a.endpoints, c)
			return c, states
		}
		if time.Since(began) >= ReadTimeout { // else reads failed at a change of the leader
			outage = b
		}
	}
}

// ping asks for the member's own copy of the member list.
func (a *Cluster) ping(ctx context.Context, endpoint string) error {
	return a.Searching().askForMembers(ctx, endpoint).Err
}

func (a *Cluster) surveyOnce(outer context.Context, round *silence.Round) (world.Cluster, map[string]endpointState) {
	ctx, cancel := context.WithTimeout(outer, ReadTimeout)
	defer cancel()
	var (
		mu    sync.Mutex
		wg    sync.WaitGroup
		all   []endpointState
		errs  = map[string]error{}
		asked sync.Map
		ask   func(endpoint string)
	)
	ask = func(endpoint string) {
		if _, begun := asked.LoadOrStore(endpoint, true); begun {
			return
		}
		wg.Go(func() {
			var s endpointState
			unlisted := round.Ask(ctx, endpoint, func(ctx context.Context) error {
				s = a.AskEndpoint(ctx, endpoint)
				return s.Err
			})
			if isTimeout(unlisted) {
				unlisted = route.ExplainTimeout(a.Look, endpoint, unlisted)
			}
			if s.Linear {
				round.NoteQuorum()
			}
			mu.Lock()
			if err := cmp.Or(unlisted, s.Refusal); err != nil {
				errs[endpoint] = err
			} else {
				all = append(all, s)
			}
			mu.Unlock()
			for _, m := range s.Members {
				for _, u := range m.ClientURLs {
					ask(u)
				}
			}
		})
	}
	for _, e := range a.endpoints {
		ask(e)
	}
	wg.Wait()
	if len(all) == 0 {
		err := noAnswerError(a.endpoints, errs)
		if isRefusal(err) {
			return etcdclient.Unheard(a.Look.Cluster, err, true), nil
		}
		return a.surveyPeerPorts(outer, err), nil
	}
	states := map[string]endpointState{}
	best := all[0]
	for _, one := range all {
		if one.Linear && !best.Linear || one.Linear == best.Linear && one.RaftIndex > best.RaftIndex {
			best = one
		}
		if have, ok := states[one.Self]; !ok || one.Linear && !have.Linear {
			states[one.Self] = one
		}
	}
	a.MarkLearners(outer, &best.Listing)
	c := best.Cluster(a.Look.Cluster)
	if c.Why = a.checkCluster(all); c.Why != "" {
		c.Known = false
		return c, states
	}
	fillMembers(&c, states, errs)
	return c, states
}

// surveyPeerPorts is the survey if no client port answers; silent is the error of those. No
// member is healthy then.
func (a *Cluster) surveyPeerPorts(ctx context.Context, silent error) world.Cluster {
	l, err := a.ReadListFromPeers(ctx, silent)
	if err != nil {
		return etcdclient.Unheard(a.Look.Cluster, err, false)
	}
	c := l.Cluster(a.Look.Cluster)
	if want := memberlist.CanonicalID(a.Look.Cluster.ID); want != "" && want != c.ID {
		c.Known, c.Why = false, fmt.Sprintf("the inventory expects cluster %s, but %s belongs to %s", want, l.Endpoint, c.ID)
		return c
	}
	for i := range c.Members {
		c.Members[i].Health, c.Members[i].Why = world.Unhealthy, "serves no clients"
	}
	return c
}

// ReadListFromPeers asks the peer ports of the inventory's hosts for the member list. They
// answer even if a member waits for a quorum before it serves clients. It prefers hosts
// that an endpoint is on. If no port answers, it returns silent.
func (a *Cluster) ReadListFromPeers(ctx context.Context, silent error) (Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	meant := lists.Map(a.endpoints, hostName)
	urls := slices.Concat(slices.Collect(maps.Values(a.Look.Cluster.PeerURLs))...)
	slices.Sort(urls)
	answers := lists.MapParallel(urls, func(u string) *Listing {
		l, _ := a.Searching().ReadListFromPeer(ctx, u) // nil if it does not answer
		if l == nil || !a.binding.MayMean(l.ClusterID) {
			return nil
		}
		return l
	})
	preferred := lists.Filter(answers, func(l *Listing) bool { return l != nil && slices.Contains(meant, hostName(l.Endpoint)) })
	best := cmp.Or(append(preferred, answers...)...)
	if best == nil {
		return Listing{}, silent
	}
	return *best, nil
}

// hostName is the host of a URL, without the port; "" if the URL is invalid.
func hostName(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// ReadListFromPeer asks one peer port for the member list.
func (a *Cluster) ReadListFromPeer(ctx context.Context, peerURL string) (*Listing, error) {
	var list []struct {
		ID         uint64   `json:"id"`
		Name       string   `json:"name"`
		PeerURLs   []string `json:"peerURLs"`
		ClientURLs []string `json:"clientURLs"`
		IsLearner  bool     `json:"isLearner"`
	}
	h, err := a.request(ctx, http.MethodGet, peerURL, "/members", nil, &list)
	if err != nil {
		return nil, err
	}
	l := &Listing{}
	l.ClusterID, l.Endpoint = binding.IDInHeader(h), peerURL
	for _, m := range list {
		l.Members = append(l.Members, memberlist.Member{ID: memberlist.HexID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner})
	}
	memberlist.Sort(l.Members)
	return l, nil
}

// MarkLearners marks the learners, which the v2 API does not distinguish. It asks the peer port
// of the member that gave the list. If that does not answer, all members count as voters,
// which only makes the required quorum larger.
func (a *Cluster) MarkLearners(ctx context.Context, l *Listing) {
	self := l.Find(l.Self)
	if self == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	for _, u := range self.PeerURLs {
		byPeer, err := a.ReadListFromPeer(ctx, u)
		if err != nil || byPeer.ClusterID != l.ClusterID {
			continue
		}
		for i := range l.Members {
			if m := byPeer.Find(l.Members[i].ID); m != nil {
				l.Members[i].Learner = m.Learner
			}
		}
		return
	}
}

// checkCluster says why the endpoints do not belong to the right cluster, or "".
func (a *Cluster) checkCluster(all []endpointState) string {
	ids := map[string]string{}
	for _, s := range all {
		ids[s.ClusterID] = s.Endpoint
	}
	var each []string
	for id, endpoint := range ids {
		each = append(each, id+" at "+endpoint)
	}
	slices.Sort(each)
	if len(each) > 1 {
		return "the endpoints belong to different clusters: " + strings.Join(each, ", ")
	}
	if want := memberlist.CanonicalID(a.Look.Cluster.ID); want != "" && ids[want] == "" {
		return fmt.Sprintf("the inventory expects cluster %s, but the endpoints belong to %s", want, each[0])
	}
	return ""
}

// fillMembers adds the answers to the members, and the leader, alarms and version to the
// cluster.
func fillMembers(c *world.Cluster, states map[string]endpointState, errs map[string]error) {
	var index uint64
	for _, s := range states {
		index = max(index, s.RaftIndex)
	}
	for i := range c.Members {
		m := &c.Members[i]
		m.Health = world.Unhealthy
		s, ok := states[m.ID]
		if !ok {
			m.Why = whyUnanswered(*m, errs)
			m.Hidden = slices.ContainsFunc(m.ClientURLs, func(u string) bool { return route.IsHidden(errs[u]) })
			continue
		}
		m.Version, m.Applied, m.Revision = s.Version, s.RaftIndex, int64(s.Index)
		m.Lag = index - m.Applied
		c.Version = lowerVersion(c.Version, s.ClusterVersion)
		// Each member reports the alarms of the whole cluster. They only concern API 3;
		// members still serve the v2 API.
		kind, alarm := strings.CutPrefix(s.Complaint, "ALARM")
		if a := (world.Alarm{Kind: cmp.Or(strings.TrimSpace(kind), "NOSPACE or CORRUPT")}); alarm && s.Linear && !slices.Contains(c.Alarms, a) {
			c.Alarms = append(c.Alarms, a)
		}
		switch {
		case s.Linear:
			m.Standing = world.Serves
		case s.Leaderless:
			m.Standing = world.Leaderless
		}
		switch {
		case !s.Linear:
			m.Why = s.WhyNotServing
		case s.Complaint != "" && !alarm:
			m.Why = "reports that it is not healthy: " + s.Complaint
		case m.Name == "":
			m.Why = "has not published its name yet"
		default:
			m.Health, c.Leader = world.Healthy, s.Leader
		}
	}
}

// whyUnanswered is why a member did not answer.
func whyUnanswered(m world.Member, errs map[string]error) string {
	if len(m.ClientURLs) == 0 {
		if m.Name == "" {
			return "has not started"
		}
		return "has published no client URLs: it has never served"
	}
	for _, u := range m.ClientURLs {
		if err := errs[u]; err != nil {
			return describeConnectError(err)
		}
	}
	return "does not answer as this member"
}

// lowerVersion is the lower of two cluster versions. It ignores one that is "".
func lowerVersion(a, b string) string {
	if a == "" || (b != "" && releases.Compare(b, a) < 0) {
		return b
	}
	return a
}
