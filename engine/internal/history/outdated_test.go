package history

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

func TestOutdatedReads(t *testing.T) {
	up, down := world.Budget{Known: true, Voters: 1, Healthy: 1}, world.Budget{Known: true, Voters: 1}
	for name, c := range map[string]struct {
		budgets []world.Budget
		where   engine.Where
		want    bool
	}{
		"the only member was stopped": {[]world.Budget{up, down}, engine.Controller, false},
		"a resume found no cluster":   {[]world.Budget{up, down, {}}, engine.Controller, false},
		"a read of its host":          {[]world.Budget{up, down}, engine.OnHost, true},
		"it was started again":        {[]world.Budget{up, down, up}, engine.Controller, true},
		"it was down from the start":  {[]world.Budget{down}, engine.Controller, true},
		"no change has begun":         {nil, engine.Controller, true},
	} {
		f := NewState()
		for _, b := range c.budgets {
			f.noteBudget(&b, time.Time{})
		}
		f.beginProcess(IncarnationLine{})
		read := &engine.Task{Type: &engine.Type{Volatile: true, Where: c.where}}
		if got := f.IsOutdated(read, &engine.Program{}, "", false); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
