package main

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/playbooks"
)

// restoreInHCL is the last commit whose restore-v3 computed its source and its loss in locals.
const restoreInHCL = "7513357a69cb02c48d3a41c79ab184951b6c8e90"

const restoreInventory = `inventory { language = 1 }
connection "ssh" { user = "core" }
cluster "demo" { members = ["a", "b", "c"] }
host "a" { address = "127.0.0.1" }
host "b" { address = "127.0.0.2" }
host "c" { address = "127.0.0.3" }
`

// TestRestoreKeepsItsValues gives today's restore-v3 and that of restoreInHCL the same drawn results of tasks. Each
// local, argument and output must have the same value, and be unknown in the same plans. An extension changes
// locals only through presets and the results of the tasks that it overrides, so these keep their effect.
// Sentences may be reworded.
func TestRestoreKeepsItsValues(t *testing.T) {
	t.Parallel()
	old := released.Playbooks(t, restoreInHCL)
	var outputs strings.Builder
	for _, l := range loadRestore(t, old, "").Locals {
		fmt.Fprintf(&outputs, "output \"local_%s\" { value = local.%[1]s }\n", l.Name)
	}
	then := loadRestore(t, old, outputs.String())
	now := loadRestore(t, playbooks.FS, outputs.String())
	for i, vars := range []string{
		"", "snapshot_on=b", "snapshot=latest", "snapshot=/s.db grow=true", "snapshot=b:/var/lib/etcd", "snapshot=at:7", "at=latest",
		"at=/built.db", "snapshot=/s.db snapshot_on=a snapshot_from_data_dir=true", "salvage=b", "salvage=a revision_bump=2",
	} {
		t.Run(vars, func(t *testing.T) {
			thenProgram := bindRestore(t, then, vars)
			want := listExpressions(thenProgram)
			got := listExpressions(bindRestore(t, now, vars))
			for seed := range 6 {
				draw := resultDrawer{rand.New(rand.NewPCG(uint64(i), uint64(seed)))}
				compareValues(t, got, want, draw.scope(then, thenProgram, seed%3 == 0))
				if t.Failed() {
					t.Fatalf("the seed is %d", seed)
				}
			}
		})
	}
}

func loadRestore(t *testing.T, shipped fs.FS, added string) *hcl.Playbook {
	text, err := fs.ReadFile(shipped, "restore-v3.hcl")
	if err != nil {
		t.Fatal(err)
	}
	return loadCopy(t, "restore-v3.hcl", string(text)+added, hcl.Options{Shipped: shipped})
}

func bindRestore(t *testing.T, p *hcl.Playbook, vars string) *engine.Program {
	inv, found := inventory.Load("inventory.hcl", []byte(restoreInventory))
	if found.HasErrors() {
		t.Fatal(found)
	}
	id := engine.Identity{ID: "RUN", StartedAt: time.Unix(1e9, 0), Rehearsal: strings.HasPrefix(vars, "at=/")}
	program, found := p.Bind(inv, hcl.Values{Vars: strings.Fields(vars)}, id)
	if found.HasErrors() {
		t.Fatal(found)
	}
	return program
}

func listExpressions(p *engine.Program) map[string]engine.Expr {
	all := map[string]engine.Expr{"headline": p.Headline.Text, "way_back": p.Headline.WayBack}
	for _, o := range p.Outputs {
		all["output "+o.Name] = o.Value
	}
	for _, phase := range p.Phases {
		for _, task := range slices.Concat(phase.Tasks, phase.Rescue) {
			all[task.Name+" when"] = task.When
			all[task.Name+" on"] = task.On
			all[task.Name+" on_each"] = task.OnEach
			for _, a := range task.Type.Args {
				all[task.Name+" "+a.Name] = task.Args.Expr(a.Name)
			}
		}
	}
	maps.DeleteFunc(all, func(_ string, e engine.Expr) bool { return e == nil })
	return all
}

func compareValues(t *testing.T, now, then map[string]engine.Expr, s *engine.Scope) {
	for name, e := range then {
		if now[name] == nil {
			t.Fatalf("%s is gone", name)
		}
		want, foundThen := e.Eval(s) // an argument of a skipped task may have no value
		got, found := now[name].Eval(s)
		if name == "join with" && !found.HasErrors() { // join-member did not prepare hosts then
			values := got.AsValueMap()
			delete(values, "prepare_hosts")
			got = cty.ObjectVal(values)
		}
		if name == "way_back" && got.IsKnown() {
			got = cty.StringVal(strings.NewReplacer(". Later, undo-restore returns to it", "", ". The new snapshot stays beside it", "").Replace(got.AsString()))
		}
		if found.HasErrors() != foundThen.HasErrors() || !withoutWording(got).RawEquals(withoutWording(want)) {
			t.Errorf("%s: got %#v, %v; want %#v", name, got, found, want)
		}
	}
}

// withoutWording makes all sentences equal, and all unknown values.
func withoutWording(v cty.Value) cty.Value {
	switch {
	case !v.IsKnown():
		return cty.DynamicVal
	case v.IsNull():
		return cty.NullVal(cty.DynamicPseudoType)
	case v.Type() == cty.String && strings.HasSuffix(v.AsString(), "."):
		return cty.StringVal("A sentence.")
	case !v.CanIterateElements():
		return v
	}
	var parts []cty.Value
	for key, element := range v.Elements() {
		parts = append(parts, key, withoutWording(element))
	}
	return cty.TupleVal(parts)
}

// resultDrawer draws results of tasks from few values, so that they are often equal.
type resultDrawer struct{ *rand.Rand }

// scope has results for all tasks that are not skipped. In a plan, those from the first change on are unknown.
func (d resultDrawer) scope(book *hcl.Playbook, p *engine.Program, isPlan bool) *engine.Scope {
	s := &engine.Scope{Tasks: map[string]cty.Value{}, Target: eval.HostValue(p.Hosts[d.IntN(len(p.Hosts))])}
	for _, phase := range p.Phases {
		for _, task := range phase.Tasks {
			checked := book.Task(task.Name)
			ty := book.UnknownResult(checked).Type()
			isSkipped := false
			if task.When != nil && !checked.Looping() {
				runs, _ := task.When.Eval(s) // compareValues reports the findings
				isSkipped = runs.RawEquals(cty.False)
			}
			switch {
			case isSkipped:
			case isPlan && phase.Name != "evidence":
				s.Tasks[task.Name] = book.UnknownResults(checked)
			case checked.Looping():
				s.Tasks[task.Name] = d.value("", cty.Map(ty))
			default:
				s.Tasks[task.Name] = d.value("", ty)
			}
		}
	}
	s.Kept = &sync.Map{}
	return s
}

func (d resultDrawer) value(name string, ty cty.Type) cty.Value {
	switch {
	case ty == cty.Bool:
		return cty.BoolVal(d.IntN(2) == 0)
	case name == "highest_revision": // revisions begin at 1
		return cty.NumberIntVal(1 + d.Int64N(9))
	case ty == cty.Number:
		return cty.NumberIntVal(d.Int64N(4) * d.Int64N(4))
	case ty == cty.String && name == "versions":
		return cty.StringVal("3.6.1")
	case ty == cty.String && name == "other": // the data of a salvaged host must be of this cluster
		return cty.StringVal("c")
	case ty == cty.String:
		return cty.StringVal([]string{"a", "b", "c"}[d.IntN(3)])
	case ty.IsListType() && d.IntN(2) == 0:
		return cty.ListValEmpty(ty.ElementType())
	case ty.IsListType():
		return cty.ListVal([]cty.Value{d.value(name, ty.ElementType()), d.value(name, ty.ElementType())})
	case ty.IsMapType():
		element := ty.ElementType()
		return cty.MapVal(map[string]cty.Value{"a": d.value(name, element), "b": d.value(name, element), "c": d.value(name, element)})
	case ty.IsObjectType():
		attributes := map[string]cty.Value{}
		for _, attribute := range slices.Sorted(maps.Keys(ty.AttributeTypes())) {
			attributes[attribute] = d.value(attribute, ty.AttributeType(attribute))
		}
		if attributes["of_package"] == cty.True { // a package's account, as the old playbook recognized it
			attributes["owner"] = cty.StringVal("etcd")
		}
		if _, isDataDir := attributes["usable"]; isDataDir { // as the old playbook decided it
			attributes["usable"] = attributes["whole"].And(attributes["lacks_revisions"].Not())
		}
		return cty.ObjectVal(attributes)
	}
	return cty.NullVal(ty)
}
