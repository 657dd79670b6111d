package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// membersOutput is the output by which a playbook says which hosts are members now.
const membersOutput = "inventory_members"

// printMembersNotice says what the operator has to change after a run if the members are no
// longer those of the inventory.
func (a *app) printMembersNotice(op *operation, end runs.Outcome) {
	now, known := hostNames(end.Outputs[membersOutput])
	if end.Status != runs.OK || !known || a.json {
		return
	}
	notice := membersNotice(op.program, op.inventory.File, now)
	if a.screen.Tell(notice); a.job != nil && notice != "" {
		a.job.note = "correct " + op.inventory.File + ": the members are now " + strings.Join(now, ", ")
	}
}

// membersNotice is empty if the inventory has these members.
func membersNotice(p *engine.Program, inventory string, now []string) string {
	if same := slices.Sorted(slices.Values(now)); slices.Equal(same, slices.Sorted(slices.Values(p.Cluster.Members))) {
		return ""
	}
	quoted := make([]string, len(now))
	for i, name := range now {
		quoted[i] = fmt.Sprintf("%q", name)
	}
	text := fmt.Sprintf("\nThe members have changed. Write into cluster %q of %s:\n\n  members = [%s]\n", p.Cluster.Name, inventory, strings.Join(quoted, ", "))
	var old []string
	for _, h := range p.Hosts {
		if slices.Contains(p.Cluster.Members, h.Name) && !slices.Contains(now, h.Name) {
			old = append(old, h.Member.ClientURLs...)
		}
	}
	if len(old) > 0 {
		text += fmt.Sprintf("\nRemove from the settings of clients: %s\n", strings.Join(old, ", "))
	}
	return text
}

// hostNames returns the strings of a list; false if it is none, or not known.
func hostNames(list cty.Value) (names []string, ok bool) {
	if list == cty.NilVal || list.IsMarked() || !list.IsWhollyKnown() || list.IsNull() || !list.CanIterateElements() {
		return nil, false
	}
	for _, v := range list.AsValueSlice() {
		if v.Type() != cty.String || v.IsNull() || v.IsMarked() {
			return nil, false
		}
		names = append(names, v.AsString())
	}
	return names, true
}
