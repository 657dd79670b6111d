package engine

// SilencePolicy says how long a survey waits for an endpoint that has not answered an earlier survey of the same
// command, nor any request since.
type SilencePolicy int

const (
	// AwaitSilent gives a silent endpoint as much time as any other. Decisions that cannot be undone need this policy.
	AwaitSilent SilencePolicy = iota
	// SkipSilentIfQuorum stops waiting as soon as the other endpoints have proved a quorum. It is for the results of tasks.
	SkipSilentIfQuorum
	// SkipSilent does not wait, so the survey cannot prove that a quorum is lost. It is for the engine's model.
	SkipSilent
)
