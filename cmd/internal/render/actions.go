package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Deeds are the actions of the steps of a run, in their order.
type Deeds struct {
	actions engine.Actions
	times   map[string]int // how often each is done, but for a site's own
}

// Add adds the action of a step. isOwn is set for a command, a hook, or a step that a site has added.
func (d *Deeds) Add(a engine.Action, isOwn bool) {
	d.actions.Add(a)
	if d.times == nil {
		d.times = map[string]int{}
	}
	if !isOwn {
		d.times[a.Do]++
	}
}

// Describe returns one text for each kind of action, with how often it is done if that is not once for each.
func (d *Deeds) Describe() []string {
	texts := d.actions.Describe()
	for i := range texts {
		texts[i] = joinMoments(texts[i]) + d.describeOrder(i)
	}
	return texts
}

// joinMoments makes a sentence of the two moments of a run's hook.
func joinMoments(text string) string {
	return strings.Replace(text, "first change, at the end", "first change and at the end", 1)
}

// describeOrder adds what the order of the list would otherwise hide.
func (d *Deeds) describeOrder(i int) string {
	a := d.actions[i]
	moves := strings.HasPrefix(a.Do, "move the leadership")
	// Other tasks can repeat an action without doing it twice: one starts a unit, the next waits for that.
	switch n := d.times[a.Do]; {
	case n > len(a.Whom) && moves:
		return fmt.Sprintf(" (%d times, as the leadership returns)", n)
	case n > len(a.Whom) && strings.HasPrefix(a.Do, "restart "):
		return fmt.Sprintf(" (%d restarts in all)", n)
	}
	if moves && len(a.Whom) == 1 {
		for _, earlier := range d.actions[:i] {
			if len(earlier.Whom) > 1 && slices.Contains(earlier.Whom[1:], a.Whom[0]) {
				return " before its turn"
			}
		}
	}
	return ""
}

// describeBriefly is Describe in fewer lines. It counts hosts, and joins what is done on the same ones.
func (d *Deeds) describeBriefly(plan *runs.Plan) (texts []string) {
	var hosts []string // of the last text, if more can be added to it
	for i, a := range d.actions {
		whom := strings.Join(a.Whom, ", ")
		if len(a.Whom) > 2 && !slices.ContainsFunc(a.Whom, func(name string) bool { return !isHostOf(plan, name) }) {
			whom = prose.Count(len(a.Whom), "host")
		}
		do, isOnHosts := strings.CutSuffix(a.Do, " on")
		do = strings.TrimSuffix(do, ",") + d.describeOrder(i)
		sorted := slices.Sorted(slices.Values(a.Whom))
		switch {
		case !isOnHosts:
			texts, hosts = append(texts, joinMoments(a.Do+" "+whom)+d.describeOrder(i)), nil
		case slices.Equal(hosts, sorted):
			texts[len(texts)-1] += "; " + do
		default:
			texts, hosts = append(texts, "on "+whom+": "+do), sorted
		}
	}
	return texts
}

func isHostOf(plan *runs.Plan, name string) bool {
	return slices.ContainsFunc(plan.Entries, func(e runs.Entry) bool { return e.Host == name })
}
