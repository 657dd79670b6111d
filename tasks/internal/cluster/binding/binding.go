// Package binding keeps requests to etcd with the cluster that a job is about. It knows which cluster ID a job
// expects, and how a connection proves its cluster. It must not know task types, or how a cluster is chosen among
// several. It cannot tell clusters with the same ID apart; the survey and the hosts do that.
package binding

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// Binding is the cluster that requests are meant for. Several goroutines may use it at once.
type Binding struct {
	isSearch bool

	mu sync.Mutex
	id string // "" until a cluster has answered
}

// To returns a binding to a cluster ID in hex. With "", it binds to the first cluster that answers.
func To(id string) *Binding { return &Binding{id: memberlist.CanonicalID(id)} }

// Search returns the binding of reads that look for other clusters. It accepts every cluster, and allows no change.
func Search() *Binding { return &Binding{isSearch: true} }

// ErrSearch is the error of a change that has the binding of a Search.
var ErrSearch = errors.New("the request was not sent, because it is not bound to a cluster ID; this is a bug in etcdplay")

// IsSearch reports whether the binding was made by Search.
func (b *Binding) IsSearch() bool { return b.isSearch }

// ID returns the expected cluster ID; "" if there is none yet.
func (b *Binding) ID() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.id
}

// MayMean reports whether Check would accept a cluster ID. It does not bind to that ID.
func (b *Binding) MayMean(id string) bool {
	expected := b.ID()
	return b.isSearch || expected == "" || expected == id
}

// Follow binds to the cluster that a survey has chosen, if it has chosen one.
func (b *Binding) Follow(c world.Cluster) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.Known {
		b.id = c.ID
	}
}

// Check returns a *MismatchError if an endpoint has answered with the ID of another cluster. The id of an answer
// without one is "".
func (b *Binding) Check(endpoint, id string) error {
	if b.isSearch || id == "" {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.id == "" {
		b.id = id
	}
	if id != b.id {
		return &MismatchError{Endpoint: endpoint, Found: id, Expected: b.id}
	}
	return nil
}

// Require is Check for an answer that has to prove its cluster.
func (b *Binding) Require(endpoint, id string) error {
	if id == "" {
		return fmt.Errorf("%s does not report its cluster ID; use the client URL of a member as the endpoint", endpoint)
	}
	return b.Check(endpoint, id)
}

// IDInHeader returns the cluster ID in an answer of the v2 API or of a peer URL; "" if it has none.
func IDInHeader(h http.Header) string { return memberlist.CanonicalID(h.Get("X-Etcd-Cluster-Id")) }

// MismatchError says that an endpoint belongs to another cluster than the job is about.
type MismatchError struct{ Endpoint, Found, Expected string }

func (e *MismatchError) Error() string {
	return fmt.Sprintf("%s answers for cluster %s, but this job is about cluster %s; %s shows which cluster runs where",
		e.Endpoint, e.Found, e.Expected, advice.Inline("check"))
}

// meantCluster is the cluster that the safety rules have judged last. It is decided only if the inventory has no ID.
const meantCluster engine.Decision[surveyed] = "cluster"

// surveyed is a cluster, and where surveys have found it. The zero value binds no request.
type surveyed struct {
	ID        string   `json:"id,omitempty"`
	Endpoints []string `json:"endpoints,omitempty"` // see describeWays
}

// describeWays returns each endpoint as URL, or as "URL via HOST".
func describeWays(via string, endpoints []string) []string {
	if via == "" {
		return endpoints
	}
	return lists.Map(endpoints, func(endpoint string) string { return endpoint + " via " + via })
}

// ForJob returns the binding of a task's requests to endpoints, which it reaches via a host unless that is "". That is
// the inventory's ID. Without one, it is the cluster of the latest survey, which the safety rules have judged, if surveys
// of that cluster have covered the endpoints.
func ForJob(l engine.Look, via string, endpoints []string) *Binding {
	if l.Cluster.ID != "" {
		return To(l.Cluster.ID)
	}
	meant, _ := meantCluster.Get(l, "")
	if len(lists.Without(describeWays(via, endpoints), meant.Endpoints...)) > 0 {
		return To("")
	}
	return To(meant.ID)
}

// NoteSurvey records a survey for ForJob. A cluster without a quorum binds no later task, because the job may be
// about to replace it.
func NoteSurvey(l engine.Look, via string, endpoints []string, c world.Cluster) {
	if !c.Known || c.Budget().LacksQuorum() {
		ForgetSurvey(l)
		return
	}
	var leader leaderURLs
	if m := c.Member(c.Leader); m != nil {
		leader = m.PeerURLs
	}
	memo.Put(l.Kept, "latest", leader)
	if l.Cluster.ID != "" {
		return
	}
	meant, _ := meantCluster.Get(l, "")
	if meant.ID != c.ID {
		meant = surveyed{ID: c.ID}
	}
	ofMembers := lists.FlatMap(c.Members, func(m world.Member) []string { return append([]string{m.Endpoint}, m.ClientURLs...) })
	covered := lists.Without(slices.Concat(endpoints, ofMembers), "")
	meant.Endpoints = lists.Union(meant.Endpoints, describeWays(via, covered)) // so that few surveys add a line to the run journal
	meantCluster.Set(l, "", meant)
}

// ForgetSurvey must be called by a task that gives the cluster another ID.
func ForgetSurvey(l engine.Look) {
	memo.Put(l.Kept, "latest", leaderURLs(nil))
	if _, isDecided := meantCluster.Get(l, ""); isDecided {
		meantCluster.Set(l, "", surveyed{})
	}
}

// leaderURLs is the peer URLs of the leader in a survey.
type leaderURLs []string

// HadLeader reports whether the latest survey has found the leader on a host. That is a hint, and no basis for a guard.
func HadLeader(l engine.Look, host string) bool {
	leader, _ := memo.Get[leaderURLs](l.Kept, "latest")
	return world.SharesAddress(leader, l.Cluster.PeerURLs[host])
}
