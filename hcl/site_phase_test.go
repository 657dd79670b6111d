package hcl_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/hcl"
)

// outline returns the phases of a playbook with their tasks, rescue and always.
func outline(p *hcl.Playbook) string {
	var b strings.Builder
	for _, ph := range p.Phases {
		fmt.Fprintf(&b, "%s:", ph.Name)
		for _, t := range ph.All() {
			fmt.Fprintf(&b, " %s/%s", t.Name, p.Task(t.Name).In)
		}
		b.WriteString("\n")
	}
	return b.String()
}

const twoPhases = `playbook "b" {
  language = 1
  version  = "1.0.0"
}

phase "p" {
  task "etcd_members" "one" {}

  always {
    task "etcd_members" "last" {}
  }
}

phase "q" {
  task "etcd_members" "two" {}
}
`

func TestSitePhases(t *testing.T) {
	p, ds := loadFiles("s.hcl", sitePlaybook("b.hcl", `
phase "first" {
  before = phase.p
  when   = cluster.name != ""
  task "playbook" "a" { source = "defrag" }
}
phase "end" {
  after = phase.q
  task "etcd_members" "b" {}
  rescue {
    task "etcd_members" "c" {}
  }
}
phase "very_end" {
  after = phase.q
  task "etcd_members" "d" {}
}
phase "p" {
  rescue {
    task "etcd_members" "e" {}
  }
  always {
    task "etcd_members" "f" {}
  }
}
phase "q" {
  rescue {
    task "etcd_members" "g" {}
  }
  always {
    task "etcd_members" "h" {}
  }
}
`), "b.hcl", twoPhases)
	want := "first: a/phase\np: one/phase e/rescue last/always f/always\nq: two/phase g/rescue h/always\nend: b/phase c/rescue\nvery_end: d/phase\n"
	if len(ds) > 0 || outline(p) != want || len(p.Changes()) != 8 {
		t.Fatalf("got\n%s%v\n%v\nwant\n%s", outline(p), p.Changes(), ds, want)
	}
	text, _, ds := p.Resolve()
	resolved, more := loadFiles("r.hcl", string(text))
	if len(ds)+len(more) > 0 || outline(resolved) != want {
		t.Errorf("resolved: %v %v\n%s", ds, more, text)
	}
}

func TestSitePhaseMistakes(t *testing.T) {
	const task = "\ntask \"etcd_members\" \"a\" {}\n}\n"
	for body, want := range map[string]string{
		`phase "p" {` + task:                                                   "can only add rescue and always",
		`phase "x" {` + task:                                                   "write before = phase.NAME",
		"phase \"x\" {\nafter = phase.z" + task:                                `has no phase "z"`,
		"phase \"x\" {\nafter = task.one" + task:                               "must name a phase",
		"phase \"x\" {\nafter = phase.p\nbefore = phase.q" + task:              "only one position",
		"phase \"q\" {\nalways {\ntask \"etcd_members\" \"one\" {}\n}\n}\n":    `already a task "one"`,
		"task \"playbook\" \"a\" {\nafter = task.one\nsource = \"defrg\"\n}\n": `Did you mean "defrag"?`,
	} {
		if _, ds := loadFiles("s.hcl", sitePlaybook("b.hcl", body), "b.hcl", twoPhases); len(ds) != 1 || !strings.Contains(ds[0].Detail, want) {
			t.Errorf("%s: got %v, want %s", body, ds, want)
		}
	}
}
