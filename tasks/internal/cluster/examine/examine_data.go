package examine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// Comparison is the result of comparing the data of all voters.
type Comparison struct {
	Revision  int64
	Equal     bool     // all that answered have the same data
	Different []string // IDs of the members whose data is known to be wrong: it is damaged, lacks writes, or differs from that of the majority
	Missing   []string // IDs of voters that did not answer
	Denied    string   // the permission that the user lacks for it, and the remedy; else ""
	// Unfinished says why voters that serve are Missing, if that is known and not a permission.
	Unfinished string `json:",omitempty"`
	// Damage says why the database of a member in Different cannot be read, by its ID.
	Damage map[string]string `json:",omitempty"`
}

// newComparison takes the results of package heavy. It returns nil if no comparison was made, or if it was interrupted.
func newComparison(h *heavy.Comparison, err error) *Comparison {
	if h == nil || errors.Is(err, context.Canceled) {
		return nil
	}
	h = h.KeepComparable() // compactions may have come between all tries
	found := &Comparison{Revision: h.Revision, Equal: h.AreAnswersEqual(), Different: h.Outliers(), Missing: h.Missing}
	for id, sum := range h.By {
		if sum.Damage != "" {
			if found.Damage == nil {
				found.Damage = map[string]string{}
			}
			found.Damage[id] = sum.Damage
		}
	}
	switch {
	case errors.Is(err, conn.ErrNotPermitted):
		found.Denied = err.Error()
	case err != nil:
		found.Unfinished = err.Error()
	}
	return found
}

// examineData compares the voters and reads the leader's database. Only little data is read both ways at once.
func examineData(ctx context.Context, a *etcdclient.Cluster, c world.Cluster, isWanted bool) (found *Comparison, database DatabaseFacts) {
	var comparing sync.WaitGroup
	var read map[string]*dbrows.Digest // by the comparison
	comparing.Go(func() {
		isCorrupt := slices.ContainsFunc(c.Alarms, func(a world.Alarm) bool { return a.Kind == world.Corrupt })
		if isWanted || isCorrupt {
			h, err := compareInTime(ctx, a, c)
			found, read = newComparison(h, err), h.Digests
		} else {
			found = compareLittleData(ctx, a, c)
		}
	})
	if heavy.LargestInUse(c.Members) > littleData {
		comparing.Wait()
		return found, examineDatabase(ctx, a, c, isWanted, read)
	}
	database = examineDatabase(ctx, a, c, isWanted, nil)
	comparing.Wait()
	return found, database
}

// CompareData compares the voters of an examined cluster, however large it is. The plans of the same command use that
// comparison too. The result is nil if the credentials cannot be read, or if ctx is cancelled.
func CompareData(ctx context.Context, l engine.Look, c world.Cluster) *Comparison {
	a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: lists.FlatMap(c.Members, etcdclient.URLsOf)})
	if err != nil {
		return nil // Examine has reported it
	}
	return newComparison(compareInTime(ctx, a, c))
}

// compareInTime uses at most half of the time that ctx has left. A check needs the rest to examine the hosts whose
// members are down.
func compareInTime(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) (*heavy.Comparison, error) {
	if deadline, isLimited := ctx.Deadline(); isLimited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	return HeavyOf(a).Compare(ctx, c)
}

// A check reads a database of littleData bytes without being asked.
const (
	littleData    = 16 << 20
	littleTimeout = 3 * time.Second
)

// compareLittleData compares where that costs next to nothing. Nobody has asked for it, so the result is nil unless it
// is a difference, or includes all voters that serve.
func compareLittleData(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) *Comparison {
	if c.Budget().Healthy < 2 || heavy.LargestInUse(c.Members) > littleData {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, littleTimeout)
	defer cancel()
	found := newComparison(HeavyOf(a).CompareIfQuick(ctx, c))
	serves := func(id string) bool { return c.Member(id).Health == world.Healthy }
	if found != nil && found.Equal && slices.ContainsFunc(found.Missing, serves) {
		return nil
	}
	return found
}
