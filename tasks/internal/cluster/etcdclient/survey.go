package etcdclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
)

// Survey reads the state of the cluster: its members, and of each whether it serves a
// linearizable read, its version, its alarms, how far it is behind the leader and whether it
// has lost writes. It asks all members at once, so it takes about 3 s at most if members are
// dead; the others are then asked again, so that their answers are fresh. l.Silence may shorten that wait. Without
// a quorum, the members are those that one of them remembers, and none is healthy. The
// Cluster is not Known if no member answers, if the endpoints belong to different
// clusters, or if the cluster is not the inventory's.
func Survey(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
	a, err := New(l, Reach{Endpoints: endpoints})
	if err != nil {
		return Unheard(l.Cluster, err, CheckCredentials(l.Cluster) != nil)
	}
	a.AwaitHosts(ctx)
	began := time.Now()
	if l.Task == "" { // a task may have changed something itself
		if a.Recent = a.findRecent(false); a.Recent != nil {
			began = a.Recent.began
		}
	}
	c := a.Survey(ctx)
	memberlist.Freshen(&c, began, a.Elections.Timeout(), func(m world.Member) bool { return a.probe(ctx, m.Endpoint, a.Reads) == nil })
	return c
}

// probe makes a linearizable read at an endpoint, unless reads has one. A denied read counts: etcd checks the
// permission after it has asked the quorum.
func (a *Cluster) probe(ctx context.Context, endpoint string, reads *quorumReads) error {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	err := a.ReadFrom(ctx, endpoint, func(c *Client) error {
		_, err := reads.Read(c)
		return err
	})
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil
	}
	return err
}

// Unheard is a cluster of which no member answered this program; err says why. refused
// means that the members refused its credentials, so they may well serve others.
func Unheard(c engine.Cluster, err error, refused bool) world.Cluster {
	return world.Cluster{Why: err.Error(), Refused: refused, Inventory: c.PeerURLs, Unit: c.Unit, Units: c.Units()}
}

// UnheardError is the reason why a cluster is not known. If its members refused this
// program's credentials, the error wraps conn.ErrRefused.
func UnheardError(c world.Cluster) error {
	if c.Refused {
		return &credentialError{text: c.Why}
	}
	return errors.New(c.Why)
}

// MaxSurveys is how often a survey is made without finding a quorum, as long as enough
// voters answer or time out: they may elect a leader within a second or two.
const MaxSurveys = 3

func (a *Cluster) Survey(ctx context.Context) world.Cluster {
	return a.SurveyWithRetries(ctx, 1, MaxSurveys)
}

// SurveyWithRetries surveys up to tries times if a voter is slow, so that one whose disk
// was busy for a moment is not reported as unhealthy, and up to most times without a quorum.
func (a *Cluster) SurveyWithRetries(ctx context.Context, tries, most int) world.Cluster {
	var outage world.Budget
	policy := a.Look.Silence
	defer func() { a.Look.Silence = policy }()
	for try := 1; ; try++ {
		s := a.recallOrSurvey(ctx)
		c := s.cluster
		b := c.Budget()
		enough := c.Known && b.Healthy >= b.Quorum && (!s.late || try >= tries)
		if enough || !s.hopeful || try >= most || ctx.Err() != nil {
			c.Outage = outage
			a.Binding.Follow(c)
			binding.NoteSurvey(a.Look, a.via, a.Endpoints, c)
			return c
		}
		if b.LacksQuorum() && time.Since(s.began) > a.Elections.Timeout() { // else reads failed at a change of the leader
			outage = b
		}
		// A member that has just fallen silent in a run gets all tries. A plan waits again before it refuses.
		isNewInRun := a.Look.Task != "" && !c.Abridged
		if policy == engine.SkipSilentIfQuorum && (isNewInRun || b.LacksQuorum()) {
			a.Look.Silence = engine.AwaitSilent
		}
	}
}

// recallOrSurvey returns the recent survey, once, or else makes one.
func (a *Cluster) recallOrSurvey(ctx context.Context) surveyed {
	if recent := a.Recent; recent != nil {
		a.Recent, a.versions = nil, recent.versions
		return *recent
	}
	a.versions = &clusterVersions{}
	if url := a.versionAt; url != "" {
		go a.versions.read(ctx, *a, url)
	}
	var once *Cluster
	var began time.Time
	var s surveyed
	route.Reread(ctx, a.Look, func() bool {
		once, began = a.Searching().beginRound(), time.Now()
		once.Reads = &quorumReads{}
		s = once.surveyOnce(ctx)
		return route.IsComplete(s.cluster)
	})
	if s.cluster.Known {
		route.AdmitMembers(a.Look, s.cluster.Members)
	}
	once.round.End(ctx)
	s.cluster.Abridged = once.round.HasSkipped()
	s.began, s.versions = began, a.versions
	if ctx.Err() == nil {
		a.keepSurvey(s)
	}
	return s
}

// memberAnswer is the answers of one member to a survey.
type memberAnswer struct {
	endpoint     string // the client URL that was asked
	status       *clientv3.StatusResponse
	read         *clientv3.GetResponse
	why          string // why it is unhealthy; "" if it served its read
	otherCluster string // ID of the cluster on whose data it runs, if that is not this one
	timedOut     bool   // it gave no answer in time, not even a refusal
	hidden       bool   // see world.Member.Hidden
	refused      bool   // it answered, but one side refused the other's certificate, or etcd the login
}

// quorumPart is the member's part in the quorum. A member that knows a leader but
// serves no read may be slow, or about to notice that the leader is gone.
func (f *memberAnswer) quorumPart() world.Standing {
	switch {
	case f.status == nil:
		return world.MayServe
	case f.why == "":
		return world.Serves
	case f.status.Leader == 0:
		return world.Leaderless
	}
	return world.MayServe
}

// memberKey identifies a member. Members of different clusters can have the same ID,
// which etcd computes from the peer URLs and the cluster token.
type memberKey struct {
	cluster uint64
	member  string
}

// surveyOnce surveys once. Only members that a list has just named are asked for their status: one
// that was removed a moment ago panics at that request.
func (a *Cluster) surveyOnce(outer context.Context) surveyed {
	ctx, cancel := context.WithTimeout(outer, a.ReadTimeout)
	answers := a.askForLists(ctx)
	defer func() {
		cancel()
		for range answers { // until the requests have returned their clients
		}
	}()
	var (
		heard  listAnswers
		wg     sync.WaitGroup
		states = map[memberKey]*memberAnswer{}
	)
	for s := range heard.untilAgreed(answers, len(a.Endpoints)) {
		if s.linear {
			a.round.NoteQuorum()
		}
		id := s.response.Header.ClusterId
		members := ListedFrom(s.response.Members)
		for _, m := range members {
			at := memberKey{id, m.ID}
			if states[at] == nil {
				f := &memberAnswer{} // read only after the wait
				states[at] = f
				wg.Go(func() {
					*f = *a.askMember(ctx, m, a.listRoutes(m, members, s.endpoint), id)
					a.Reads.noteAnswer(m, f, members, a.Endpoints)
				})
			}
		}
	}
	wg.Wait()
	ids := heard.groupEndpoints()
	id, why := a.chooseCluster(ids, heard.hasQuorum)
	best := heard.findBest(id, "")
	if best == nil {
		err := noAnswerError(a.Endpoints, heard.errs)
		return surveyed{cluster: Unheard(a.Look.Cluster, err, CredentialsRefused(err))}
	}
	list := listingFrom(*best)
	c := list.Cluster(a.Look.Cluster)
	if c.Why = why; c.Why != "" {
		c.Known = false
		return surveyed{cluster: c}
	}
	if separate := a.describeSeparate(outer, heard.ofCluster(id)); separate != "" {
		c.Known, c.Split, c.Why = false, true, separate
		return surveyed{cluster: c}
	}
	split := heard.describeSplit(id)
	if split != "" && !a.AcceptsSplit {
		c.Known, c.Split, c.Why = false, true, split
		return surveyed{cluster: c, hopeful: true} // a removal between two answers looks the same
	}
	seen := map[string]*memberAnswer{}
	for _, m := range list.Members {
		f, endpoint := states[memberKey{id, m.ID}], heard.findEndpoint(id, m.ID)
		if endpoint != "" && f != nil && f.status == nil {
			// The advertised client URLs may be wrong from here, and may have used up the time.
			f = a.askAgain(ctx, outer, endpoint, m, id)
		}
		seen[m.ID] = f
	}
	chosen := a.withBinding(binding.To(c.ID))
	dropOtherLogs(seen, func(endpoint string) (uint64, error) { return chosen.readCommitted(outer, endpoint) })
	s, perhaps := surveyed{List: list}, 0
	for i, m := range list.Members {
		f, endpoint := seen[m.ID], heard.findEndpoint(id, m.ID)
		if f == nil {
			continue
		}
		c.Members[i].Foreign = f.otherCluster
		if !m.Learner && (f.status != nil || f.timedOut) {
			perhaps++
			s.late = s.late || f.timedOut || f.why != ""
		}
		isServingVoter := !m.Learner && f.quorumPart() == world.Serves
		isOneCluster := len(ids) == 1 && split == ""
		if isServingVoter && best.linear && isOneCluster {
			s.serving = append(s.serving, endpoint)
		}
	}
	fillMembers(&c, seen)
	chosen.markLosses(outer, &c, collectProgress(seen))
	if slices.Contains(withoutAlarms, c.Version) {
		chosen.addAlarms(ctx, &c)
	}
	s.cluster, s.hopeful = c, perhaps >= c.Budget().Quorum
	return s
}

// withoutAlarms is the cluster versions in which the status of a member has no alarms.
var withoutAlarms = []string{"3.0.0", "3.1.0", "3.2.0", "3.3.0"}

// addAlarms asks a member that serves for the alarms of the cluster. If it does not answer,
// there are none to report.
func (a *Cluster) addAlarms(ctx context.Context, c *world.Cluster) {
	for _, m := range c.Members {
		if m.Health != world.Healthy || m.Learner {
			continue
		}
		var found *clientv3.AlarmResponse
		err := a.ReadFrom(ctx, m.Endpoint, func(c *Client) (err error) {
			found, err = c.Maintain().AlarmList(c.RequestCtx)
			return err
		})
		if err != nil {
			continue
		}
		for _, alarm := range found.Alarms {
			one := world.Alarm{Kind: alarm.Alarm.String()}
			if alarm.MemberID != 0 {
				one.Member = memberlist.HexID(alarm.MemberID)
			}
			c.Alarms = append(c.Alarms, one)
		}
		return
	}
}

// askMember asks one member at all these URLs, and returns the first answer that
// comes from this member.
func (a *Cluster) askMember(ctx context.Context, m memberlist.Member, urls []string, clusterID uint64) *memberAnswer {
	if len(m.ClientURLs) == 0 {
		if m.Name == "" {
			return &memberAnswer{why: "has not started"}
		}
		return &memberAnswer{why: "has published no client URLs: it has never served"}
	}
	answers := make(chan *memberAnswer, len(urls))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, u := range urls {
		go func() { answers <- a.askEndpoint(ctx, u, m, clusterID) }()
	}
	best := <-answers
	for range urls[1:] {
		if best.status != nil {
			break
		}
		if f := <-answers; f.status != nil || f.hidden || best.why == "" {
			best = f
		}
	}
	return best
}

// askEndpoint asks for the status and for a read. The read is linearizable for a voter,
// and serializable for a learner, which serves no other.
func (a *Cluster) askEndpoint(ctx context.Context, endpoint string, m memberlist.Member, clusterID uint64) *memberAnswer {
	f := &memberAnswer{endpoint: endpoint}
	var wg sync.WaitGroup
	var readErr error
	wg.Go(func() {
		readErr = a.ReadFrom(ctx, endpoint, func(c *Client) (err error) {
			if m.Learner {
				f.read, err = c.Get(c.RequestCtx, "health", clientv3.WithKeysOnly(), clientv3.WithSerializable())
			} else {
				f.read, err = a.Reads.Read(c)
			}
			return err
		})
	})
	status, err := a.ReadStatus(ctx, endpoint)
	if isTimeout(err) {
		err = route.ExplainTimeout(a.Look, endpoint, err)
	}
	if err == nil && status.Leader == 0 && a.Reads != nil {
		a.Reads.noteLeaderless(endpoint)
	}
	wg.Wait()
	switch {
	case err != nil:
		f.why, f.timedOut, f.refused = DescribeConnectError(err), isTimeout(err), CredentialsRefused(err)
		f.hidden = route.IsHidden(err)
	case status.Header.ClusterId != clusterID:
		f.otherCluster = memberlist.HexID(status.Header.ClusterId)
		f.why = "runs on the data of another cluster, " + f.otherCluster
	case memberlist.HexID(status.Header.MemberId) != m.ID:
		f.why = fmt.Sprintf("another member answers at %s: %s", endpoint, memberlist.HexID(status.Header.MemberId))
	default:
		f.status = status
	}
	switch {
	case f.why != "" || readErr == nil:
	case errors.Is(readErr, rpctypes.ErrPermissionDenied):
		// The member served the read; this user only lacks the permission for the key.
	case errors.Is(readErr, context.DeadlineExceeded), errors.Is(readErr, rpctypes.ErrNoLeader), ctx.Err() != nil:
		f.why = "serves no linearizable read: no quorum, or too slow"
	default:
		f.why = "serves no linearizable read: " + rpctypes.ErrorDesc(readErr)
	}
	if f.why != "" {
		f.read = nil
	}
	return f
}

// alarmPattern matches an alarm in the errors of a status. An alarm that no member has
// raised has no ID.
var alarmPattern = lazyregexp.New(`^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)`)

// collectAlarms is the alarms that the members report. Each reports those of the whole
// cluster. A member that does not serve may report alarms that have been disarmed since,
// so it counts only if no member serves.
func collectAlarms(states map[string]*memberAnswer) []world.Alarm {
	serves := func(f *memberAnswer) bool { return f != nil && f.status != nil && f.why == "" }
	anyServes := slices.ContainsFunc(slices.Collect(maps.Values(states)), serves)
	var alarms []world.Alarm
	for _, f := range states {
		if f == nil || f.status == nil || (anyServes && !serves(f)) {
			continue
		}
		for _, e := range f.status.Errors {
			at := alarmPattern.FindStringSubmatch(e)
			if at == nil {
				continue
			}
			alarm := world.Alarm{Kind: at[2]}
			if id, err := strconv.ParseUint(at[1], 10, 64); err == nil && id != 0 {
				alarm.Member = memberlist.HexID(id)
			}
			alarms = lists.AppendNew(alarms, alarm)
		}
	}
	slices.SortFunc(alarms, func(a, b world.Alarm) int {
		return cmp.Or(strings.Compare(a.Member, b.Member), strings.Compare(a.Kind, b.Kind))
	})
	return alarms
}

// fillMembers adds the answers to the members, and the leader, alarms and version to
// the cluster.
func fillMembers(c *world.Cluster, states map[string]*memberAnswer) {
	var index uint64
	for _, f := range states {
		if f == nil || f.status == nil {
			continue
		}
		index = max(index, f.status.RaftIndex)
		if f.status.Leader != 0 && f.why == "" {
			c.Leader = memberlist.HexID(f.status.Leader)
		}
	}
	c.Alarms = collectAlarms(states)
	for i := range c.Members {
		m := &c.Members[i]
		f := states[m.ID]
		if f == nil {
			m.Health, m.Why = world.Unknown, "was not asked"
			continue
		}
		m.Health, m.Why, m.Standing, m.Refused, m.Silent = world.Unhealthy, f.why, f.quorumPart(), f.refused, f.timedOut
		m.Hidden = f.hidden
		if f.status == nil {
			continue
		}
		m.Endpoint = f.endpoint
		m.Version, m.StorageVersion, m.Applied = f.status.Version, f.status.StorageVersion, f.status.RaftAppliedIndex
		m.Term = f.status.RaftTerm
		m.Size, m.InUse, m.Quota = f.status.DbSize, f.status.DbSizeInUse, max(f.status.DbSizeQuota, 0)
		if f.status.Leader != 0 {
			m.Leader = memberlist.HexID(f.status.Leader)
		}
		m.Applied = cmp.Or(m.Applied, f.status.RaftIndex) // etcd before 3.4 gives the applied index as the only one
		if index > m.Applied {
			m.Lag = index - m.Applied
		}
		// The revision of the read is agreed on; without a read it is the member's own.
		m.Revision = f.status.Header.Revision
		if f.read != nil {
			m.Revision = f.read.Header.Revision
		}
		if m.Why == "" {
			m.Health = world.Healthy
		}
	}
	c.Version, c.Downgrade = c.LowestRelease(), downgradeTarget(states)
}

// downgradeTarget is the cluster version to which a downgrade is under way; "" if there is none.
// Only members from 3.6 on tell. One that does not serve may not know the latest, so it counts
// only if no other one tells.
func downgradeTarget(states map[string]*memberAnswer) string {
	target, known := "", false
	for _, f := range states {
		tells := f != nil && f.status != nil && f.status.DowngradeInfo != nil
		if !tells || (known && f.why != "") {
			continue
		}
		if serves := f.why == ""; serves || target == "" {
			target, known = f.status.DowngradeInfo.GetTargetVersion(), serves
		}
	}
	return target
}
