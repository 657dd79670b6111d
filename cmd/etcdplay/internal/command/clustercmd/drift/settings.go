package drift

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// compareSettings leaves out the hosts that are about to join or to leave.
func (f Facts) compareSettings() []Difference {
	var changes, unknown []string
	hosts := map[string][]string{}
	for _, host := range f.listStaying() {
		if _, isKnown := f.Report.Unapplied[host]; !isKnown && len(f.spec(host).Settings) > 0 {
			unknown = append(unknown, host)
		}
		for _, change := range f.listChanges(host) {
			changes, hosts[change] = lists.AppendNew(changes, change), append(hosts[change], host)
		}
	}
	if len(unknown) > 0 {
		return []Difference{{
			Subject: Settings, Lines: []string{"Not compared, because the settings of etcd were not found on " + prose.List(unknown) + "."},
			Advice: cmp.Or(f.manager().OwnWay(jobs.Configure), "Check the unit that the inventory names. "+advice.Inline("check", "--verbose")+" says what runs etcd there."),
		}}
	}
	if len(changes) == 0 {
		return nil
	}
	d := Difference{Subject: Settings, History: f.explainJob(jobs.Configure, "was the last to change settings")}
	d.Lines = lists.Map(changes, func(change string) string { return change + " on " + strings.Join(hosts[change], ", ") })
	if d.Advice = f.manager().OwnWay(jobs.Configure); d.Advice == "" {
		d.Job, d.needs = f.newJob("configure"), f.listStaying()
	}
	return []Difference{d}
}

// listChanges also has the settings that the host's files have, and that its etcd does not run with.
func (f Facts) listChanges(host string) (changes []string) {
	unapplied := f.Report.Unapplied[host]
	for _, u := range unapplied {
		changes = append(changes, fmt.Sprintf("%s: %s → %s", u.Flag, quoteSetting(u.Actual), quoteSetting(u.Wanted)))
	}
	for _, flag := range cmp.Or(f.host(host).Next, &etcdunit.NextStart{}).Settings {
		_, isStated := f.spec(host).Settings[flag]
		if isStated && !slices.ContainsFunc(unapplied, func(u check.Unapplied) bool { return u.Flag == flag }) {
			changes = append(changes, flag+": written, but not in use before a restart")
		}
	}
	return changes
}

func quoteSetting(value string) string {
	if value == "" {
		return "not set"
	}
	return fmt.Sprintf("%q", value)
}

// listStaying returns the listed hosts that have a member.
func (f Facts) listStaying() []string {
	return lists.Filter(f.Wanted.Members, func(host string) bool { return f.Report.Cluster.OnHost(host) != nil })
}
