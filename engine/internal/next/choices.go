package next

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// A resume repeats readings, because guards, waits, conditions and permissions must see the present. But a reading also
// chooses: a playbook drains the leader, moves the leadership, and restarts "the leader". So a result is kept:
//
//   - once a change has begun that chooses by it, also through the reads in between;
//   - once such a read is done and will not be repeated;
//   - if it names a host or a member, once a change has begun that uses it in any way;
//   - if it is the name or the ID of the same member as a kept result of the same reading.
//
// Everything that chooses by a kept result gets the kept value; evaluate/choices.go says which expressions choose. The
// changes of a phase that has begun again count as not begun, so a rescued phase chooses anew.

// KeepChoices sets engine.Scope.Chosen and Named for the results in s.
func (w Walk) KeepChoices(s *engine.Scope) {
	kept := w.listKept(s, nil)
	s.Chosen = applyKept(s, kept)
	s.Named = applyKept(s, lists.Filter(kept, keptResult.namesMember))
}

// keptResult is the value that a result had when the first task began that keeps it.
type keptResult struct {
	reading     *engine.Task
	key, result string // key is that of the reading's round; "" without a loop
	value       cty.Value
	by          string // the address of that task
	member      string // the name of the host or member that the value stands for; "" if it is no name
}

func (k keptResult) namesMember() bool { return k.member != "" }

// listKept returns the kept results in s that have another value by now. The tasks in except keep none.
func (w Walk) listKept(s *engine.Scope, except []*engine.Task) (kept []keptResult) {
	if !w.State.IsResumed() {
		return nil
	}
	users := w.listUsers(except)
	for _, reading := range evaluate.ListTasks(w.Program) {
		if _, hasResults := s.Tasks[reading.Name]; !reading.Type.Volatile || !hasResults {
			continue
		}
		own := lists.Filter(users, func(u user) bool { return evaluate.TaskRefersTo(u.task, reading.Name) })
		rounds := listRounds(reading, s)
		for _, key := range slices.Sorted(maps.Keys(rounds)) {
			kept = append(kept, w.findKept(reading, key, rounds[key], own)...)
		}
	}
	return kept
}

// findKept is listKept for one round of a reading, whose present results are now.
func (w Walk) findKept(reading *engine.Task, key string, now cty.Value, users []user) (kept []keptResult) {
	address := w.addressOf(reading)
	if reading.Looping() {
		address += fmt.Sprintf("[%q]", key)
	}
	undecided := evaluate.Attributes(now)
	for _, u := range users {
		before, isKnown := w.State.FindReading(reading, address, u.line)
		if !isKnown {
			continue
		}
		for _, result := range w.listUsed(u.task, reading, before) {
			present, isUndecided := undecided[result]
			value := before.GetAttr(result)
			if !isUndecided || !value.IsWhollyKnown() { // a secret is not recorded
				continue
			}
			delete(undecided, result)
			if !value.RawEquals(present) {
				kept = append(kept, keptResult{reading, key, result, value, w.addressOf(u.task), w.findNamed(before, value)})
			}
		}
	}
	return kept
}

// listUsed returns the results of a reading that a task keeps. They had the values in before.
func (w Walk) listUsed(t, reading *engine.Task, before cty.Value) (used []string) {
	var members []string
	for _, r := range reading.Type.Results {
		member := w.findNamed(before, before.GetAttr(r.Name))
		usesName := member != "" && evaluate.TaskUses(t, reading.Name, []string{r.Name})
		if usesName || evaluate.ChoosesBy(t, reading.Name, r.Name) {
			used = append(used, r.Name)
			members = append(members, member)
		}
	}
	for _, r := range reading.Type.Results {
		member := w.findNamed(before, before.GetAttr(r.Name))
		if member != "" && slices.Contains(members, member) {
			used = lists.AppendNew(used, r.Name)
		}
	}
	return used
}

// findNamed returns the name of the host or member that one of the results stands for; "" if there is none. An ID counts
// only beside a list of the members, as leader_id does. Alone, it says whose data a host has, which a run may change.
func (w Walk) findNamed(results, v cty.Value) string {
	if v.Type() != cty.String || !v.IsKnown() || v.IsNull() || v.IsMarked() || v.AsString() == "" {
		return ""
	}
	for _, m := range listMembers(results) {
		isNamed := m["name"].RawEquals(v) || m["id"].RawEquals(v)
		if isNamed && !m["name"].IsNull() {
			return m["name"].AsString()
		}
	}
	if _, isHost := evaluate.FindHost(w.Program, v.AsString()); isHost || w.State.ExpectsMember(v.AsString()) {
		return v.AsString()
	}
	return ""
}

// listMembers returns the attributes of each element of the result members, if those have an ID and a name.
func listMembers(results cty.Value) (members []map[string]cty.Value) {
	list, isThere := evaluate.Attributes(results)["members"]
	if !isThere || !list.IsWhollyKnown() || list.IsNull() || list.ContainsMarked() || !list.Type().IsListType() {
		return nil
	}
	element := list.Type().ElementType()
	if !element.IsObjectType() || !element.HasAttribute("id") || !element.HasAttribute("name") {
		return nil
	}
	return lists.Map(list.AsValueSlice(), evaluate.Attributes)
}

// user is a task that keeps the results which it uses, as they were at a line of the run journal.
type user struct {
	task *engine.Task
	line int
}

// listUsers returns the users, the oldest first.
func (w Walk) listUsers(except []*engine.Task) (users []user) {
	tasks := lists.Filter(evaluate.ListTasks(w.Program), func(t *engine.Task) bool { return !slices.Contains(except, t) })
	for _, change := range lists.Filter(tasks, evaluate.TaskMayChange) {
		begun := w.State.FindFirstChange(w.addressOf(change))
		users = append(users, user{change, begun})
		for _, source := range listSources(change, tasks) {
			line := begun
			if !source.Type.Volatile {
				line = w.State.FindFirstResult(w.addressOf(source))
			}
			users = lists.AppendNew(users, user{source, line})
		}
	}
	users = slices.DeleteFunc(users, func(u user) bool { return u.line == 0 })
	slices.SortStableFunc(users, func(a, b user) int { return cmp.Compare(a.line, b.line) })
	return users
}

// listSources returns those of the tasks by whose results a change chooses, also indirectly.
func listSources(change *engine.Task, tasks []*engine.Task) []*engine.Task {
	found := []*engine.Task{change}
	for i := 0; i < len(found); i++ {
		names := evaluate.ListChosenBy(found[i])
		found = lists.AppendNew(found, lists.Filter(tasks, func(t *engine.Task) bool { return slices.Contains(names, t.Name) })...)
	}
	return found[1:]
}

// listRounds returns the results of the rounds of a reading that have run, by their keys.
func listRounds(reading *engine.Task, s *engine.Scope) map[string]cty.Value {
	isObject := func(v cty.Value) bool { return v.IsKnown() && !v.IsNull() && !v.IsMarked() && v.CanIterateElements() }
	results := s.Tasks[reading.Name]
	rounds := map[string]cty.Value{"": results}
	if reading.Looping() && isObject(results) {
		rounds = results.AsValueMap()
	}
	maps.DeleteFunc(rounds, func(_ string, v cty.Value) bool {
		return !isObject(v) || !evaluate.Attributes(v)["status"].RawEquals(cty.StringVal(string(outcome.OK)))
	})
	return rounds
}

// applyKept returns the results of the readings in s, with the kept values.
func applyKept(s *engine.Scope, kept []keptResult) engine.Overlay {
	if len(kept) == 0 {
		return engine.Overlay{}
	}
	tasks := map[string]cty.Value{}
	for _, k := range kept {
		results, isBegun := tasks[k.reading.Name]
		if !isBegun {
			results = s.Tasks[k.reading.Name]
		}
		tasks[k.reading.Name] = k.replaceIn(results)
	}
	return engine.Overlay{Tasks: tasks}
}

func (k keptResult) replaceIn(results cty.Value) cty.Value {
	replace := func(round cty.Value) cty.Value {
		attrs := evaluate.Attributes(round)
		attrs[k.result] = k.value
		return cty.ObjectVal(attrs)
	}
	if !k.reading.Looping() {
		return replace(results)
	}
	rounds := results.AsValueMap()
	rounds[k.key] = replace(rounds[k.key])
	return evaluate.LoopResults(k.reading, slices.Sorted(maps.Keys(rounds)), rounds)
}
