package planfile

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// ReadDurations returns a function that says how long a task of a plan is expected to take: the
// median of the newest runs on this machine, of the same task on the same host, else on the same
// cluster, else on any, and else of the same task type. Where there were none, it is what such a
// task usually takes. It is nil for what does not run, and for a question, which waits for the
// operator.
//
// The journals are read in the background. The function waits for them when it is first called, so
// ReadDurations belongs before the plan is made, and the function after it.
func ReadDurations(stateDir, cluster string) func(e *runs.Entry) *Expected {
	past := sync.OnceValue(func() pastTimes { return sortTimes(runs.TaskTimes(stateDir), cluster) })
	go past()
	return func(e *runs.Entry) *Expected {
		if e.Kind != runs.TaskEntry || e.Skipped || e.Recorded || e.Role == engine.Confirm {
			return nil
		}
		x := past().expect(e)
		x.Most, x.WithoutProgress = e.Timeout.Seconds(), e.WithoutProgress
		return x
	}
}

// like is what tasks have in common whose durations are compared. Empty fields do not matter.
type like struct {
	typ, state string
	changed    bool
	name, host string
	anywhere   bool // on another cluster
}

// pastTimes is the durations of earlier runs: each is in several lists.
type pastTimes map[like][]runs.TaskTime

func sortTimes(times []runs.TaskTime, cluster string) pastTimes {
	past := pastTimes{}
	for _, t := range times {
		l := like{typ: t.Type, state: t.State, changed: t.Changed, anywhere: true}
		add := func(l like) { past[l] = append(past[l], t) }
		if t.Remote { // a sandbox says little about other clusters
			add(l)
			l.name = t.Task
			add(l)
		}
		if t.Cluster != cluster {
			continue
		}
		l.anywhere, l.name = false, ""
		add(l)
		l.name = t.Task
		add(l)
		if l.host = t.Host; l.host != "" {
			add(l)
		}
	}
	return past
}

func (past pastTimes) expect(e *runs.Entry) *Expected {
	l := like{typ: e.Type, changed: e.Needed}
	if e.Args != cty.NilVal && e.Args.Type().IsObjectType() && e.Args.Type().HasAttribute("state") && e.Needed {
		if v, _ := e.Args.GetAttr("state").Unmark(); v.IsKnown() && !v.IsNull() && v.Type() == cty.String {
			l.state = v.AsString()
		}
	}
	name := runs.TaskName(e.Address)
	for _, where := range []like{{name: name, host: e.Host}, {name: name}, {name: name, anywhere: true}, {}, {anywhere: true}} {
		l.name, l.host, l.anywhere = where.name, where.host, where.anywhere
		if len(past[l]) == 0 {
			continue
		}
		if median := medianOf(past[l]); median.Seconds >= secondsForData(e.Usual, e) {
			return median
		}
		break
	}
	return usually(e)
}

// usually returns what the task takes according to its type.
func usually(e *runs.Entry) *Expected {
	if !e.Needed && e.Effect != engine.Read && e.Effect != engine.Control {
		return &Expected{Seconds: 0.04} // it only checks whether something has to be changed
	}
	if e.Definition == nil {
		return &Expected{Unsure: true}
	}
	u := cmp.Or(e.Usual, e.Definition.UsualOf(e.Args))
	x := &Expected{Seconds: roundSeconds(u.Seconds + secondsForData(u, e)), Unsure: u.Unsure}
	if u.PerGiB > 0 {
		x.Bytes = e.Bytes
	}
	lacksSize := u.PerGiB > 1 && e.Bytes == 0 // below that, the size matters little
	restsOnSpeed := secondsForData(u, e) > max(u.Seconds, 1)
	x.Unsure = x.Unsure || lacksSize || restsOnSpeed
	return x
}

func secondsForData(u engine.Usual, e *runs.Entry) float64 {
	return u.PerGiB * float64(e.Bytes) / (1 << 30)
}

// medianOf returns the median of durations, and from how many runs they are.
func medianOf(times []runs.TaskTime) *Expected {
	var all []time.Duration
	of := map[string]bool{}
	for _, t := range times {
		all = append(all, t.Elapsed)
		of[t.Run] = true
	}
	slices.Sort(all)
	middle := (all[(len(all)-1)/2] + all[len(all)/2]) / 2
	return &Expected{Seconds: roundSeconds(middle.Seconds()), Runs: len(of)}
}

// roundSeconds keeps two digits: more would only pretend to be exact.
func roundSeconds(s float64) float64 {
	d := time.Duration(s * float64(time.Second))
	unit := time.Millisecond
	for d >= 100*unit {
		unit *= 10
	}
	return d.Round(unit).Seconds()
}
