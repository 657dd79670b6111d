package hcl_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// longPlaybook returns a playbook of n tasks in phases of a hundred. Each task uses the one
// before it, a variable and a local. The text is short, so that 10,000 tasks fit into the
// size limit of a file.
func longPlaybook(n int) string {
	var b strings.Builder
	b.WriteString("playbook \"long\" {\n  language = 1\n}\n\nvariable \"n\" {\n  type = host\n}\n\nlocals {\n  d = \"${cluster.data_dir}/x\"\n}\n")
	for i := range n {
		if i%100 == 0 {
			if i > 0 {
				b.WriteString("}\n")
			}
			fmt.Fprintf(&b, "phase \"p%d\" {\n", i/100)
		}
		before := "local.d"
		if i > 0 {
			before = fmt.Sprintf("\"${task.t%d.path}x\"", i-1)
		}
		fmt.Fprintf(&b, "task \"directory\" \"t%d\" {\non = var.n\npath = %s\n}\n", i, before)
	}
	b.WriteString("}\n")
	return b.String()
}

func benchmarkLoad(b *testing.B, n int) {
	text := longPlaybook(n)
	if _, found := loadText(text); len(found) > 0 {
		b.Fatal(found)
	}
	b.ResetTimer()
	for b.Loop() {
		if _, found := loadText(text); len(found) > 0 {
			b.Fatal(found)
		}
	}
}

func BenchmarkLoad1k(b *testing.B) { benchmarkLoad(b, 1_000) }

func BenchmarkLoad10k(b *testing.B) { benchmarkLoad(b, 10_000) }

func BenchmarkBind10k(b *testing.B) {
	p, found := loadText(longPlaybook(10_000))
	if len(found) > 0 {
		b.Fatal(found)
	}
	for b.Loop() {
		if _, found := p.Bind(demoInventory(b), hcl.Values{Vars: []string{"n=node4"}}, testRun()); len(found) > 0 {
			b.Fatal(found)
		}
	}
}

// BenchmarkClusters loads inventories of many clusters and binds a playbook to one of them.
// The time for each cluster must not grow with their number.
func BenchmarkClusters(b *testing.B) {
	p, found := loadText(longPlaybook(10))
	if len(found) > 0 {
		b.Fatal(found)
	}
	for _, n := range []int{300, 1_200, 3_600} {
		var text strings.Builder
		text.WriteString("inventory {\n  language = 1\n}\n")
		for i := range n {
			var names []string
			for m := range 3 {
				name := fmt.Sprintf("c%d-%d", i, m)
				names = append(names, fmt.Sprintf("%q", name))
				fmt.Fprintf(&text, "host %q {\n  address = \"10.%d.%d.%d\"\n}\n", name, i/250, i%250, m+1)
			}
			list := strings.Join(names, ", ")
			fmt.Fprintf(&text, "cluster \"c%d\" {\n  members = [%s]\n}\ngroup \"g%d\" {\n  hosts = [%s]\n}\n", i, list, i, list)
		}
		b.Run(fmt.Sprintf("clusters=%d", n), func(b *testing.B) {
			for b.Loop() {
				inv, found := inventory.Load("inventory.hcl", []byte(text.String()))
				if found.HasErrors() {
					b.Fatal(found)
				}
				if _, found := p.Bind(inv, hcl.Values{Vars: []string{"n=c7-0"}, Cluster: "c7"}, testRun()); found.HasErrors() {
					b.Fatal(found)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/float64(n), "µs/cluster")
		})
	}
}

// BenchmarkGrowth plans chains of locals, and a loop that selects from the results of another. The time for each local
// or item must not grow with their number.
func BenchmarkGrowth(b *testing.B) {
	const head = "playbook \"grow\" {\n  language = 1\n}\n"
	shapes := map[string]func(n int) string{
		"locals": func(n int) string {
			var text strings.Builder
			text.WriteString("task \"clock\" \"now\" {}\nlocals {\n  l0 = task.now.status\n")
			for i := range n {
				fmt.Fprintf(&text, "  l%d = lower(local.l%d)\n", i+1, i)
			}
			return fmt.Sprintf("%s}\ntask \"debug\" \"last\" { msg = local.l%d }\n", &text, n)
		},
		"items": func(n int) string {
			var items strings.Builder
			for i := range n {
				fmt.Fprintf(&items, "\"k%d\", ", i)
			}
			return fmt.Sprintf(`locals { items = { for k in [%s] : k => k } }
task "debug" "first" {
  for_each = local.items
  msg      = each.key
}
task "debug" "second" {
  for_each = local.items
  when     = task.first[each.key].status == "ok"
  msg      = "${task.first[each.key].status} ${local.items[each.key]} ${task.first["${each.value}"].status} ${task.first[lower(each.key)].status}"
}
`, &items)
		},
	}
	for shape, write := range shapes {
		for _, n := range []int{300, 3_000} {
			b.Run(fmt.Sprintf("%s=%d", shape, n), func(b *testing.B) {
				for b.Loop() {
					p, found := loadText(head + write(n))
					if found.HasErrors() {
						b.Fatal(found)
					}
					program, found := p.Bind(demoInventory(b), hcl.Values{}, testRun())
					if found.HasErrors() {
						b.Fatal(found)
					}
					if plan, err := runs.MakePlan(b.Context(), program, runs.Env{Identity: testRun()}); err != nil || plan.Failed.HasErrors() {
						b.Fatal(err, plan)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/float64(n), "µs/each")
			})
		}
	}
}
