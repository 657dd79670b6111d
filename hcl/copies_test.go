package hcl_test

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/playbooks"
)

func TestErrorsOfCopiesAreInTheCopy(t *testing.T) {
	original, err := playbooks.FS.ReadFile("replace-member.hcl")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		edits        []string
		line, detail string
	}{
		"renamed local":    {[]string{"local.others", "local.rest", "others    =", "rest =", `"replace-member" {`, `"ours" {`}, "rest =", `renamed to "rest"`},
		"renamed variable": {[]string{"var.failed", "var.broken", `variable "failed"`, `variable "broken"`}, `variable "broken"`, "use var.failed"},
		"renamed task":     {[]string{"task.before.", "task.first.", `"etcd_members" "before"`, `"etcd_members" "first"`}, `"first"`, "use task.before"},
		"changed as well":  {[]string{"local.reused", "local.re_used", "reused        = local.target.name ==", "re_used = true || local.target.name =="}, "re_used =", `renamed to "re_used"`},
		"removed task":     {[]string{`task "etcd_move_leader" "step_down"`, `task "etcd_move_leader" "other"`, "when      = local.can_add_first", ""}, `include "replace-member/`, "uses task.step_down"},
		"taken name":       {[]string{"  reused        =", "  adds_first = true\n  reused ="}, `include "replace-member/order"`, `already a local "adds_first" at copy.hcl`},
	} {
		t.Run(name, func(t *testing.T) {
			text := strings.NewReplacer(c.edits...).Replace(string(original))
			p, found := loadFiles("copy.hcl", text)
			if len(found) != 1 || found[0].Subject.File != "copy.hcl" {
				t.Fatalf("want one error in the copy, got:\n%s", findingsText(found, p.Sources()))
			}
			d := found[0]
			if line := strings.Split(text, "\n")[d.Subject.Start.Line-1]; !strings.Contains(line, c.line) {
				t.Errorf("got the line %q, want %q", line, c.line)
			}
			if !strings.Contains(d.Detail, c.detail) || !strings.Contains(d.Detail, "show --resolved copy.hcl") {
				t.Errorf("got %q, want %q and the command", d.Detail, c.detail)
			}
			resolved, _, _ := p.Resolve()
			if _, found := loadFiles("resolved.hcl", string(resolved)); strings.Contains(string(resolved), `include "`) || found[0].Code != d.Code {
				t.Errorf("the advised command must give one file with the same error, got %v", found)
			}
		})
	}
}

func TestErrorOfShippedFragmentIsInOwnFragment(t *testing.T) {
	for _, ours := range []string{
		`include "replace-member/outputs" {}`,
		"include \"health-timeout\" {}\ninclude \"join/options\" {}", // which includes the first again
	} {
		_, found := loadFiles("main.hcl", "playbook \"main\" { language = 1 }\ninclude \"ours\" {}\n", "fragments/ours.hcl", ours)
		for _, d := range found {
			if d.Subject.File != "fragments/ours.hcl" {
				t.Errorf("got an error in %s: %s", d.Subject.File, d.Detail)
			}
		}
		if !found.HasErrors() {
			t.Errorf("%s: got no error", ours)
		}
	}
}

// Whatever line a copy lacks or has spoilt, its errors are in the copy, and it can be shown.
func TestEveryLineOfACopy(t *testing.T) {
	conntest.SkipSlow(t, "loads a playbook hundreds of times")
	original, err := playbooks.FS.ReadFile("replace-member.hcl")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.SplitAfter(string(original), "\n")
	for i, line := range lines {
		for _, instead := range []string{"", strings.Replace(line, `" `, `X" `, 1), strings.Replace(line, ` "`, ` "more" "`, 1)} {
			if instead == line {
				continue
			}
			p, found := loadFiles("copy.hcl", strings.Join(lines[:i], "")+instead+strings.Join(lines[i+1:], ""))
			for _, d := range found {
				if d.Subject != nil && d.Subject.File != "copy.hcl" {
					t.Errorf("line %d as %q: got an error in %s: %s", i+1, instead, d.Subject.File, d.Detail)
				}
			}
			if text, _, _ := p.Resolve(); len(p.Tasks) > 0 && strings.Contains(string(text), `include "join/rescue" {}`) && instead == "" {
				t.Errorf("without line %d: the playbook is not resolved", i+1)
			}
		}
	}
}

func TestAdviceForCopiesOfEarlierReleases(t *testing.T) {
	original, err := playbooks.FS.ReadFile("replace-member.hcl")
	if err != nil {
		t.Fatal(err)
	}
	edit := func(from, to string) string { return strings.ReplaceAll(string(original), from, to) }
	p, _ := loadFiles("copy.hcl", edit("local.place", "local.gone"))
	resolved, _, _ := p.Resolve()
	for name, c := range map[string]struct {
		text string
		want int
	}{
		"a fragment is gone":          {edit(`"join/at-boot"`, `"join/gone"`), 1},
		"fragments have lost a local": {edit("local.adds_first", "local.gone"), 1},
		"fragments need a local":      {edit("  reused        =", "  other ="), 1},
		"without fragments":           {string(resolved), 0},
		"not a copy":                  {"playbook \"ours\" { language = 1 }\ninclude \"join/gone\" {}\n", 0},
	} {
		_, found := loadFiles("copy.hcl", c.text)
		advised := lists.Filter(found, func(d engine.Diagnostic) bool {
			return strings.Contains(d.Detail, "explain extends") && strings.Contains(d.Detail, "show --resolved replace-member`")
		})
		if !found.HasErrors() || len(advised) != c.want {
			t.Errorf("%s: want errors, of which %d have the advice; got %v", name, c.want, found)
		}
	}
}
