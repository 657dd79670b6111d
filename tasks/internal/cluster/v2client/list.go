package v2client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// Listing is the member list as the v2 API gives it. The run journal keeps it.
type Listing struct {
	memberlist.List[Listed]
	Self  string // ID of the member that gave it; "" if it did not say
	Index uint64 // of its v2 store; 0 if it did not say
}

// Listed is the members of a list. The v2 API does not mark learners; see MarkLearners.
type Listed []memberlist.Member

// MarshalJSON writes the names that the v2 API uses, which run journals have as well. Reading
// needs no counterpart, since it ignores the case of names.
func (ms Listed) MarshalJSON() ([]byte, error) {
	type member struct {
		ID         string   `json:"id"`
		Name       string   `json:"name"`
		PeerURLs   []string `json:"peerURLs"`
		ClientURLs []string `json:"clientURLs"`
		Learner    bool     `json:"learner"`
	}
	return json.Marshal(lists.Map(ms, func(m memberlist.Member) member { return member(m) }))
}

// endpointState is what one endpoint reports of the cluster and of itself.
type endpointState struct {
	Listing
	Err            error // why there is no list
	Leader         string
	Version        string // of the server
	ClusterVersion string
	WhyNotServing  string // why it served no read that a quorum agrees on
	Complaint      string // the problem that its /health reports, such as "ALARM NOSPACE"
	TimedOut       bool   // such a read timed out
	Refusal        error  // it refused this program's credentials for such a read
	Leaderless     bool   // it reports that it has no leader

	RaftIndex uint64        // of the log; 0 if not reported
	Uptime    time.Duration // 0 if not reported
}

// leaderlessWait is how long a member without a leader has for a read that needs a quorum:
// about the time of an election by default.
const leaderlessWait = time.Second

// AskEndpoint asks one endpoint for its state. It reads a key with a quorum, and then the
// member list: once a server answers such a read, it has every change that was agreed on
// before, so its list is the one of the cluster. At the same time it asks for the list
// that the member remembers, which is used if there is no quorum.
func (a *Cluster) AskEndpoint(ctx context.Context, endpoint string) endpointState {
	var agreed, remembered endpointState
	var readErr error
	var both sync.WaitGroup
	reading, cut := context.WithCancel(ctx)
	defer cut()
	both.Go(func() {
		var h http.Header
		if h, readErr = a.request(reading, http.MethodGet, endpoint, "/v2/keys/?quorum=true", nil, nil); readErr != nil {
			return
		}
		agreed = a.askForMembers(ctx, endpoint)
		agreed.Linear = agreed.Err == nil
		agreed.readIndexes(h)
	})
	remembered = a.askForMembers(ctx, endpoint)
	if remembered.Err == nil {
		a.askForStatus(ctx, endpoint, &remembered)
	}
	if remembered.Err != nil || remembered.Leader == "" {
		// The read fails until there is a leader again.
		defer time.AfterFunc(leaderlessWait+a.elections.Longer()/2, cut).Stop()
	}
	both.Wait()
	s := remembered
	switch {
	case agreed.Linear:
		s.Listing, s.RaftIndex = agreed.Listing, agreed.RaftIndex
		s.Self = remembered.Self
		s.Err = nil
	case s.Err == nil && readErr == nil:
		s.WhyNotServing = "does not list its members: " + describeConnectError(agreed.Err)
	case s.Err == nil:
		s.WhyNotServing, s.TimedOut = "serves no quorum read: "+describeConnectError(readErr), isTimeout(readErr)
		if isRefusal(readErr) {
			s.Refusal = readErr
		}
	}
	return s
}

// askForMembers reads the list that the endpoint has.
func (a *Cluster) askForMembers(ctx context.Context, endpoint string) (s endpointState) {
	s.Endpoint = endpoint
	var list struct {
		Members Listed `json:"members"`
	}
	h, err := a.request(ctx, http.MethodGet, endpoint, "/v2/members", nil, &list)
	if err != nil {
		if r, ok := errors.AsType[*refusalError](err); ok && r.status == http.StatusNotFound {
			err = errors.New("does not serve the v2 API: etcd 3.4 and 3.5 need --enable-v2 (ETCD_ENABLE_V2=true), later versions do not support it")
		}
		s.Err = err
		return s
	}
	s.ClusterID, s.Members = binding.IDInHeader(h), canonicalMembers(list.Members)
	return s
}

// canonicalMembers is the members with canonical IDs, in the order of lists.
func canonicalMembers(members Listed) Listed {
	for i := range members {
		members[i].ID = memberlist.CanonicalID(members[i].ID)
	}
	memberlist.Sort(members)
	return members
}

// askForStatus asks the endpoint which member it is, and for its leader, uptime, version,
// indexes and health. What it does not report stays empty.
func (a *Cluster) askForStatus(ctx context.Context, endpoint string, s *endpointState) {
	var leader struct {
		ID string `json:"id"`
	}
	if _, err := a.request(ctx, http.MethodGet, endpoint, "/v2/members/leader", nil, &leader); err == nil {
		s.Leader = memberlist.CanonicalID(leader.ID)
	} else {
		s.Leaderless = isUnavailable(err)
	}
	var self struct {
		ID        string    `json:"id"`
		StartTime time.Time `json:"startTime"`
	}
	if h, err := a.request(ctx, http.MethodGet, endpoint, "/v2/stats/self", nil, &self); err == nil {
		s.Self = memberlist.CanonicalID(self.ID)
		// Both times are by that host's clock, so it does not matter if the clock is wrong.
		if now, err := http.ParseTime(h.Get("Date")); err == nil && !self.StartTime.IsZero() {
			s.Uptime = max(0, now.Sub(self.StartTime))
		}
	}
	var v struct{ Etcdserver, Etcdcluster string }
	if _, err := a.request(ctx, http.MethodGet, endpoint, "/version", nil, &v); err == nil {
		s.Version, s.ClusterVersion = v.Etcdserver, v.Etcdcluster
	}
	if h, err := a.request(ctx, http.MethodGet, endpoint, "/v2/keys/", nil, nil); err == nil {
		s.readIndexes(h)
	}
	var own struct{ Health, Reason string }
	_, err := a.request(ctx, http.MethodGet, endpoint, "/health", nil, &own)
	if r, _ := errors.AsType[*refusalError](err); isUnavailable(err) {
		_ = json.Unmarshal([]byte(r.text), &own) // older servers give no reason
	}
	if err == nil && own.Health != "true" || isUnavailable(err) {
		s.Complaint = cmp.Or(own.Reason, noReason)
	}
}

// noReason is the complaint of a server that is not healthy and gives no reason. It has
// an alarm or no leader.
const noReason = "ALARM"

func (s *endpointState) readIndexes(h http.Header) {
	// A missing or invalid index is 0.
	s.Index, _ = strconv.ParseUint(h.Get("X-Etcd-Index"), 10, 64)
	s.RaftIndex, _ = strconv.ParseUint(h.Get("X-Raft-Index"), 10, 64)
}

// ReadList reads the member list that a quorum agrees on or, without a quorum, the one
// that the member with the longest log remembers. The error says why no endpoint answered.
func (a *Cluster) ReadList(ctx context.Context) (l Listing, err error) {
	route.Reread(ctx, a.Look, func() bool {
		l, err = a.readListOnce(ctx)
		return err == nil && l.Linear
	})
	return l, err
}

func (a *Cluster) readListOnce(ctx context.Context) (Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	seen := make(chan endpointState, len(a.endpoints))
	for _, e := range a.endpoints {
		go func() { seen <- a.AskEndpoint(ctx, e) }()
	}
	var best endpointState
	errs := map[string]error{}
	for range a.endpoints {
		switch s := <-seen; {
		case s.Err != nil || s.Refusal != nil:
			errs[s.Endpoint] = cmp.Or(s.Err, s.Refusal)
		case s.Linear:
			return s.Listing, nil
		case best.Endpoint == "" || s.RaftIndex > best.RaftIndex:
			best = s
		}
	}
	if best.Endpoint == "" {
		return Listing{}, noAnswerError(a.endpoints, errs)
	}
	return best.Listing, nil
}

// isFromOnlyVoter reports whether the list comes from the member that was the only voter
// before. Then it is as reliable as one that a quorum agrees on.
func (l Listing) isFromOnlyVoter(before Listing) bool {
	return len(before.Members) == 1 && l.Self != "" && l.Self == before.Members[0].ID && l.ClusterID == before.ClusterID
}

// readAgreedList reads the member list that a quorum agrees on, or that of the member that
// was the only voter before.
func (a *Cluster) readAgreedList(ctx context.Context, before Listing) (Listing, error) {
	l, err := a.ReadList(ctx)
	if err == nil && !l.Linear && !l.isFromOnlyVoter(before) {
		err = fmt.Errorf("no quorum agrees on the member list; %s only answers with its local copy of the list", l.Endpoint)
	}
	return l, err
}

// isUnavailable reports whether err is the answer of a member without a leader.
func isUnavailable(err error) bool {
	r, ok := errors.AsType[*refusalError](err)
	return ok && r.status == http.StatusServiceUnavailable
}

// isRefusal reports whether etcd refused this program's user, or one side refused the
// other's certificate. The member may well serve others.
func isRefusal(err error) bool {
	r, ok := errors.AsType[*refusalError](err)
	isDenied := ok && (r.status == http.StatusUnauthorized || r.status == http.StatusForbidden)
	return isDenied || etcdclient.CredentialsRefused(err)
}

// noAnswerError is the error if no endpoint gives an answer. errs is by endpoint.
func noAnswerError(endpoints []string, errs map[string]error) error {
	var parts []string
	var refusal error
	unreached := len(errs) > 0
	for _, e := range endpoints {
		if err := errs[e]; err != nil {
			parts = append(parts, e+": "+describeConnectError(err))
			unreached = unreached && connect.IsHostUnreachable(err)
			if isRefusal(err) {
				refusal = err
			}
		}
	}
	if refusal != nil {
		return fmt.Errorf("no endpoint of the cluster can be used: %w", refusal)
	}
	text := "no endpoint of the cluster answers (" + strings.Join(parts, "; ") + ")"
	if unreached { // the hosts through which the endpoints are dialled
		return engine.Tag(errors.New(text), conn.ErrUnreachable)
	}
	return errors.New(text)
}
