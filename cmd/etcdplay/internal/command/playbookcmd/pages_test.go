package playbookcmd

import (
	"flag"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/hcl/reference"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
)

// TestCodesPage holds docs/reference/codes.md to the lists in the program.
func TestCodesPage(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Safety rules and codes\n\n`etcdplay explain Q9` or `etcdplay explain EP4003` prints one of these.\n")
	table := func(title, intro string, codes []listedCode) {
		b.WriteString("\n## " + title + "\n\n" + intro + "\n\n| | |\n|---|---|\n")
		for _, c := range codes {
			if c.source != "" {
				c.meaning += " ([source](" + c.source + "))"
			}
			b.WriteString("| " + c.id + " | " + strings.ReplaceAll(c.meaning, "|", `\|`) + " |\n")
		}
	}
	table("Safety rules", "A change that breaks one is refused with exit code 3, and the message names it.", safetyRules())
	table("Diagnostic codes", "Each finding has one, in `--json` too. A code never changes its meaning.", diagnosticCodes())
	table("Findings of etcdplay check", "Each has one, as `code` in `--json` and in the metrics of `--textfile`.", findingCodes())
	table("Traps of an update", "What can go wrong in the step from one minor version of etcd to the next. `etcdplay explain upgrade` has them by step.", trapCodes())
	b.WriteString("\netcd's own alerts for Prometheus have [a page of their own](../codes.md).\n")
	holdPage(t, "docs/reference/codes.md", b.String())
}

// TestAlertsPage holds docs/codes.md to the alerts in the program. The page must not move: the
// rules of a site's Prometheus link to its headings.
func TestAlertsPage(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Alerts\n\netcd ships these alerts for Prometheus, in `contrib/mixin` of its repository. Each has a heading, for the `runbook_url` of the alert.\n" +
		"`etcdplay explain etcdNoLeader` prints one. etcdplay's own codes, such as Q9 and EP4003, are in the [reference](reference/codes.md).\n")
	for _, c := range alertCodes() {
		b.WriteString("\n## " + c.id + "\n\n" + c.meaning + "\n\n```sh\n" + strings.Join(c.commands, "\n") + "\n```\n")
	}
	holdPage(t, "docs/codes.md", b.String())
}

// TestPlaybooksPage holds docs/reference/playbooks.md to the shipped playbooks.
func TestPlaybooksPage(t *testing.T) {
	ui := console.New(nil, strings.NewReader(""), io.Discard, io.Discard, nil)
	var b strings.Builder
	b.WriteString("# Shipped playbooks\n\n`etcdplay explain NAME` prints one entry of this page, and `etcdplay show NAME` the playbook itself.\n")
	for _, p := range append(slices.Clone(purposes), listParts()) {
		b.WriteString("\n## " + p.title + "\n")
		for _, j := range p.jobs {
			pb, _, _, err := ui.Site.ReadPlaybook(site.ShippedDir + j.name)
			if err != nil {
				t.Fatal(err)
			}
			b.WriteString("\n### " + j.name + "\n\n" + cell(pb.Header.Description) + "\n")
			if j.Example != "" {
				b.WriteString("\n    " + strings.ReplaceAll(j.Example, "\n", "\n    ") + "\n")
			}
			for i, v := range pb.Variables() {
				if i == 0 {
					b.WriteString("\n| variable | type | |\n|---|---|---|\n")
				}
				b.WriteString("| `" + v.Name + "` | " + cell(describeValue(v)) + " | " + cell(v.Description+" "+v.Deprecated) + " |\n")
			}
		}
	}
	b.WriteString("\n## Templates\n\nEach of these has a member's whole configuration. Use them as the basis of your own templates:\n\n")
	templates, _ := fs.Glob(playbooks.FS, "templates/*") // the pattern is well formed
	for _, name := range templates {
		b.WriteString("    etcdplay show " + name + "\n")
	}
	holdPage(t, "docs/reference/playbooks.md", b.String())
}

// listParts returns the shipped playbooks that are not jobs.
func listParts() purpose {
	parts := purpose{title: "Called by other playbooks and by commands"}
	for _, name := range site.ListShippedNames() {
		if findJob(name).name == "" {
			parts.jobs = append(parts.jobs, job{name: name})
		}
	}
	return parts
}

// TestIndexPage holds playbooks/README.md to the catalog and the shipped playbooks.
func TestIndexPage(t *testing.T) {
	ui := console.New(nil, strings.NewReader(""), io.Discard, io.Discard, nil)
	const head = "\n\n| playbook | purpose |\n|---|---|\n"
	var b strings.Builder
	row := func(name, text string) { b.WriteString("| [" + name + "](" + name + ".hcl) | " + cell(text) + " |\n") }
	b.WriteString("# Playbooks\n\nThese files are built into etcdplay, so `etcdplay run NAME` works in any directory. To read one, begin with\n" +
		"[replace-member](replace-member.hcl). The [reference](../docs/reference/playbooks.md) has all variables.\n\n## Jobs\n")
	for _, p := range purposes {
		b.WriteString("\n### " + p.title + head)
		for _, j := range p.jobs {
			row(j.name, j.summary)
		}
	}
	b.WriteString("\n## Parts\n\nJobs and commands call these playbooks, often once for each member. Run one yourself only where the manual or a message says so." + head)
	for _, j := range listParts().jobs {
		pb, _, _, err := ui.Site.ReadPlaybook(site.ShippedDir + j.name)
		if err != nil {
			t.Fatal(err)
		}
		row(j.name, pb.Header.Description)
	}
	b.WriteString(`
## Directories

| directory | content |
|---|---|
| [fragments](fragments) | tasks and variables that playbooks include |
| [templates](templates) | configuration files that playbooks write |
| [site-example](site-example) | a site's own inventory, playbooks and tests |
`)
	holdPage(t, "playbooks/README.md", b.String())
}

// TestTaskTypesPage holds docs/reference/task-types.md to what explain prints.
func TestTaskTypesPage(t *testing.T) {
	explain := func(topic string) string {
		var b strings.Builder
		if err := reference.Explain(&b, topic, tasks.Types()); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	var b strings.Builder
	b.WriteString("# Task types\n\n`etcdplay explain TYPE` prints one entry of this page, and `etcdplay explain task` the arguments that every task takes.\n")
	for _, section := range strings.Split(explain("types"), "\n\n")[1:] {
		title, entries, _ := strings.Cut(section, "\n")
		b.WriteString("\n## " + title + "\n")
		for _, m := range regexp.MustCompile(`(?m)^  (\w+)`).FindAllStringSubmatch(entries, -1) {
			text, _, _ := strings.Cut(explain(m[1]), "\n  Every task also takes")
			b.WriteString("\n### " + m[1] + "\n\n```text\n" + text + "```\n")
		}
	}
	holdPage(t, "docs/reference/task-types.md", b.String())
}

// cell returns a text as one line of Markdown that is shown as it is.
func cell(text string) string {
	return strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`).Replace(strings.Join(strings.Fields(text), " "))
}

// holdPage compares a generated page with what the program has now.
func holdPage(t *testing.T, page, want string) {
	t.Helper()
	path := filepath.Join("..", "..", "..", "..", "..", page)
	want = "<!-- Generated by: go test ./cmd/etcdplay/internal/command/playbookcmd -run Page -update -->\n" + want
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s is not what the program has (%v); go test ./cmd/etcdplay/internal/command/playbookcmd -run Page -update writes it", page, err)
	}
}

var update = flag.Bool("update", false, "write the expected files anew")
