package hcl_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl"
)

const ownAddFirst = "variable \"add_first\" {\n  type = string\n}\noutput \"endpoints\" {\n  value = var.add_first\n}\n"

// loadOverShipped loads an extension of an extension of replace-member.
func loadOverShipped(top, middle string) (p *hcl.Playbook, findings string, valid bool) {
	p, found := loadFiles("top.hcl", sitePlaybook("middle.hcl", top), "middle.hcl", sitePlaybook("replace-member", middle))
	return p, findingsText(found, p.Sources()), !found.HasErrors()
}

func TestHiddenNames(t *testing.T) {
	stepDown := members("step_down", "before = task.stop")
	leave := "phase \"leave\" {\n  after = phase.prove\n" + members("ours", "") + "}\n"
	for name, c := range map[string]struct {
		top, middle string
		want        []string // in the resolved text, with single spaces
	}{
		"task":                 {stepDown, "", []string{`"etcd_move_leader" "base_step_down"`, `adds_first = task.base_step_down.status`, `"etcd_members" "step_down"`}},
		"phase":                {leave, "", []string{`phase "base_leave"`, `phase "leave"`}},
		"hidden twice":         {members("base_step_down", "before = task.stop"), stepDown, []string{`adds_first = task.base_base_step_down.status`}},
		"both names":           {stepDown + members("base_step_down", "before = task.stop"), "", []string{`adds_first = task.base_base_step_down.status`}},
		"override of new name": {stepDown + `override "base_step_down" { timeout = "7m" }`, "", []string{`from = local.old.id # overridden at top.hcl`}},
		"override below":       {stepDown, `override "step_down" { timeout = "7m" }`, []string{`from = local.old.id # overridden at middle.hcl`}},
		"anchor below":         {stepDown, members("next", "after = task.step_down"), []string{`from = local.old.id } # added at middle.hcl`}},
		"cleanup below":        {leave, "phase \"leave\" {\n  always {\n" + members("note", "") + "}\n}\n", []string{`phase "base_leave"`, `"note"`}},
		"index below":          {stepDown, `output "o" { value = task["step_down"].status }`, []string{`value = task.base_step_down.status`}},
		"dropped below":        {members("why", "before = task.stop"), `drop "why" { reason = "No." }`, []string{`systemd_journal "why": No.`}},
	} {
		t.Run(name, func(t *testing.T) {
			p, findings, _ := loadOverShipped(c.top, c.middle)
			if findings != "" {
				t.Fatal(findings)
			}
			text, _, _ := p.Resolve()
			for _, want := range c.want {
				if !strings.Contains(strings.Join(strings.Fields(string(text)), " "), want) {
					t.Errorf("the resolved text lacks %s", want)
				}
			}
			resolved, found := loadFiles("resolved.hcl", string(text))
			if len(found) > 0 {
				t.Fatal(findingsText(found, resolved.Sources()))
			}
			if d := cmp.Diff(outline(p), outline(resolved)); d != "" {
				t.Errorf("tasks (-extension +resolved):\n%s", d)
			}
		})
	}
}

func TestHiddenVariable(t *testing.T) {
	p, findings, valid := loadOverShipped(ownAddFirst, "presets { add_first = true }")
	if !valid || !strings.Contains(findings, "base_add_first") {
		t.Fatalf("got\n%s\nwant a warning with the new name", findings)
	}
	for value, want := range map[string]cty.Value{"as_learner=true": cty.True, "base_add_first=false": cty.False} {
		got := map[string]cty.Value{}
		for _, in := range bindDemo(t, p, hcl.Values{Vars: []string{"failed=demo-etcd-2", "add_first=ours", value}}).Inputs {
			got[in.Name] = in.Value
		}
		if !got["add_first"].RawEquals(cty.StringVal("ours")) || !got["base_add_first"].RawEquals(want) {
			t.Errorf("with %s: got %#v and %#v, want ours and %#v", value, got["add_first"], got["base_add_first"], want)
		}
	}
}

// TestNamesThatDoNotYield has the collisions that no release can have caused.
func TestNamesThatDoNotYield(t *testing.T) {
	why := members("why", "before = task.stop")
	for name, c := range map[string]struct{ top, middle, want string }{
		"the site's own task":     {why, why, "Duplicate task name"},
		"the site's own variable": {ownAddFirst, ownAddFirst, "Duplicate variable name"},
		"required variable":       {`variable "failed" { type = host }`, "", "Duplicate variable name"},
		"preset":                  {ownAddFirst + "presets { add_first = true }", "", "Duplicate variable name"},
		"override":                {why + `override "why" { timeout = "7m" }`, "", "Duplicate task name"},
		"drop":                    {why + `drop "why" { reason = "No." }`, "", "Duplicate task name"},
		"anchor":                  {members("stop", "before = task.stop"), "", "Duplicate task name"},
		"phase without a place":   {"phase \"leave\" {\n" + members("ours", "") + "}\n", "", "Phase of the base"},
		"lock":                    {members("quorum_without_it", "before = task.stop") + `drop "base_quorum_without_it" { reason = "No." }`, "", "Task is locked"},
	} {
		if _, findings, valid := loadOverShipped(c.top, c.middle); valid || !strings.Contains(findings, c.want) {
			t.Errorf("%s: got\n%s\nwant the error %q", name, findings, c.want)
		}
	}
}
