package main

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
)

// TestReleasedPlaybookNames holds that each playbook of the latest release still has the names that it had, and can be
// called with the same variables.
func TestReleasedPlaybookNames(t *testing.T) {
	t.Parallel()
	old := released.Files(t, "playbooks")
	for _, file := range listPlaybooks(t, old) {
		then, now := loadReleased(t, old, file), loadShipped(t, playbooks.FS, file)
		names := now.ListPromisedNames()
		for _, line := range then.ListPromisedNames() {
			isLocal := strings.HasPrefix(line, "local ") // only the manual promises one: see TestReleasedManual
			isTask := strings.HasPrefix(line, "task ") || strings.HasPrefix(line, "open ")
			hasUpgradeStep := isTask && slices.Contains(removedTasks(t, file), strings.Fields(line)[1])
			if !isLocal && !hasUpgradeStep && !slices.Contains(names, line) {
				t.Errorf("%s has lost %q", file, line)
			}
		}
		for _, v := range now.Variables() {
			before := then.Variable(v.Name)
			wasRequired := before != nil && before.Default == cty.NilVal
			if v.Default == cty.NilVal && !wasRequired {
				t.Errorf("%s: the variable %s needs a default, because callers do not pass it", file, v.Name)
			}
		}
	}
}

// removedTasks returns the tasks of a playbook for whose removal the changelog has a step.
func removedTasks(t *testing.T, file string) []string {
	row := regexp.MustCompile("(?m)^\\| extend `" + strings.TrimSuffix(file, ".hcl") + "`, and name one of the removed tasks ([^|]+)\\|")
	found := row.FindStringSubmatch(readPage(t, "CHANGELOG.md"))
	if found == nil {
		return nil
	}
	return strings.Split(found[1], "`")
}

// TestPromisedLocals holds that the locals marked for extensions are those that the manual names.
func TestPromisedLocals(t *testing.T) {
	t.Parallel()
	var marked, written []string
	for _, file := range listPlaybooks(t, playbooks.FS) {
		for _, line := range loadShipped(t, playbooks.FS, file).ListPromisedNames() {
			if name, isLocal := strings.CutPrefix(line, "local "); isLocal {
				marked = append(marked, file+" "+name)
			}
		}
	}
	row := regexp.MustCompile("(?m)^\\| `([a-z0-9-]+)` \\| `local\\.(\\w+)` ")
	for _, m := range row.FindAllStringSubmatch(readPage(t, "docs/reference/language.md"), -1) {
		written = append(written, m[1]+".hcl "+m[2])
	}
	slices.Sort(marked)
	slices.Sort(written)
	if !slices.Equal(marked, written) {
		t.Errorf("the playbooks mark %q, but language.md names %q", marked, written)
	}
}

// TestExtensionUsesEveryName generates an extension of each shipped playbook, and a caller of that. Together they use
// every promised name.
func TestExtensionUsesEveryName(t *testing.T) {
	eachShipped(t, func(t *testing.T, head string) {
		var site, caller, with strings.Builder
		for i, line := range loadGenerated(t, head).ListPromisedNames() {
			w := strings.Fields(line)
			name := w[1]
			if strings.HasPrefix(name, "base_") {
				t.Errorf("%s: base_ is the prefix of names that a site hides", line)
			}
			switch w[0] {
			case "variable":
				fmt.Fprint(&site, siteOutput(i, "var."+name))
				fmt.Fprintf(&caller, "variable %q {\ntype = %s\n}\n", name, strings.Join(w[2:], " "))
				fmt.Fprintf(&with, "%s = var.%[1]s\n", name)
			case "output":
				fmt.Fprint(&caller, siteOutput(i, "task.call."+name))
			case "phase":
				fmt.Fprintf(&site, "phase \"site_%d\" {\nafter = phase.%s\n%s}\n", i, name, siteTask(fmt.Sprint("site_", i), "", "1"))
			case "task":
				fmt.Fprint(&site, siteTask(fmt.Sprint("site_", i), "after = task."+name, "task."+name))
			case "open":
				fmt.Fprintf(&site, "override %q {\ndescription = \"Ours.\"\n}\n", name)
			case "local":
				fmt.Fprint(&site, siteOutput(i, "local."+name))
			}
		}
		loadGenerated(t, head+site.String())
		fmt.Fprintf(&caller, "task \"playbook\" \"call\" {\nsource = \"1.hcl\"\nwith = {\n%s}\n}\n", &with)
		loadGenerated(t, "playbook \"caller\" {\nlanguage = 1\n}\n"+caller.String(), head)
	})
}

// TestExtensionHidesEveryName declares all names of a shipped playbook in an extension, as if they had been
// added later. The site's have other types and come last, so a shipped expression that reads one is an error.
func TestExtensionHidesEveryName(t *testing.T) {
	eachShipped(t, func(t *testing.T, head string) {
		base := loadGenerated(t, head)
		site := head
		for _, v := range base.Variables() {
			if v.Default != cty.NilVal {
				site += fmt.Sprintf("variable %q {\ntype = object({ ours = bool })\n}\n", v.Name)
			}
		}
		for _, l := range base.Locals {
			if strings.HasPrefix(l.Name, "base_") {
				t.Errorf("local %s: base_ is the prefix of names that a site hides", l.Name)
			}
			site += fmt.Sprintf("locals {\n%s = { ours = true }\n}\n", l.Name)
		}
		for name := range base.Outputs {
			site += fmt.Sprintf("output %q {\nvalue = 1\n}\n", name)
		}
		for _, task := range base.Tasks {
			site += siteTask(task.Name, "after = task.base_"+base.Tasks[len(base.Tasks)-1].Name, "1")
		}
		for _, ph := range base.Phases {
			if ph.Name != "" {
				site += fmt.Sprintf("phase %q {\nafter = phase.base_%[1]s\n%s}\n", ph.Name, siteTask("site_"+ph.Name, "", "1"))
			}
		}
		text, _, _ := loadGenerated(t, site).Resolve() // a text with mistakes does not load
		resolved := loadGenerated(t, string(text))
		for _, task := range base.Tasks {
			if got := resolved.Task("base_" + task.Name); got == nil || got.Locked != task.Locked {
				t.Errorf("the shipped task %s is gone or has lost its lock", task.Name)
			}
		}
	})
}

// eachShipped runs test with the playbook block of an extension of each shipped playbook.
func eachShipped(t *testing.T, test func(t *testing.T, head string)) {
	for _, file := range listPlaybooks(t, playbooks.FS) {
		name := strings.TrimSuffix(file, ".hcl")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, extensionOf(name))
		})
	}
}

func listPlaybooks(t *testing.T, shipped fs.FS) []string {
	t.Helper()
	files, err := fs.Glob(shipped, "*.hcl")
	if len(files) == 0 {
		t.Fatalf("no playbooks: %v", err)
	}
	return files
}

// loadShipped loads a playbook with the files that were shipped with it, as a resumed run does.
func loadShipped(t *testing.T, shipped fs.FS, file string) *hcl.Playbook {
	t.Helper()
	read := func(name string) ([]byte, error) { return fs.ReadFile(shipped, name) }
	p, found := hcl.Load(file, hcl.Options{Types: generatedTypes, ReadFile: read})
	if len(found) > 0 {
		t.Fatalf("%s: %v", file, found)
	}
	return p
}

func extensionOf(name string) string {
	return fmt.Sprintf("playbook \"site\" {\nlanguage = 1\nextends %q {\nversion = \"~> 1.0\"\n}\n}\n", name)
}

func siteTask(name, place, reads string) string {
	return fmt.Sprintf("task \"assert\" %q {\n%s\ncondition = length([%s]) == 1\nerror_message = \"No.\"\n}\n", name, place, reads)
}

func siteOutput(i int, value string) string {
	return fmt.Sprintf("output \"site_%d\" {\nvalue = %s\nsensitive = true\n}\n", i, value)
}

var generatedTypes = tasks.Types()

// loadGenerated loads the first of the texts, which are the files 0.hcl, 1.hcl and so on.
func loadGenerated(t *testing.T, texts ...string) *hcl.Playbook {
	t.Helper()
	p, found := hcl.Load("0.hcl", hcl.Options{Types: generatedTypes, Shipped: playbooks.FS, ReadFile: func(path string) ([]byte, error) {
		for i, text := range texts {
			if path == fmt.Sprint(i, ".hcl") {
				return []byte(text), nil
			}
		}
		return nil, fs.ErrNotExist
	}})
	if found.HasErrors() {
		for _, d := range slices.DeleteFunc(found, func(d engine.Diagnostic) bool { return d.Severity != engine.Error }) {
			t.Errorf("%s: %s: %s", d.In, d.Summary, d.Detail)
		}
		t.FailNow()
	}
	return p
}
