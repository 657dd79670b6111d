package hcl_test

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/playbooks"
)

var withFragments = []string{
	"site/ours.hcl", `playbook "ours" {
  language = 1
  extends "../base.hcl" { version = "~> 1.0" }
}
presets { word = "ours" }
include "changes" {}
phase "work" {
  rescue {
    include "tell" {}
  }
}
`,
	"site/fragments/changes.hcl", `
override "first" { timeout = "9s" }
drop "second" { reason = "not needed" }
task "clock" "added" { after = task.first }
task "clock" "added_too" { after = task.first }
`,
	"site/fragments/tell.hcl", "task \"clock\" \"tell\" {}\noutput \"told\" { value = var.word }\n",
	"base.hcl", `playbook "base" {
  language = 1
  version  = "1.0.0"
}
phase "work" {
  task "clock" "begin" {}
  include "steps/all" {}
}
`,
	"fragments/steps/all.hcl", `variable "word" { type = string }

task "exec" "first" {
  on   = localhost
  argv = ["echo", templatefile("word.tmpl", { word = var.word }), var.health_timeout]
}
include "health-timeout" {}
task "clock" "second" {}
always {
  task "clock" "end" {}
}
`,
	"word.tmpl", "${word}!",
}

func loadValid(t *testing.T, files ...string) *hcl.Playbook {
	t.Helper()
	p, found := loadFiles(files...)
	if found.HasErrors() {
		t.Fatal(findingsText(found, p.Sources()))
	}
	return p
}

func listTaskNames(p *hcl.Playbook) (names []string) {
	for _, task := range p.Tasks {
		names = append(names, task.Name)
	}
	return names
}

func TestFragmentsAreExtendedAndResolved(t *testing.T) {
	p := loadValid(t, withFragments...)
	if got, want := strings.Join(listTaskNames(p), " "), "begin first added added_too tell end"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	text, _, _ := p.Resolve()
	again := loadValid(t, "resolved.hcl", string(text), "word.tmpl", "${word}!")
	if d := cmp.Diff(describe(bindDemo(t, p, hcl.Values{})), describe(bindDemo(t, again, hcl.Values{}))); d != "" {
		t.Errorf("-want +got:\n%s\n%s", d, text)
	}
}

// An approval and a resumed run rest on the digest, and on the copies.
func TestFragmentsAreInDigestAndSources(t *testing.T) {
	p := loadValid(t, withFragments...)
	changed := append(withFragments[:len(withFragments):len(withFragments)], "site/fragments/tell.hcl", `task "clock" "other" {}`)
	if p.Digest() == loadValid(t, changed...).Digest() {
		t.Error("a changed fragment leaves the digest as it is")
	}
	for _, name := range []string{"fragments/steps/all.hcl", hcl.Shipped + "/fragments/health-timeout.hcl"} {
		if p.Sources()[name] == nil {
			t.Errorf("%s is not among the sources", name)
		}
	}
}

func TestBadFragments(t *testing.T) {
	for text, want := range map[string]string{
		`include "a" {}`:                     "is a part of main.hcl already",
		`include "join/rescu" {}`:            `"join/rescue"`,
		`include "health-timeout" { a = 1 }`: "has no parameters",
		`include {}`:                         `Write include "NAME"`,
		`playbook "a" { language = 1 }`:      "A fragment has no playbook block",
		`phase "inner" {}`:                   "phase",
		`word = 1`:                           "outside any block",
		`task "clock" "own" {}`:              "already a task",
		`task "clock" {`:                     "",
	} {
		_, found := loadFiles("main.hcl", "playbook \"main\" { language = 1 }\nphase \"p\" {\ntask \"clock\" \"own\" {}\ninclude \"a\" {}\n}\n", "fragments/a.hcl", text)
		if !found.HasErrors() || found[0].Subject.File != "fragments/a.hcl" || !strings.Contains(found[0].Detail, want) {
			t.Errorf("%s: got %v, want %q in the fragment", text, found, want)
		}
	}
}

// A site may copy one shipped file, as it is or resolved.
func TestCopiesOfShippedPlaybooks(t *testing.T) {
	names, _ := fs.Glob(playbooks.FS, "*.hcl") // the pattern is well formed
	for _, name := range names {
		src, _ := playbooks.FS.ReadFile(name) // it was just listed
		p := loadValid(t, "copy.hcl", string(src))
		text, _, _ := p.Resolve()
		if d := cmp.Diff(listTaskNames(p), listTaskNames(loadValid(t, "copy.hcl", string(text)))); d != "" || strings.Contains(string(text), `include "`) {
			t.Errorf("%s is not resolved: -want +got:\n%s", name, d)
		}
	}
}

func TestUnitIsThatOfTheCluster(t *testing.T) {
	const head = "playbook \"a\" { language = 1 }\ntask \"systemd_unit\" \"stop\" {\non = cluster.members[0]\nstate = \"stopped\"\n"
	program := bindDemo(t, loadValid(t, "a.hcl", head+"}\n"), hcl.Values{})
	if args, _ := program.Phases[0].Tasks[0].Args.Bind(nil); args.GetAttr("unit").AsString() != program.Cluster.Unit {
		t.Errorf("got %#v, want the unit %s", args, program.Cluster.Unit)
	}
	if _, found := loadFiles("a.hcl", head+"unit = null\n}\n"); !found.HasErrors() {
		t.Error("a unit that is null by mistake would stop etcd")
	}
}
