package memberlist

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
)

func TestFreshen(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		took    time.Duration            // the survey
		takes   map[string]time.Duration // each later read of a member
		failsAt map[string]time.Duration // after the survey's end
		want    []string                 // the members that serve
	}{
		"a quick survey is not repeated": {0, nil, map[string]time.Duration{"a": -1}, []string{"a", "b", "c"}},
		"failed during a slow survey":    {3 * time.Second, nil, map[string]time.Duration{"a": -1}, []string{"b", "c"}},
		"failed while another one was waited for": {
			3 * time.Second, nil, map[string]time.Duration{"a": -1, "b": time.Second}, []string{"c"},
		},
		"one is slow": {3 * time.Second, map[string]time.Duration{"a": 2 * time.Second}, nil, []string{"a", "b", "c"}},
		"all are far": {3 * time.Second, map[string]time.Duration{"a": time.Second, "b": time.Second, "c": time.Second}, nil, []string{"a", "b", "c"}},
		"never fresh at once": {
			3 * time.Second, map[string]time.Duration{"a": 2900 * time.Millisecond, "b": 1500 * time.Millisecond}, nil, []string{"a"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := world.Cluster{Known: true}
			for _, id := range []string{"a", "b", "c"} {
				cluster.Members = append(cluster.Members, world.Member{ID: id, Health: world.Healthy})
			}
			ended := time.Now()
			Freshen(&cluster, ended.Add(-c.took), time.Second, func(m world.Member) bool {
				at, fails := c.failsAt[m.ID]
				if !fails {
					at = never
				}
				if time.Since(ended) > at {
					time.Sleep(3 * time.Second)
					return false
				}
				time.Sleep(c.takes[m.ID])
				return true
			})
			var got []string
			for _, m := range cluster.Complete() {
				got = append(got, m.ID)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
