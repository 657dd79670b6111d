package planner

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A plan goes on after the first unsafe folder, so that one refusal names those of all its tasks.

// unsafeFolder lets another user redirect a change in the folder below.
type unsafeFolder struct {
	host, path, below string
	why, cure         string // see conn.WhyUnsafe
	home              string // the home directory of a person that it is or is in; "" if there is none
}

// folderRefusal is the first task that has an unsafe folder, and the state of the plan before it.
type folderRefusal struct {
	task           *engine.Task
	entry          Entry
	entries, notes int
	folders        []unsafeFolder // also of later tasks
}

// refuseFolders notes the unsafe folders of a task. See finishFolders.
func (w *planWalk) refuseFolders(t *engine.Task, e *Entry, unsafe []unsafeFolder) error {
	isOnlyWarning := e.Perhaps || t.KeepGoing
	switch {
	case w.unsafe != nil:
		w.unsafe.folders = append(w.unsafe.folders, unsafe...)
	case isOnlyWarning, w.resumed != nil:
		return w.refuseChange(t, e, describeFolders(unsafe)...)
	default:
		w.unsafe = &folderRefusal{t, *e, len(w.plan.Entries), len(w.plan.Notes), unsafe}
	}
	return nil
}

// finishFolders takes the result of the walk. If a task had an unsafe folder, the plan ends there.
func (w *planWalk) finishFolders(err error) error {
	first := w.unsafe
	if first == nil {
		return err
	}
	w.plan.Entries, w.plan.Notes, w.plan.Failed = w.plan.Entries[:first.entries], w.plan.Notes[:first.notes], nil
	return w.refuseChange(first.task, &first.entry, describeFolders(first.folders)...)
}

// describeFolders returns one failed check for each folder, whichever hosts have it.
func describeFolders(all []unsafeFolder) (checks []world.Check) {
	for i, f := range all {
		isSame := func(other unsafeFolder) bool { return other.path == f.path && other.why == f.why }
		if slices.ContainsFunc(all[:i], isSame) {
			continue
		}
		hosts := lists.Union(lists.Map(lists.Filter(all, isSame), func(f unsafeFolder) string { return f.host }))
		help := fmt.Sprintf("run on that host, and on other hosts with the same setup: %s %s", f.cure, f.path)
		if f.home != "" {
			help = "leave the home directory " + f.home + " to its user, and move etcd's files out of it on each host, for example to /var/lib/etcd and /etc/etcd. " +
				"Stop etcd on one host at a time for that, and correct its settings and the inventory"
		}
		checks = append(checks, world.Check{
			ID:   "safe-folder",
			Text: fmt.Sprintf("on %s, %s %s, so another user could redirect what root changes in %s", prose.List(hosts), f.path, f.why, f.below),
			Help: help,
		})
	}
	return checks
}
