package outcome

// Status is how a task, a phase or a run ended.
type Status string

const (
	OK          Status = "ok"
	Skipped     Status = "skipped"
	Failed      Status = "failed"
	Rescued     Status = "rescued" // a phase: it failed, and its rescue has run
	UnknownEnd  Status = "unknown" // whether the last task took effect is not known; resume checks it
	Interrupted Status = "interrupted"
	Refused     Status = "refused" // by a safety rule, or because the live state differs from the plan
)

// StatusOf returns the status of a run or a task that ended with err.
func StatusOf(err error) Status {
	switch ExitCode(err) {
	case ExitOK:
		return OK
	case ExitRefused:
		return Refused
	case ExitUnknown:
		return UnknownEnd
	case ExitInterrupted:
		return Interrupted
	}
	return Failed
}

// How says where a task's results come from.
type How string

const (
	Executed   How = "executed"
	Already    How = "already"    // nothing had to be changed
	Reconciled How = "reconciled" // the answer was lost, and the live state shows that the task took effect
	LeftOut    How = "left out"   // by a rehearsal, since a sandbox cannot contain it
	Ignored    How = "ignored"    // the task has failed, and the run continues because of ignore_errors
	Recorded   How = "recorded"   // from the journal of the interrupted run
)
