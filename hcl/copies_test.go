package hcl_test

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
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
		"renamed local":    {[]string{"local.others", "local.rest", "others        =", "rest =", `"replace-member" {`, `"ours" {`}, "rest =", `renamed to "rest"`},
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

// oldPlaybook declares a name that recovery/options has declared only since a later release.
const oldPlaybook = `playbook "ours" { language = 1 }
variable "lost_members" { default = 1 }
include "recovery/options" {}
output "ours" { value = var.lost_members }
`

func TestEarlierFragments(t *testing.T) {
	p, found := loadFiles("ours.hcl", oldPlaybook)
	isWarning := func(d engine.Diagnostic) bool {
		return d.Code == string(diag.EarlierFragments) && strings.Contains(d.Detail, "release bdfc2540")
	}
	if found.HasErrors() || !slices.ContainsFunc(found, isWarning) {
		t.Fatalf("want a warning that names the newest release that fits, got:\n%s", findingsText(found, p.Sources()))
	}
	resolved, _, _ := p.Resolve()
	if _, found := loadFiles("ours.hcl", string(resolved)); found.HasErrors() || slices.ContainsFunc(found, isWarning) {
		t.Errorf("the advised command must end the warning, got %v", found)
	}
	_, found = loadFiles("ours.hcl", oldPlaybook+"output \"typo\" { value = var.none }\n")
	if len(found) != 1 || found[0].Code != string(diag.UndeclaredVariable) {
		t.Errorf("want only the author's mistake, got %v", found)
	}
}

// A later program may have further releases that fit, or corrected ones.
func TestRunKeepsItsEarlierFragments(t *testing.T) {
	p, _ := loadFiles("ours.hcl", oldPlaybook)
	recorded := fstest.MapFS{}
	later := strings.NewReplacer(hcl.Shipped+"/", "", "bdfc2540", "of-the-run", `"5m"`, `"77m"`)
	for path, text := range p.Sources() {
		recorded[later.Replace(path)] = &fstest.MapFile{Data: []byte(later.Replace(string(text)))}
	}
	own := fstest.MapFS{"ours.hcl": recorded["ours.hcl"]}
	resumed, found := hcl.Load("ours.hcl", hcl.Options{Types: tasks.Types(), ReadFile: own.ReadFile, Shipped: recorded})
	if found.HasErrors() {
		t.Fatal(found)
	}
	if text, _, _ := resumed.Resolve(); !strings.Contains(string(text), `"77m"`) {
		t.Errorf("want the fragments that the run has stored, got:\n%s", text)
	}
}
