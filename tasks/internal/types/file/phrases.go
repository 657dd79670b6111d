package file

import (
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// This file has the words with which the summary of a plan names changes of files.

func changeAttributes(p engine.Planning, file string, mismatch []string) engine.Action {
	return engine.Action{Do: fmt.Sprintf("change %q (%s) on", file, strings.Join(mismatch, ", ")), Whom: p.Host}
}

// isOfRun reports whether a file has the run's ID in its path, so that it was not there before the run.
func isOfRun(run, file string) bool { return run != "" && strings.Contains(file, run) }

// nameCopy adds the words for an observed upload or download.
func nameCopy(p engine.Planning, file string, exists bool, planned engine.Planned) engine.Planned {
	switch {
	case isOfRun(p.RunID, file):
		planned.Also, planned.IsPreparation = "copy a temporary file", true
	case exists:
		planned.Action = engine.Action{Do: fmt.Sprintf("replace %q on", file), Whom: p.Host}
	}
	return planned
}

// planNamedRemoval is planRemove with the words for the summary.
func planNamedRemoval(p engine.Planning, a removeArgs, s removeState) (engine.Planned, removeResults) {
	planned, results := planRemove(p, a, s)
	planned.Also = "delete " + plans.ShowArg(p, "path", a.Path)
	if isOfRun(p.RunID, a.Path) {
		planned.Also = "delete files of this run"
	}
	return planned, results
}

// mayOverride reports whether a new file takes precedence over others: a drop-in, or a unit in the place of a package's.
func mayOverride(file string) bool {
	return strings.HasSuffix(path.Dir(file), ".d") || strings.HasPrefix(file, "/etc/systemd/") || strings.HasPrefix(file, "/run/systemd/")
}
