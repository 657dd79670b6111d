package schedulecmd

import (
	"context"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// hasRecorder reports whether a recorder is installed beside the timer of a job, also if that was interrupted. Its script
// is written first, and removed last.
func hasRecorder(ctx context.Context, host conn.Reader, job schedule.Job) (bool, error) {
	script, err := readIfThere(ctx, host, schedule.Recorder{Job: job}.ScriptPath())
	return script != nil, err
}

// addRecorder adds the values with which the playbook schedule installs the recorder of a job. hasFiles says that the
// host has the job's program and settings already.
func addRecorder(ctx context.Context, host conn.Reader, job schedule.Job, origin string, hasFiles bool, vars map[string]cty.Value) error {
	recorder := schedule.Recorder{Job: job}
	isCurrent, err := isRecorderCurrent(ctx, host, recorder, origin)
	vars["recorder_units"] = stringMap(recorder.Units())
	vars["recorder_script"] = cty.StringVal(recorder.Script())
	vars["recorder_restarts"] = cty.BoolVal(!hasFiles || !isCurrent)
	return err
}

// isRecorderCurrent reports whether the host has the recorder as it is, and that works with the files that the host has now.
func isRecorderCurrent(ctx context.Context, host conn.Reader, recorder schedule.Recorder, origin string) (bool, error) {
	want := recorder.Units()
	want[recorder.ScriptPath()] = recorder.Script()
	want[recorder.Job.Origin()] = origin
	for file, text := range want {
		if has, err := readIfThere(ctx, host, file); err != nil || string(has) != text {
			return false, err
		}
	}
	res, err := host.Query(ctx, conn.Command{Argv: []string{"/bin/sh", recorder.ScriptPath(), "check"}})
	return err == nil && res.ExitCode == 0, err
}

// removeRecorder adds the value with which the playbook schedule removes the recorder of a job.
func removeRecorder(job schedule.Job, vars map[string]cty.Value) {
	vars["recorder_obsolete"] = stringList(slices.Sorted(maps.Keys(schedule.Recorder{Job: job}.Units())))
}
