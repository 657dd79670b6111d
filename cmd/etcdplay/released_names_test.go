package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
)

// TestExtensionOfReleasedNames generates an extension from each list in playbooks/interface, and a
// caller of that. Together they use every name that the playbook ever had.
func TestExtensionOfReleasedNames(t *testing.T) {
	eachInterface(t, func(t *testing.T, head string, lines [][]string) {
		base := loadGenerated(t, head)
		var site, caller, with strings.Builder
		for i, w := range lines {
			name := w[1]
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
				place := "before = task." + base.Tasks[0].Name
				if len(w) > 3 {
					place = "after = task." + w[4]
				}
				fmt.Fprint(&site, siteTask(fmt.Sprint("site_", i), place, "local."+name))
				if w[2] != "any" {
					fmt.Fprint(&site, siteOutput(i, "local."+name))
				}
			}
		}
		extension := loadGenerated(t, head+site.String())
		for i, w := range lines {
			if w[0] != "local" || w[2] == "any" {
				continue
			}
			if got := kindOf(extension.Outputs[fmt.Sprint("site_", i)].Type()); got != w[2] && got != "any" {
				t.Errorf("local.%s is a %s, and was released as a %s", w[1], got, w[2])
			}
		}
		fmt.Fprintf(&caller, "task \"playbook\" \"call\" {\nsource = \"1.hcl\"\nwith = {\n%s}\n}\n", &with)
		loadGenerated(t, "playbook \"caller\" {\nlanguage = 1\n}\n"+caller.String(), head)
	})
}

// TestExtensionHidesEveryName declares all names of a shipped playbook in an extension, as if they had been
// added later. The site's have other types and come last, so a shipped expression that reads one is an error.
func TestExtensionHidesEveryName(t *testing.T) {
	eachInterface(t, func(t *testing.T, head string, _ [][]string) {
		base := loadGenerated(t, head)
		site := head
		for _, v := range base.Variables() {
			if v.Default != cty.NilVal {
				site += fmt.Sprintf("variable %q {\ntype = object({ ours = bool })\n}\n", v.Name)
			}
		}
		for _, l := range base.Locals {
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

// eachInterface runs test with the playbook block of an extension, and the words of each line of the list.
// It goes by the lists, so that a playbook that is gone fails.
func eachInterface(t *testing.T, test func(t *testing.T, head string, lines [][]string)) {
	lists, err := filepath.Glob("../../playbooks/interface/*.txt")
	if len(lists) == 0 {
		t.Fatalf("no lists: %v", err)
	}
	for _, list := range lists {
		name := strings.TrimSuffix(filepath.Base(list), ".txt")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, err := os.ReadFile(list)
			if err != nil {
				t.Fatal(err)
			}
			var lines [][]string
			for line := range strings.Lines(string(src)) {
				lines = append(lines, strings.Fields(line))
			}
			dash := strings.LastIndex(name, "-")
			test(t, extensionHead(name[:dash], name[dash+1:]), lines)
		})
	}
}

func extensionHead(name, major string) string {
	return fmt.Sprintf("playbook \"site\" {\nlanguage = 1\nextends %q {\nversion = \"~> %s.0\"\n}\n}\n", name, major)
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
