package history

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// This file tells next/achievements.go what the failed attempt of a phase has done, and carries out its decision.

// PastRound is a round that has ended, or whose change has taken effect.
type PastRound struct {
	Address, Type, Host string
	Effect              engine.Effect
	Place               engine.Place
	IsSkipped           bool
	// HasChanged says that an attempt of the round has made a change. The next fields are those of the last such attempt.
	HasChanged bool
	Args       cty.Value // cty.NilVal if they are not known
	Turn       int       // orders the changes of the run
}

// ListFailedAttempt returns the rounds of these tasks in the attempt of the phase that has failed last, with those of
// the playbooks that they call, in the order in which the run first came to them.
func (f *State) ListFailedAttempt(key string, tasks []string) (rounds []PastRound) {
	done := maps.Clone(f.Done)
	for other, past := range f.Failed {
		if other == key || evaluate.BelongsTo(other, tasks) {
			maps.Copy(done, past.done)
		}
	}
	index := map[string]int{}
	for turn, a := range f.Attempts {
		r := a.asRound(turn)
		_, isDone := done[r.Address]
		if !evaluate.BelongsTo(r.Address, tasks) || (!isDone && a.Fail.Effect != EffectThere) {
			continue
		}
		i, isSeen := index[r.Address]
		switch {
		case !isSeen:
			index[r.Address], rounds = len(rounds), append(rounds, r)
		case r.HasChanged || (a.Done != nil && !rounds[i].HasChanged):
			rounds[i] = r
		}
	}
	return rounds
}

// ListChangesOf returns each change that these tasks, or the playbooks that they call, may have made, also in part.
func (f *State) ListChangesOf(tasks []string) (changes []PastRound) {
	for turn, a := range f.Attempts {
		r := a.asRound(turn)
		mayHaveEffect := a.Done == nil && a.intent.Task != "" && a.Fail.Effect != EffectNone
		if evaluate.BelongsTo(r.Address, tasks) && (r.HasChanged || mayHaveEffect) {
			changes = append(changes, r)
		}
	}
	return changes
}

func (a *Attempt) asRound(turn int) PastRound {
	i := a.intent
	r := PastRound{Address: a.Fail.Task, Type: i.Type, Host: i.Host, Effect: i.Effect, Place: i.Place, HasChanged: a.Fail.Effect == EffectThere, Turn: turn}
	if l := a.Done; l != nil {
		r.Address, r.Type, r.Host, r.Effect, r.Place = l.Task, l.Type, l.Host, l.Effect, l.Place
		r.HasChanged, r.IsSkipped = l.Changed, l.Status == outcome.Skipped
	}
	if args, err := i.Args.Decode(); err == nil && i.Task != "" {
		r.Args, _ = args.UnmarkDeep()
	}
	return r
}

// ListAddedAt returns the IDs of the members that the change of a turn has added.
func (f *State) ListAddedAt(turn int) (ids []string) {
	for id, at := range f.addedAt {
		if at == turn {
			ids = append(ids, id)
		}
	}
	return ids
}

// HasFinished reports whether a round was done when the phase failed.
func (f *State) HasFinished(key, address string) bool {
	_, wasDone := f.Failed[key].done[address]
	return wasDone || f.IsDone(address)
}

// keepAchieved takes back forgetPhase for the tasks that stay done when the phase begins again with l.
func (f *State) keepAchieved(l PhaseLine, past failedPhase) {
	isReached := func(address string) bool { return evaluate.BelongsTo(address, l.Keeps) }
	stays := func(address string) bool { return isReached(address) && !evaluate.BelongsTo(address, l.Repeats) }
	hasReachedRound := func(loop string) bool {
		return slices.ContainsFunc(l.Keeps, func(round string) bool { return evaluate.BelongsTo(round, []string{loop}) })
	}
	copyTasks(f.Done, past.done, stays)
	copyTasks(f.Answers, past.answers, stays)
	copyTasks(f.Phases, past.phases, stays)
	copyTasks(f.Loops, past.loops, func(loop string) bool { return stays(loop) || hasReachedRound(loop) })
	copyTasks(f.begunAt, past.begunAt, func(address string) bool { return isReached(address) || hasReachedRound(address) })
	kept := lists.Filter(past.order, stays)
	f.Order = append(lists.Without(f.Order, kept...), kept...)
	for _, address := range slices.Concat(lists.Filter(past.order, isReached), l.Repeats) {
		f.unordered[address] = true
	}
	f.ageCleanups(lists.Without(l.Keeps, l.Repeats...), -1)
}

func copyTasks[V any](to, from map[string]V, fits func(address string) bool) {
	for address, v := range from {
		if fits(address) {
			to[address] = v
		}
	}
}

// IsOutOfOrder reports whether a round of the task was reached before an achievement that its phase has kept. Only some
// of those rounds run again, so the run journal no longer has them in the order of the playbook.
func (f *State) IsOutOfOrder(task string) bool { return hasTask(f.unordered, task) }

// IsLastChange reports whether no later attempt at the round has ended.
func (f *State) IsLastChange(r PastRound) bool {
	return !slices.ContainsFunc(f.Attempts[r.Turn+1:], func(a Attempt) bool { return a.Done != nil && a.Done.Task == r.Address })
}
