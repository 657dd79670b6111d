// Package compaction decides whether anything keeps the history of a cluster from filling its database. The findings
// of check and the playbook free-space share that answer, and its advice. It must not know how a cluster or a host is
// asked, or how serious the answer is.
package compaction

import (
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// KubernetesKey is the key through which the API servers of Kubernetes agree on their next compaction.
const KubernetesKey = "compact_rev_key"

// TurnOn is the variable with which the playbook configure turns auto-compaction on. It names the mode too, since a
// host may have the mode revision, which takes no duration.
const TurnOn = "set=auto-compaction-mode=periodic,auto-compaction-retention=1h"

// Setting says whether an etcd compacts its history by itself.
type Setting int

const (
	Unseen Setting = iota // its settings could not be read
	Off
	On
)

// SettingOf returns the Setting of an etcd that was started so.
func SettingOf(start etcdunit.Start) Setting {
	retention, unclear := start.Setting("auto-compaction-retention")
	if unclear != "" || !start.ShowsAll() {
		return Unseen
	}
	lacksMode := start.Value("config-file") != "" && start.Value("auto-compaction-mode") == ""
	return parseRetention(retention.Value, lacksMode)
}

// parseRetention reads auto-compaction-retention. lacksMode is for a configuration file without a mode: some versions
// of etcd have no default for it there, and then ignore a retention without a unit.
func parseRetention(text string, lacksMode bool) Setting {
	count, notCount := strconv.Atoi(text)
	period, notPeriod := time.ParseDuration(text)
	switch {
	case text == "", notCount == nil && count == 0, notPeriod == nil && period == 0:
		return Off
	case period > 0, count > 0 && !lacksMode:
		return On
	}
	return Unseen
}

// Member is the Setting of one member.
type Member struct {
	Name    string
	Leads   bool
	Setting Setting
}

// Settings is those of all members. Only the leader compacts, for the whole cluster.
type Settings []Member

// OfCluster is the leader's Setting. If that is not seen, it is what the others show, and On if they differ.
func (s Settings) OfCluster() Setting {
	seen := Unseen
	for _, m := range s {
		if m.Leads && m.Setting != Unseen {
			return m.Setting
		}
		seen = max(seen, m.Setting)
	}
	return seen
}

// Describe says in a sentence what was seen of a cluster whose Setting is not On.
func (s Settings) Describe() string {
	off := s.listOff()
	switch len(off) {
	case 0:
		return "The settings of the members were not seen in their running processes, so it is not known whether auto-compaction is on."
	case len(s):
		return "etcd runs without auto-compaction."
	}
	return "etcd runs without auto-compaction on " + prose.List(off) + ", and only the leader's setting counts."
}

func (s Settings) listOff() (names []string) {
	for _, m := range s {
		if m.Setting == Off {
			names = append(names, m.Name)
		}
	}
	return names
}

// Advise says in a sentence what to do for a cluster whose Setting is not On. It has no full stop, so that the
// command can follow.
func (s Settings) Advise() string {
	const effect = ", so that etcd removes revisions that are older than an hour"
	if s.OfCluster() == Off {
		return "Turn auto-compaction on" + effect
	}
	return "If auto-compaction is off, turn it on" + effect
}

// ChooseRetention follows the advice.
const ChooseRetention = "Choose a longer retention if clients read older revisions, or a shorter one if the database fills within two hours."
