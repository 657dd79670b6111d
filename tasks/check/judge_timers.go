package check

import "fmt"

// TimerFacts is a playbook that a timer runs regularly on the cluster.
type TimerFacts struct {
	Playbook, Host string
	Unit           string // without its suffix
	Failed         bool   // its last run
	Off            bool
	Outdated       string // a sentence about its copy of the inventory; "" if that is up to date
	Update         string // the command that updates it
}

// judgeTimers has one finding for each timer at most. An update also cures a failure that the old copy has
// caused, and starts a timer that is off.
func (j *judge) judgeTimers() {
	for _, t := range j.Timers {
		switch {
		case t.Outdated != "":
			cause := t.Outdated
			if t.Failed {
				cause += " Its last run has failed."
			}
			j.add(Warning, "timer-outdated", wholeCluster, cause, "Update the timer's copy of the inventory.", t.Update)
		case t.Off:
			j.add(Warning, "timer-off", wholeCluster, fmt.Sprintf("The timer of %s on %s is not active, so it starts nothing.", t.Playbook, t.Host),
				fmt.Sprintf("Start it as root on %s: systemctl enable --now %s.timer.", t.Host, t.Unit))
		case t.Failed:
			j.add(Warning, "timer-failed", wholeCluster, fmt.Sprintf("The last scheduled run of %s on %s has failed.", t.Playbook, t.Host),
				fmt.Sprintf("As root on %s, read the reason with journalctl -u %s, correct it, and run it again with systemctl start %[2]s.", t.Host, t.Unit))
		}
	}
}
