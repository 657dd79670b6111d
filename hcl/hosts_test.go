package hcl_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

const phaseWithHosts = `playbook "b" {
  language = 1
  version  = "1.0.0"
}

variable "path" { default = "/a" }

phase "p" {
  on_all = cluster.members

  task "stat" "taken" { path = "${var.path}/${target.name}" }
  task "etcd_flags" "own" { on = localhost }
  task "etcd_flags" "all" { on_all = [localhost] }
  task "etcd_members" "none" {}

  rescue {
    task "etcd_flags" "rescue" {}
  }
}
`

// describeHosts returns where each task runs, and on how many hosts at a time.
func describeHosts(p *hcl.Playbook) (text string) {
	for _, t := range p.Tasks {
		text += t.Name
		for _, x := range []*syntax.Expr{t.On, t.OnEach, t.Parallel} {
			if x != nil {
				text += " " + x.Text()
			}
		}
		text += "; "
	}
	return text
}

func TestHostsOfPhase(t *testing.T) {
	for site, want := range map[string]string{
		"": "taken cluster.members on_all; own localhost; all [localhost] on_all; none; rescue cluster.members on_all; ",
		`override "taken" { on_each = [localhost] }`:                                      "taken [localhost] on_all; ",
		`override "taken" { parallel = 1 }`:                                               "taken cluster.members 1; ",
		`override "all" { on_each = cluster.members }`:                                    "all cluster.members on_all; ",
		"phase \"q\" {\nafter = phase.p\non = localhost\ntask \"etcd_flags\" \"x\" {}\n}": "x localhost; ",
		`presets { path = lower("/B") }`:                                                  "taken",
	} {
		p, ds := loadFiles("s.hcl", sitePlaybook("b.hcl", site), "b.hcl", phaseWithHosts)
		if ds.HasErrors() || !strings.Contains(describeHosts(p), want) {
			t.Fatalf("%s: got %v, %s; want %s", site, ds, describeHosts(p), want)
		}
		text, _, ds := p.Resolve()
		resolved, more := loadFiles("r.hcl", string(text))
		if len(ds)+len(more) > 0 || describeHosts(resolved) != describeHosts(p) || resolved.Variable("path").Type != cty.String {
			t.Errorf("%s, resolved: %v %v\n%s", site, ds, more, text)
		}
	}
}

func TestHostsOfPhaseMistakes(t *testing.T) {
	const phase, tasks = "phase \"q\" {\nafter = phase.p\n", "\ntask \"etcd_flags\" \"x\" {}\ntask \"etcd_flags\" \"y\" {}\n}"
	for site, want := range map[string]string{
		`task "etcd_flags" "x" { after = task.taken }`:                                "Missing host",
		`override "taken" { on = localhost }`:                                         "Both on_all and on",
		"override \"all\" {\non_each = [localhost]\non_all = [localhost]\n}":          "Both on_each and on_all",
		phase + "on = localhost\non_all = [localhost]" + tasks:                        "Both on and on_all",
		phase + "on = local.nowhere" + tasks:                                          "local",
		phase + "on = localhost\ntask \"etcd_members\" \"x\" {}\n}":                   "Unused hosts",
		"phase \"p\" {\non = localhost\nalways {\ntask \"etcd_flags\" \"x\" {}\n}\n}": "Phase of the base",
		`variable "list" { default = [] }`:                                            "Missing required argument",
		`variable "none" { default = null }`:                                          "Missing required argument",
	} {
		if _, ds := loadFiles("s.hcl", sitePlaybook("b.hcl", site), "b.hcl", phaseWithHosts); len(ds) != 1 || !strings.Contains(ds[0].Summary, want) {
			t.Errorf("%s: got %v, want %s", site, ds, want)
		}
	}
}

// TestLocalTaskInPhaseWithHosts puts a task in each place, and follows both pieces of advice of its warning.
func TestLocalTaskInPhaseWithHosts(t *testing.T) {
	const task = "task \"exec\" \"x\" {\nargv = [\"true\"]\nHOSTS\n}\n"
	inPhase := func(text string) string { return strings.Replace(phaseWithHosts, "rescue {", text+"rescue {", 1) }
	extension := func(site, base string) []string { return []string{sitePlaybook("b.hcl", site), "b.hcl", base} }
	advised := regexp.MustCompile(`write (on.*?) in the task`)
	for name, files := range map[string][]string{
		"phase":    {inPhase(task)},
		"rescue":   {strings.Replace(phaseWithHosts, "rescue {", "rescue {\n"+task, 1)},
		"always":   {strings.Replace(phaseWithHosts, "rescue {", "always {\n"+task, 1)},
		"fragment": {inPhase("include \"f\" {}\n"), "fragments/f.hcl", task},
		"called":   {"playbook \"p\" { language = 1 }\ntask \"playbook\" \"c\" { source = \"b.hcl\" }\n", "b.hcl", inPhase(task)},
		"inserted": extension(strings.Replace(task, "HOSTS", "after = task.taken\nHOSTS", 1), phaseWithHosts),
		"cleanup":  extension("phase \"p\" {\nalways {\n"+task+"}\n}", phaseWithHosts),
		"override": extension("override \"x\" {\ntimeout = \"1m\"\nHOSTS\n}", inPhase(strings.Replace(task, "HOSTS", "", 1))),
	} {
		t.Run(name, func(t *testing.T) {
			// load returns the details of the warnings, of which it expects count.
			load := func(hosts string, count int) (details string) {
				all := []string{"p.hcl"}
				for _, text := range files {
					all = append(all, strings.Replace(text, "HOSTS", hosts, 1))
				}
				p, ds := loadFiles(all...)
				program, more := p.Bind(demoInventory(t), hcl.Values{}, testRun())
				if len(ds) != count || program == nil || len(program.Warnings) != count {
					t.Fatalf("with %q: got %#v and %v, want %d warnings, also in the program", hosts, ds, more, count)
				}
				for _, d := range ds {
					details += d.Detail
				}
				return details
			}
			advice := advised.FindAllStringSubmatch(load("", 1), -1)
			if len(advice) != 2 {
				t.Fatalf("got the advice %q, want two arguments", advice)
			}
			for _, match := range advice {
				load(match[1], 0)
			}
		})
	}
}
