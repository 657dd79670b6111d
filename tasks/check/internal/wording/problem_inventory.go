package wording

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

func (w Writer) describeOutdatedID(p diagnose.OutdatedID) *Text {
	event := "has restored the cluster"
	if p.IsUndo {
		event = "has undone a restore of the cluster"
	}
	t := say(fmt.Sprintf("Run %s %s, but the inventory still has the old cluster ID, %s.", p.RunID, event, w.ID),
		fmt.Sprintf("Set id = %q in the inventory's cluster block, and remove lost hosts from its members.", p.NewID))
	if began := engine.TimeOfID(p.RunID); !began.IsZero() {
		t.Cause += " The run began on " + began.Format("2006-01-02 at 15:04 UTC") + "."
	}
	if p.CanUpdate {
		t.Cure += " Your version control may have that change already. Otherwise, this command writes the new ID and token:"
		t.Commands = []string{w.Command("init", "--update")}
	}
	return t
}

func (w Writer) describeWithoutHost(f *diagnose.Finding, p diagnose.MemberWithoutHost) *Text {
	t := say("Member "+f.About+" belongs to no host of the inventory: none has one of its peer URLs, "+strings.Join(p.PeerURLs, ", ")+".",
		"Add its host to the inventory.")
	if p.NewVoterID != "" {
		t.Cure = "Add its host to the inventory, or remove the member from the cluster."
		t.Commands = w.listBothWays(w.Command("run", "remove-member", "--var", "id="+p.NewVoterID))
	}
	return t
}

func (w Writer) describeOnSpares(f *diagnose.Finding, p diagnose.MembersOnSpares) *Text {
	t := say(fmt.Sprintf("The cluster has members on %s, which the inventory does not list as members.", f.About),
		adviseMembers(p.AllVoters)+" If a move was abandoned halfway, run move-cluster again to finish it.")
	switch {
	case len(w.Move.Hosts) > 0:
		t.Cause += " No endpoint of the inventory answers, so playbooks do not find the cluster."
	case len(p.Vacated) == len(p.Unlisted):
		t.Commands = w.listBothWays(w.Command("run", "move-cluster", "--var", "from="+strings.Join(p.Unlisted, ","), "--var", "to="+strings.Join(p.Vacated, ",")))
	default:
		remove := func(host string) string { return w.Command("run", "remove-member", "--var", "member="+host) }
		t.Commands = w.listBothWays(lists.Map(p.Unlisted, remove)...)
	}
	return t
}

// listBothWays returns the command that updates the inventory, and then the runs that change the cluster instead.
func (w Writer) listBothWays(runs ...string) []string {
	return append([]string{"# If the cluster is right:", w.Command("init", "--update"), "# Only if the inventory is right:"}, runs...)
}

func (w Writer) describeSettings(p diagnose.SettingsDiffer) *Text {
	var differences []string
	hosts := map[string][]string{}
	for _, host := range p.Hosts {
		for _, u := range w.Host(host).Unapplied {
			text := fmt.Sprintf("%s is %s in the inventory, but %s", u.Flag, quoteOr(u.Wanted, "removed"), quoteOr(u.Actual, "not set"))
			differences = lists.AppendNew(differences, text)
			hosts[text] = append(hosts[text], host)
		}
	}
	located := lists.Map(differences, func(text string) string { return text + " on " + prose.List(hosts[text]) })
	return say("The settings differ: "+strings.Join(located, "; ")+".",
		"If the cluster is right, write its values into settings in the inventory. If the inventory is right, apply its settings, which restarts these members:",
		w.Command("run", "configure"))
}

func quoteOr(value, ifEmpty string) string {
	if value == "" {
		return ifEmpty
	}
	return fmt.Sprintf("%q", value)
}
