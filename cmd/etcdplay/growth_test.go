package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// TestGrowth: ten times as many clusters, rounds, hosts or runs take at most twelve times as much
// memory, which stands for time: what is built anew for each item shows in both.
func TestGrowth(t *testing.T) {
	for name, setUp := range map[string]func(t *testing.T, n int) func(){
		"clusters": func(t *testing.T, n int) func() { return planOneOfClusters(t, 2*n) },
		"loops":    planLoops,
		"resume":   planAndResume,
		"runs": func(t *testing.T, n int) func() {
			state := t.TempDir()
			manyRuns(t, state, n)
			return func() {
				if all, err := runs.Runs(state); err != nil || len(all) != n {
					t.Fatalf("got %d runs, %v", len(all), err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			few, many := allocated(setUp(t, 10)), allocated(setUp(t, 100))
			if t.Logf("%d and %d bytes", few, many); many > 12*few {
				t.Errorf("ten times as many take %.1f times as much", float64(many)/float64(few))
			}
		})
	}
}

// allocated returns how many bytes f allocates when it is called a second time, when what is made
// once is there.
func allocated(f func()) uint64 {
	f()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// planLoops plans the playbook of runLoops.
func planLoops(t *testing.T, n int) func() {
	env, inv := benchEnv(t), benchInventoryOf(t, []byte(benchInventory))
	return func() { planBench(t, benchProgram(t, loopsPlaybook(n), inv, "", env.Identity), env) }
}

// planAndResume resumes a run on n hosts that was killed when half of the last task was done.
func planAndResume(t *testing.T, n int) func() {
	const src = `playbook "hosts" {
  language = 1
}

phase "only" {
  task "stat" "seen" {
    on_each = group.all
    path    = "/proc"
  }

  task "directory" "made" {
    on_each = [for h in group.all : h if task.seen[h.name].exists]
    path    = "/proc"
  }
}
`
	var hosts, names strings.Builder
	for i := range n {
		fmt.Fprintf(&hosts, "host \"h%d\" {\n  address = \"10.9.0.%d\"\n}\n", i, i+1)
		fmt.Fprintf(&names, "\"h%d\", ", i)
	}
	inv := benchInventoryOf(t, fmt.Appendf(nil, "inventory {\n  language = 1\n}\ncluster \"demo\" {\n  members = [\"h0\"]\n}\n%sgroup \"all\" {\n  hosts = [%s]\n}\n", &hosts, &names))
	env, state := benchEnv(t), t.TempDir()
	program := benchProgram(t, []byte(src), inv, "", env.Identity)
	if o := runs.Run(t.Context(), program, env, nil, runs.RunOptions{StateDir: state}); o.Err != nil {
		t.Fatal(o.Err)
	}
	path := filepath.Join(state, "runs", env.Identity.ID, "journal")
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.SplitAfter(string(whole), "\n")
	killed := strings.Join(lines[:len(lines)-n/2], "")
	return func() {
		if err := os.WriteFile(path, []byte(killed), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(filepath.Dir(path), "count")); err != nil { // else the run journal counts as damaged
			t.Fatal(err)
		}
		r, err := runs.OpenRun(state, "")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := runs.PlanResume(t.Context(), program, env, r, false); err != nil {
			t.Fatal(err)
		}
		if o := runs.Resume(t.Context(), program, env, r, runs.ResumeOptions{StateDir: state}); o.Err != nil {
			t.Fatal(o.Err)
		}
	}
}

func benchInventoryOf(tb testing.TB, text []byte) *inventory.Inventory {
	tb.Helper()
	inv, ds := inventory.Load("inventory.hcl", text)
	if ds.HasErrors() {
		tb.Fatal(ds)
	}
	return inv
}
