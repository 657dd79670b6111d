package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
)

// TestInterface holds that the names of the shipped playbooks stay as long as
// their major version: site playbooks and callers refer to phases, tasks,
// variables, outputs and locals. The list of each is in playbooks/interface; -update adds
// what is new to it, and never takes anything out. A new local is added only if it is marked
// for extensions. The lines of a list are:
//
//	variable NAME TYPE
//	output NAME
//	phase NAME
//	task NAME TYPE
//	open NAME                     the task is not locked
//	local NAME KIND [after TASK]  and from where on it can be read
func TestInterface(t *testing.T) {
	for _, file := range site.ShippedPlaybooks() {
		name := strings.TrimSuffix(file, ".hcl")
		t.Run(name, func(t *testing.T) {
			book, ds := hcl.Load(file, hcl.Options{Types: tasks.Types(), ReadFile: playbooks.FS.ReadFile})
			if ds.HasErrors() {
				t.Fatal(ds)
			}
			major, _, ok := strings.Cut(book.Header.Version, ".")
			if !ok {
				t.Fatalf("the version is %q", book.Header.Version)
			}
			list := filepath.Join("..", "..", "playbooks", "interface", name+"-"+major+".txt")
			src, err := os.ReadFile(list)
			if err != nil && !*update {
				t.Fatalf("%v: go test ./cmd/etcdplay -run TestInterface -update writes it", err)
			}
			want := slices.DeleteFunc(strings.Split(string(src), "\n"), func(s string) bool { return s == "" })
			have := append(names(book), promisedLocals(t, book, extensionHead(name, major), want)...)
			for _, l := range book.Locals {
				if strings.HasPrefix(l.Name, "base_") {
					t.Errorf("local %s: base_ is the prefix of names that a site hides", l.Name)
				}
			}
			for _, line := range names(book) {
				if strings.HasPrefix(strings.Fields(line)[1], "base_") {
					t.Errorf("%s: base_ is the prefix of names that a site hides", line)
				}
			}
			// A local may become readable earlier, which changes its line. TestExtensionOfReleasedNames holds the old one.
			gone := slices.DeleteFunc(missing(want, have), func(s string) bool { return strings.HasPrefix(s, "local ") })
			if len(gone) > 0 {
				t.Errorf("gone, which is a new major version of the playbook: %s", strings.Join(gone, ", "))
			}
			added := missing(have, want)
			if len(want) > 0 {
				for _, v := range book.Variables() {
					if v.Default == cty.NilVal && slices.ContainsFunc(added, func(s string) bool { return strings.HasPrefix(s, "variable "+v.Name+" ") }) {
						t.Errorf("variable %s is new and has no default: those who call the playbook do not give it", v.Name)
					}
				}
			}
			switch {
			case len(added) == 0:
			case *update && !t.Failed():
				text := strings.Join(append(want, added...), "\n") + "\n"
				if err := os.WriteFile(list, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			default:
				t.Errorf("new, and not in %s: %s; go test ./cmd/etcdplay -run TestInterface -update adds them", list, strings.Join(added, ", "))
			}
		})
	}
}

// names is all of a playbook that others may refer to, a line for each, except for locals.
func names(p *hcl.Playbook) []string {
	var list []string
	for _, v := range p.Variables() {
		list = append(list, fmt.Sprintf("variable %s %s", v.Name, v.Type))
	}
	for _, ph := range p.Phases {
		if ph.Name != "" {
			list = append(list, "phase "+ph.Name)
		}
		for _, task := range ph.All() {
			list = append(list, fmt.Sprintf("task %s %s", task.Name, task.Type))
			if !task.Locked {
				list = append(list, "open "+task.Name)
			}
		}
	}
	for _, o := range p.Playbook.Playbook.Outputs {
		list = append(list, "output "+o.Name)
	}
	return list
}

func TestOnlyMarkedLocalsArePromised(t *testing.T) {
	const text = `playbook "base" { language = 1 }
locals {
  helper          = 1
  helper_released = 2
}

# For extensions.
locals { offered = 3 }

task "etcd_members" "before" {}
`
	got := promisedLocals(t, loadGenerated(t, text), text, []string{"local helper_released number", "output helper"})
	want := []string{"local helper_released number", "local offered number"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// promisedLocals has a line for each local of p that is listed already, or is marked for extensions.
// head is the playbook block of an extension of p.
func promisedLocals(t *testing.T, p *hcl.Playbook, head string, listed []string) (list []string) {
	reads := map[string][]scope.Reference{}
	for _, l := range p.Locals {
		reads[l.Name] = scope.References(l.Expr.Expression)
	}
	var lastTask func(local string) int
	lastTask = func(local string) int {
		last := -1
		for _, r := range reads[local] {
			switch r.Root {
			case "task":
				last = max(last, p.Task(r.Name).Index)
			case "local":
				last = max(last, lastTask(r.Name))
			}
		}
		return last
	}
	for i, l := range p.Locals {
		value := "local." + l.Name
		if last := lastTask(l.Name); last >= 0 && p.Tasks[last].In == engine.InRescue {
			value = "null" // no output can read it, so its kind is not known
		}
		head += siteOutput(i, value)
	}
	values := loadGenerated(t, head).Outputs
	for i, l := range p.Locals {
		isListed := slices.ContainsFunc(listed, func(line string) bool { return strings.HasPrefix(line, "local "+l.Name+" ") })
		if !isListed && !l.IsForExtensions() {
			continue
		}
		line := "local " + l.Name + " " + kindOf(values[fmt.Sprint("site_", i)].Type())
		if last := lastTask(l.Name); last >= 0 {
			line += " after " + p.Tasks[last].Name
		}
		list = append(list, line)
	}
	return list
}

// kindOf names a type as far as expressions depend on it; "any" if it is not known before a run.
func kindOf(ty cty.Type) string {
	switch {
	case ty.IsPrimitiveType():
		return ty.FriendlyName()
	case ty.IsListType() || ty.IsTupleType() || ty.IsSetType():
		return "list"
	case ty.IsMapType() || ty.IsObjectType():
		return "map"
	}
	return "any"
}

// missing is what of a is not in b.
func missing(a, b []string) []string {
	var list []string
	for _, s := range a {
		if !slices.Contains(b, s) {
			list = append(list, s)
		}
	}
	return list
}
