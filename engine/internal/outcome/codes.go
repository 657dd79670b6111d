package outcome

// Codes of the diagnostics of plans and runs.
const (
	CodeAssert      = "EP4001" // an assertion does not hold
	CodeCondition   = "EP4002" // a precondition or postcondition does not hold
	CodeRefused     = "EP4003" // a safety rule refuses the change
	CodeUnreachable = "EP4004" // a host or the cluster is unreachable
	CodeTask        = "EP4005" // a task failed
	CodeDrift       = "EP4006" // the live state is no longer as planned
	CodeArgument    = "EP4007" // Check refuses an argument
	CodeLoop        = "EP4008" // what a loop runs over cannot be used
	CodeEffect      = "EP4009" // the effect of a task is not known
	CodeRemains     = "EP4010" // what an aborted run leaves
	CodeJournal     = "EP4011" // the journal could not be written
	CodeMembers     = "EP4012" // the members are not those that the run left
	CodeParked      = "EP4013" // a run that is closed leaves a manifest parked
	CodeServer      = "EP4014" // an API server is not ready, although its etcd runs
)
