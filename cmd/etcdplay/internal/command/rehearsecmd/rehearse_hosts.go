package rehearsecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/twin"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
)

// realHosts is what was read of the real hosts.
type realHosts struct {
	cluster *twin.Cluster
	members world.Cluster // the running cluster
	unfit   []string      // hosts of which a task has found that they cannot run a member
	changed []string      // hosts on which the run changes something

	mu      sync.Mutex // of what the first sandbox has shown
	started bool
	starts  []rehearsal.Finding
}

// readRealHosts reads the real hosts of the inventory, without changing anything there. It
// plans the playbook against them, and has the sandbox get hosts that are like them. The
// findings are what is wrong with the real hosts. The error is for input that cannot be used,
// and for an interruption; a host that does not answer is a finding.
//
// o has the names of the hosts, and the etcds that the operator has named.
func readRealHosts(ctx context.Context, ui *console.Console, ref string, r *rehearsing, o *sandbox.Options) ([]rehearsal.Finding, error) {
	op, err := operation.Bind(ui.Site, operation.Source{Playbook: ref, Target: r.Target, Rehearsed: true})
	if err != nil {
		return nil, err
	}
	defer op.Close()
	r.scrub = op.Scrub
	env := op.Env()
	ui.ShowWork("reading the real hosts")
	defer ui.EndWork()
	if err := op.ReadHosts(ctx); err != nil {
		return nil, err
	}
	obstacles, changed, err := findObstacles(ctx, op.Program, env)
	if refused := op.Hosts.KeyRefused(); refused != nil {
		return nil, refused
	}
	if err != nil {
		return nil, err
	}
	problems, err := checkHosts(ctx, ui, op, env)
	if err != nil {
		return nil, err
	}
	findings := mergeFindings(obstacles, withoutRepeats(slices.Clone(problems), obstacles))
	if c := op.Program.Cluster; c.Setups != nil { // a sandbox has one unit and one data directory for all hosts
		return append(joinHosts(findings), rehearsal.Finding{
			Host: c.Members[0], Note: true, Text: "The hosts differ in unit, user or directories, so the sandbox does not get copies of their files.",
			Help: "The real hosts were checked and planned for, but the rehearsal runs with the sandbox's own settings.",
		}), nil
	}
	look := ui.WithProgress(runs.ReadOnlyLook(op.Program, env))
	r.real = &realHosts{
		cluster: readTwins(ctx, op.Program, look),
		members: tasks.Survey(ctx, look, op.Program.Cluster.Endpoints),
		changed: changed,
	}
	if ctx.Err() != nil {
		return nil, runs.ErrInterrupted
	}
	findings = append(findings, r.real.unread()...)
	for _, f := range problems {
		r.real.unfit = append(r.real.unfit, f.Host)
	}
	if r.real.cluster.FirstWithEtcd() == nil { // nothing to copy: no member yet, or a tool runs etcd
		r.real = nil
		return joinHosts(findings), nil
	}
	if err := r.real.chooseTwinEtcds(ctx, env.StateDir, look, o); err != nil {
		return nil, err
	}
	r.real.cluster.Apply(o)
	o.Twin.Started = r.real.repairMembers
	return joinHosts(findings), nil
}

// withoutRepeats returns the findings that are not among others.
func withoutRepeats(all, others []rehearsal.Finding) []rehearsal.Finding {
	return slices.DeleteFunc(all, func(f rehearsal.Finding) bool {
		return slices.ContainsFunc(others, func(o rehearsal.Finding) bool { return o.Host == f.Host && o.Text == f.Text })
	})
}

// hostReadTimeout limits how long one host is read. One that does not answer must not delay the
// rehearsal for long.
const hostReadTimeout = 30 * time.Second

// readTwins reads all hosts of the inventory at once.
func readTwins(ctx context.Context, p *engine.Program, look engine.Look) *twin.Cluster {
	hosts := lists.MapParallel(p.Hosts, func(spec engine.HostSpec) *twin.Host {
		ctx, cancel := context.WithTimeout(ctx, hostReadTimeout)
		defer cancel()
		host, err := look.At(ctx, spec.Name)
		if err != nil {
			return &twin.Host{Spec: spec, Unread: err}
		}
		return twin.Read(ctx, host, spec, p.Cluster)
	})
	return &twin.Cluster{Spec: p.Cluster, Hosts: hosts}
}

// unread returns a finding for each host that could not be read. It is a note if the run leaves that
// host alone.
func (r *realHosts) unread() (all []rehearsal.Finding) {
	for _, host := range r.cluster.Hosts {
		if host.Unread == nil {
			continue
		}
		name := host.Spec.Name
		why := strings.TrimPrefix(prose.OneLine(host.Unread.Error()), "host "+name+": ")
		f := rehearsal.Finding{
			Host: name, Text: fmt.Sprintf("The host could not be read: %s.", strings.TrimRight(why, ".")),
			Help: "In the rehearsal this host gets the settings of another member, so problems in its own settings are not detected.", Note: !slices.Contains(r.changed, name),
		}
		if !r.isDown(name) {
			f.Help += " Check that sshd runs there, and check the SSH login in the inventory."
		}
		all = append(all, f)
	}
	return all
}

// isDown reports whether the real host has a member that does not serve.
func (r *realHosts) isDown(name string) bool {
	m := r.members.OnHost(name)
	return r.members.Known && m != nil && m.Health != world.Healthy
}
