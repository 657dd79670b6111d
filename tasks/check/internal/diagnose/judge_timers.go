package diagnose

// judgeTimers has one finding for each timer at most. An update also cures a failure that the old copy has
// caused, and starts a timer that is off.
func (j *judge) judgeTimers() {
	for _, t := range j.Timers {
		switch {
		case t.Missing != "":
			j.add(Warning, "timer-missing", wholeCluster, TimerMissing{t})
		case t.Outdated != "":
			j.add(Warning, "timer-outdated", wholeCluster, TimerOutdated{t})
		case t.Off:
			j.add(Warning, "timer-off", wholeCluster, TimerOff{t})
		case t.Failed:
			j.add(Warning, "timer-failed", wholeCluster, TimerFailed{t})
		}
	}
}
