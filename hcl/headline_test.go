package hcl_test

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/hcl"
)

const (
	withoutHeadline = `playbook "b" {
  language = 1
  version  = "1.0.0"
}

task "etcd_members" "before" {}

task "etcd_members" "after" {}
`
	baseHeadline = "\nheadline {\n  text = \"${task.before.count} of ${length(plan.hosts)}\"\n}\n"
)

func TestHeadlineIsNotInTheDigest(t *testing.T) {
	if mustLoad(t, withoutHeadline).Digest() != mustLoad(t, withoutHeadline+baseHeadline).Digest() {
		t.Error("a saved plan would be refused once its playbook has a headline")
	}
}

func TestHeadlineMistakes(t *testing.T) {
	for body, want := range map[string]string{
		"headline {}":                             `needs the argument "text"`,
		"headline { text = task.nosuch.count }":   `There is no task "nosuch"`,
		"headline { text = plan.restarts }":       `plan has no attribute "restarts"`,
		"headline { text = task.before.members }": "Unsuitable value",
		"output \"o\" { value = plan.hosts }":     "Only a headline block",
		baseHeadline + baseHeadline:               "already has a headline",
		"variable \"s\" {\ntype = string\nsensitive = true\n}\nheadline { text = var.s }": "cannot be sensitive",
	} {
		p, ds := loadFiles("b.hcl", withoutHeadline+body+"\n")
		if got := strings.Join(strings.Fields(findingsText(ds, p.Sources())), " "); !strings.Contains(got, want) {
			t.Errorf("%s\ngot %s\nwant %s", body, got, want)
		}
	}
}

func TestHeadlineOfASite(t *testing.T) {
	for body, want := range map[string]string{
		`drop "after" { reason = "r" }`:  `"${task.before.count} of ${length(plan.hosts)}"`,
		`drop "before" { reason = "r" }`: "", // the base's would not be true
		`headline { text = "ours" }`:     `"ours"`,
	} {
		site, ds := loadFiles("s.hcl", sitePlaybook("b.hcl", body+"\n"), "b.hcl", withoutHeadline+baseHeadline)
		if len(ds) > 0 {
			t.Fatalf("%s: %v", body, ds)
		}
		text, _, _ := site.Resolve()
		resolved, ds := loadFiles("r.hcl", string(text))
		if len(ds) > 0 {
			t.Fatalf("%s: %v in:\n%s", body, ds, text)
		}
		for _, p := range []*hcl.Playbook{site, resolved} {
			got := ""
			if p.Headline != nil {
				got = p.Headline.Text.Text()
			}
			if got != want {
				t.Errorf("%s: %s has the headline %s, want %s", body, p.File.Name, got, want)
			}
		}
	}
}
