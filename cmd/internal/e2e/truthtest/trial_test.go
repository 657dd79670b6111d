package truthtest

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
)

// shipped is the folder in the paths of playbooks that come with the program.
const shipped = "playbooks/"

// playbook is a generated one.
type playbook struct {
	file  string            // its path; of a shipped one, "playbooks/NAME.hcl"
	vars  []string          // NAME=VALUE
	files map[string]string // what has to be written first, by path below the folder of playbooks
}

// trial is a playbook that was planned, and run as planned.
type trial struct {
	c        *cluster
	playbook playbook
	plan     *runs.Plan
	saved    *planfile.File // the same plan, as read from its document
	events   []runs.Event
	journal  []journalLine
	outcome  runs.Outcome
	found    []string // differences that only the moment shows
	before   map[string]string
	after    map[string]string

	isApproved bool // the run is held to the saved plan
}

// journalLine is what is read of the lines of a run's journal.
type journalLine struct {
	T         string        `json:"t"`
	Task      string        `json:"task"`
	Key       string        `json:"key"`
	Name      string        `json:"name"`
	State     any           `json:"state"`
	Status    runs.Status   `json:"status"`
	How       runs.How      `json:"how"`
	Host      string        `json:"host"`
	Changed   bool          `json:"changed"`
	Attempt   int           `json:"attempt"`
	Args      journal.Value `json:"args"`
	Results   journal.Value `json:"results"`
	Budget    *world.Budget `json:"budget"`
	Meanwhile *world.Budget `json:"meanwhile"`
}

// try generates the nth playbook, plans and runs it, and reports where the plan was wrong.
func (c *cluster) try(n int) {
	c.t.Helper()
	r := rand.New(rand.NewPCG(uint64(c.number), uint64(n)))
	now := c.heal(c.settle())
	if err := c.followMembers(&now); err != nil {
		c.t.Fatal(err)
	}
	p := c.generate(r, fmt.Sprintf("%d-%d", c.number, n), &now)
	for path, text := range p.files {
		path = filepath.Join(c.work, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			c.t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	t := &trial{c: c, playbook: p, before: c.files()}
	begun := time.Now()
	findings, err := t.run()
	if err != nil {
		c.t.Errorf("case %d.%d: %v\n%s", c.number, n, err, t.describe())
		return
	}
	c.tried[string(t.outcome.Status)]++
	if len(t.plan.Failed) > 0 {
		c.tried["refused by the plan"]++
	}
	c.t.Logf("case %d.%d (%s): %s, plan: %v", c.number, n, time.Since(begun).Round(time.Millisecond), t.outcome.Status, findings)
	if wrong := append(t.found, t.differences()...); len(wrong) > 0 {
		c.t.Errorf("case %d.%d: the plan and the run differ:\n  %s\n%s", c.number, n, strings.Join(wrong, "\n  "), t.describe())
	}
}

// run plans the playbook and carries the plan out. A plan that says why the run would stop is
// carried out too: the run has to stop there. findings are what the plan reports.
func (t *trial) run() (findings engine.Diagnostics, err error) {
	id, err := engine.NewIdentity(time.Now(), "ada")
	if err != nil {
		return nil, err
	}
	path := t.playbook.file
	if !strings.HasPrefix(path, shipped) {
		path = filepath.Join(t.c.work, path)
	}
	loaded, ds := hcl.Load(path, hcl.Options{Types: tasks.Types(), ReadFile: readFile, Shipped: playbooks.FS})
	if ds.HasErrors() {
		return nil, fmt.Errorf("the playbook is wrong: %w", ds)
	}
	text, err := os.ReadFile(t.c.box.Inventory())
	if err != nil {
		return nil, err
	}
	inv, ds := inventory.Load(t.c.box.Inventory(), text)
	if ds.HasErrors() {
		return nil, ds
	}
	program, ds := loaded.Bind(inv, hcl.Values{Vars: t.playbook.vars}, id)
	if ds.HasErrors() {
		return nil, fmt.Errorf("the playbook cannot be bound: %w", ds)
	}
	pool := hosts.New(program.Hosts, func(engine.HostSpec) ssh.Config { return ssh.Config{} })
	defer pool.Close()
	env := runs.Env{
		Identity: id, StateDir: t.c.state, Version: "0.1.0", Lease: pool.Lease, Host: onlyInSandbox(pool.Host), Prepare: pool.Prepare, Dial: pool.Dial,
		Survey: tasks.Survey, Data: tasks.DataOf, Contacts: pool.Contacts, Kept: &pool.Kept, Emit: t.event, Now: time.Now,
		Ask: func(_ context.Context, q runs.Question) (string, bool, error) { return q.Typed, true, nil },
	}
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(90*time.Second))
	defer cancel()
	// On a busy machine, a member may answer one plan late and the next one in time.
	for steady := false; !steady; {
		planned := env
		planned.Host = remembering(env.Host) // as the program does; save plans without
		if t.plan, err = runs.MakePlan(ctx, program, planned); err != nil {
			return nil, fmt.Errorf("no plan: %w", err)
		}
		if steady, err = t.save(ctx, program, env); err != nil {
			return nil, err
		}
	}
	pool.AllowChanges()
	held := t.plan
	if len(t.plan.Failed) > 0 {
		held = nil
	}
	if t.isApproved {
		if env.Approved, err = t.saved.Plan.Restore(); err != nil {
			return nil, err
		}
	}
	t.outcome = runs.Run(ctx, program, env, held, runs.RunOptions{StateDir: t.c.state})
	t.after = t.c.files()
	if err := t.readJournal(); err != nil {
		return nil, err
	}
	return slices.Concat(t.plan.Failed, t.plan.Notes), nil
}

// remembering returns the function that gives each host a memory, for one plan.
func remembering(connect func(context.Context, engine.HostSpec) (conn.Host, error)) func(context.Context, engine.HostSpec) (conn.Host, error) {
	var mu sync.Mutex
	known := map[string]conn.Host{}
	return func(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
		h, err := connect(ctx, spec)
		if err != nil {
			return nil, err
		}
		mu.Lock()
		defer mu.Unlock()
		if known[spec.Name] == nil {
			known[spec.Name] = conn.RememberHost(h)
		}
		return known[spec.Name], nil
	}
}

// save saves the plan and reads it again, and compares it with a plan that is made once more. If the
// cluster has not changed, neither has the plan; steady is false if it has.
func (t *trial) save(ctx context.Context, program *engine.Program, env runs.Env) (steady bool, err error) {
	origin := planfile.Origin{StateDir: t.c.state, Version: env.Version, Made: env.Identity.StartedAt}
	first, err := planfile.New(t.plan, origin)
	if err != nil {
		return false, fmt.Errorf("the plan cannot be saved: %w", err)
	}
	text, err := first.Write()
	if err != nil {
		return false, fmt.Errorf("the plan cannot be written: %w", err)
	}
	if t.saved, err = planfile.Read(text); err != nil {
		return false, fmt.Errorf("the saved plan cannot be read: %w", err)
	}
	again, err := runs.MakePlan(ctx, program, env)
	if err != nil {
		return false, fmt.Errorf("no second plan: %w", err)
	}
	second, err := planfile.New(again, origin)
	if err != nil {
		return false, fmt.Errorf("the second plan cannot be saved: %w", err)
	}
	if len(planfile.CompareWorlds(&t.saved.Plan, &second.Plan)) > 0 || t.plan.Cluster.Leader != again.Cluster.Leader {
		return false, nil
	}
	for _, d := range planfile.Compare(&t.saved.Plan, &second.Plan) {
		t.found = append(t.found, fmt.Sprintf("the plan made twice: %s: first %s, then %s", d.What, d.Then, d.Now))
	}
	return true, nil
}

// onlyInSandbox refuses every host that is not a folder, above all this machine: a generated
// playbook may do anything to its hosts.
func onlyInSandbox(connect func(context.Context, engine.HostSpec) (conn.Host, error)) func(context.Context, engine.HostSpec) (conn.Host, error) {
	return func(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
		if spec.Connection.Kind != "sandbox" {
			return nil, fmt.Errorf("%w: host %s is not in the sandbox", conn.ErrRefused, spec.Name)
		}
		return connect(ctx, spec)
	}
}

// readFile reads a playbook, which may be one that comes with the program.
func readFile(path string) ([]byte, error) {
	if name, ok := strings.CutPrefix(path, shipped); ok {
		return fs.ReadFile(playbooks.FS, name)
	}
	return os.ReadFile(path)
}

func (t *trial) readJournal() error {
	lines, err := journal.Read(filepath.Join(t.c.state, "runs", t.outcome.RunID))
	if err != nil {
		return err
	}
	for _, text := range lines {
		var l journalLine
		if err := json.Unmarshal(text, &l); err != nil {
			return fmt.Errorf("%w: %s", err, text)
		}
		t.journal = append(t.journal, l)
	}
	return nil
}

// survey reads the cluster as a playbook's run would.
func (c *cluster) survey(ctx context.Context) world.Cluster {
	c.t.Helper()
	text, err := os.ReadFile(c.box.Inventory())
	if err != nil {
		c.t.Fatal(err)
	}
	inv, ds := inventory.Load(c.box.Inventory(), text)
	if ds.HasErrors() {
		c.t.Fatal(ds)
	}
	cl, err := inv.Choose("")
	if err != nil {
		c.t.Fatal(err)
	}
	p := &engine.Program{Cluster: cl, Hosts: inv.Hosts(cl)}
	pool := hosts.New(p.Hosts, func(engine.HostSpec) ssh.Config { return ssh.Config{} })
	defer pool.Close()
	var endpoints []string
	for _, h := range c.box.Hosts() {
		endpoints = append(endpoints, h.ClientURL())
	}
	return tasks.Survey(ctx, runs.ReadOnlyLook(p, runs.Env{Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept}), endpoints)
}

// ignored are folders of a host whose files change without a task: data of members, journals, and
// what belongs to a running process.
var ignored = []string{"/var/lib/etcd", "/var/log", "/run", "/proc"}

// files returns what is on the hosts, by host and path: the mode and the content.
func (c *cluster) files() map[string]string {
	found := map[string]string{}
	for _, host := range c.hostNames() {
		root := c.onHost(host, "/")
		err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			rel := "/" + strings.TrimPrefix(strings.TrimPrefix(path, root), "/")
			if slices.ContainsFunc(ignored, func(dir string) bool {
				return rel == dir || strings.HasPrefix(rel, dir+"/") || strings.HasPrefix(rel, dir+".")
			}) {
				if e.IsDir() {
					return fs.SkipDir
				}
				return nil
			}
			info, err := e.Info()
			if err != nil {
				return err
			}
			text := info.Mode().String()
			switch {
			case e.Type().IsRegular() && info.Size() < 1<<20:
				data, err := os.ReadFile(path)
				if err != nil {
					return err
				}
				text += " " + string(data)
			case e.Type()&fs.ModeSymlink != 0:
				to, err := os.Readlink(path)
				if err != nil {
					return err
				}
				text += " " + to
			}
			found[host+":"+rel] = text
			return nil
		})
		if err != nil {
			c.t.Fatal(err)
		}
	}
	return found
}

// describe returns everything that a person needs to run the playbook.
func (t *trial) describe() string {
	var b strings.Builder
	fmt.Fprintf(&b, "on a cluster such as: %s\n", t.c.command())
	fmt.Fprintf(&b, "etcdplay run %s", strings.TrimSuffix(strings.TrimPrefix(t.playbook.file, shipped), ".hcl"))
	if !strings.HasPrefix(t.playbook.file, shipped) {
		b.WriteString(".hcl")
	}
	for _, v := range t.playbook.vars {
		fmt.Fprintf(&b, " --var '%s'", v)
	}
	b.WriteByte('\n')
	for _, path := range slices.Sorted(maps.Keys(t.playbook.files)) {
		fmt.Fprintf(&b, "---- %s\n%s", path, t.playbook.files[path])
	}
	if t.plan != nil && len(t.plan.Failed) > 0 {
		fmt.Fprintf(&b, "---- the plan stops: %v\n", t.plan.Failed)
	}
	if f := t.outcome.Failure; f != nil {
		fmt.Fprintf(&b, "---- the run stopped at %s: %s\n", f.Address, f.Cause)
	}
	return b.String()
}
