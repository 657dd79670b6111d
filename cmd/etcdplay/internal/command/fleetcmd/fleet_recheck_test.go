package fleetcmd

import (
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine/world"
)

func TestJudgeSurvey(t *testing.T) {
	for _, c := range []struct {
		voters, healthy, served int
		id, alarm, want         string
	}{
		{voters: 3, healthy: 3, served: 3, id: "a1"},
		{voters: 3, healthy: 3, served: 3, id: "b2", want: "it is another cluster: its ID is a1, and was b2"},
		{voters: 3, healthy: 2, served: 2}, // one was down all the time
		{voters: 3, healthy: 3, served: 5}, // the run has removed two
		{voters: 3, healthy: 2, served: 3, want: "only 2 of its 3 voters serve"},
		{voters: 3, healthy: 3, served: 3, alarm: world.NoSpace, want: "it has the alarm NOSPACE"},
	} {
		cluster := world.Cluster{Known: true, ID: "a1", Leader: "0"}
		for i := range c.voters {
			m := world.Member{ID: fmt.Sprint(i), Name: fmt.Sprint("m", i)}
			if i < c.healthy {
				m.Health = world.Healthy
			}
			cluster.Members = append(cluster.Members, m)
		}
		if c.alarm != "" {
			cluster.Alarms = []world.Alarm{{Kind: c.alarm}}
		}
		if got := judgeSurvey(cluster, fleet.Done{Serving: c.served, ClusterID: c.id}); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
