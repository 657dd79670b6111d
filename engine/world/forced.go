package world

import "fmt"

// Unforced is Q11 for one unit: starting it does not force a new cluster, which
// would remove every other member, including those added later. by is the setting
// that would force it, "" if there is none. unclear says why this cannot be
// determined, "" if it can.
func Unforced(unit, by, unclear string) Check {
	q := Check{ID: "Q11", Text: unit + " does not force a new cluster"}
	switch {
	case by != "":
		q.Text = fmt.Sprintf("%s would force a new cluster (%s) and remove every other member from it", unit, by)
		q.Help = "remove that setting, with systemd_dropin and state = \"absent\" if it is a drop-in that etcdplay wrote; to force a new cluster on purpose, use etcd2_force_new_cluster"
	case unclear != "":
		q.Text = fmt.Sprintf("cannot determine whether %s would force a new cluster: %s", unit, unclear)
		q.Help = "fix that cause, so that etcdplay can read the settings of etcd"
	default:
		q.Holds = true
	}
	return q
}
