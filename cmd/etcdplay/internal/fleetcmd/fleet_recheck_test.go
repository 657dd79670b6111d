package fleetcmd

import (
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
)

func TestJudgeSurvey(t *testing.T) {
	for _, c := range []struct {
		voters, healthy, served int
		alarm, want             string
	}{
		{voters: 3, healthy: 3, served: 3},
		{voters: 3, healthy: 2, served: 2}, // one was down all the time
		{voters: 3, healthy: 3, served: 5}, // the run has removed two
		{voters: 3, healthy: 2, served: 3, want: "only 2 of its 3 voters serve"},
		{voters: 3, healthy: 3, served: 3, alarm: world.NoSpace, want: "it has the alarm NOSPACE"},
	} {
		cluster := world.Cluster{Known: true, Leader: "0"}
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
		if got := judgeSurvey(cluster, c.served); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
