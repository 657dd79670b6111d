package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// countedHost notes what a host is asked: over SSH, each of these is a request.
type countedHost struct {
	conn.Host
	mu    *sync.Mutex
	asked *[]string
}

func (h countedHost) note(what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	*h.asked = append(*h.asked, what)
}

func (h countedHost) Glance(ctx context.Context, all []*conn.Glance) {
	what := "files:"
	for _, g := range all {
		what += " " + g.Path
	}
	h.note(what)
	conn.LookAt(ctx, h.Host, all...)
}

func (h countedHost) Unit(ctx context.Context, name string) (conn.Unit, error) {
	h.note("unit " + name)
	return h.Host.Unit(ctx, name)
}

func (h countedHost) FreeBytes(ctx context.Context, path string) (uint64, error) {
	h.note("free " + path)
	return h.Host.FreeBytes(ctx, path)
}

func (h countedHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	h.note("query " + c.Argv[len(c.Argv)-1])
	return h.Host.Query(ctx, c)
}

// TestPlanRequests holds how often a plan asks the host whose member it replaces. Nearly all time of a
// plan is spent waiting for these answers.
func TestPlanRequests(t *testing.T) {
	box, err := sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	const failed = "demo-etcd-2"
	if err := box.Wreck(t.Context(), failed); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(box.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	inv, ds := inventory.Load(box.Inventory(), text)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	for _, c := range []struct {
		playbook string
		most     int
	}{{"testdata/replace.hcl", 3}, {"../../playbooks/replace-member.hcl", 6}} { // one of them is for the free space
		book, ds := hcl.Load(c.playbook, hcl.Options{Types: tasks.Types(), Shipped: playbooks.FS})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		id, err := engine.NewIdentity(time.Now(), "test")
		if err != nil {
			t.Fatal(err)
		}
		program, ds := book.Bind(inv, hcl.Values{Vars: []string{"failed=" + failed}}, id)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		var mu sync.Mutex
		asked := map[string]*[]string{}
		known := map[string]conn.Host{}
		for _, spec := range program.Hosts {
			h, err := sandbox.Dial(t.Context(), spec.Connection.Dir, spec.Name)
			if err != nil {
				t.Fatal(err)
			}
			asked[spec.Name] = &[]string{}
			known[spec.Name] = conn.RememberHost(countedHost{h, &mu, asked[spec.Name]})
			if _, err := etcdunit.FindInstallation(t.Context(), known[spec.Name], ""); err != nil {
				t.Fatal(err)
			}
			files := 0
			for _, what := range *asked[spec.Name] {
				if strings.HasPrefix(what, "files") {
					files++
				}
			}
			if files > 3 { // the last time for the sandbox's etcd, which has no usual path
				t.Errorf("%s was asked for files %d times to find out how etcd is installed, want at most 3: %q", spec.Name, files, *asked[spec.Name])
			}
			*asked[spec.Name] = nil
		}
		var kept engine.Kept
		plan, err := runs.MakePlan(t.Context(), program, runs.Env{
			Identity: id, Kept: &kept, Dial: hosts.DialDirectly, Survey: tasks.Survey, Data: tasks.DataOf, Now: time.Now,
			Host: func(_ context.Context, spec engine.HostSpec) (conn.Host, error) { return known[spec.Name], nil },
		})
		kept.Close()
		if err != nil || len(plan.Failed) > 0 {
			t.Fatal(err, plan.Failed)
		}
		mu.Lock()
		if got := *asked[failed]; len(got) > c.most {
			t.Errorf("%s: %s was asked %d times, want at most %d: %q", c.playbook, failed, len(got), c.most, got)
		}
		mu.Unlock()
	}
}
