// Package keys has the task types for the keys below a prefix: to list them, to delete them, and to bring them back
// while the cluster serves. For that, one type compares them with an earlier state, and another writes what it has found.
// Values pass between them in a file of the state folder, and never through the engine, so no plan or journal has them.
// Only the type in value.go gives a value to the playbook.
// Begin reading at compare.go, then source.go, candidates.go and restore.go. It must not know how sources are read.
package keys

import (
	"iter"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{valueType(), listType(), deleteType(), compareType(), restoreType()}
}

// locateFile returns the path of one of the run's files. The name begins with the job: a digest of the cluster's
// name and the arguments. Package fetchdir says how long they stay.
func locateFile(l engine.Look, name string) string {
	return fetchdir.Locate(l.StateDir, l.RunID+"."+name+fetchdir.KeptEnding)
}

// readFile yields the records in one of the run's files, also if an earlier command has encrypted it.
func readFile[R any](l engine.Look, name string) iter.Seq2[R, error] {
	if err := fetchdir.Reopen(l, locateFile(l, name)); err != nil {
		return keyset.Stream(func(func(R) bool) error { return err })
	}
	return keyset.Read[R](locateFile(l, name))
}
