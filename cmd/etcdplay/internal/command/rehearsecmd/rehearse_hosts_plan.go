package rehearsecmd

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// maxPlans limits how often a playbook is planned to find everything that would stop it.
const maxPlans = 10

// findObstacles plans a program against the real hosts, and returns everything that would stop the
// run there. A plan ends at the first condition that does not hold, so it is made again without
// that condition. changed are the hosts on which the run changes something, as far as that was planned.
func findObstacles(ctx context.Context, p *engine.Program, env runs.Env) (all []rehearsal.Finding, changed []string, err error) {
	var ignored []string
	for {
		plan, err := runs.MakePlan(ctx, withoutConditions(p, "", ignored), env)
		if err != nil {
			return nil, nil, err
		}
		for _, e := range plan.Entries {
			if e.Host != "" && e.Needed && !slices.Contains(changed, e.Host) {
				changed = append(changed, e.Host)
			}
		}
		if len(plan.Failed) == 0 || len(ignored) == maxPlans {
			return mergeFindings(all, problemsOf(plan)), changed, nil
		}
		d := plan.Failed[0]
		isCondition := d.Code == runs.CodeAssert || d.Code == runs.CodeCondition
		if len(ignored) == 0 || isCondition { // another failure may come from a condition that was ignored
			all = append(all, findingOf(d))
		}
		if !isCondition {
			return mergeFindings(all, problemsOf(plan)), changed, nil
		}
		ignored = append(ignored, runs.WithoutKeys(d.Task))
	}
}

// withoutConditions returns the program without the assertions and conditions of the tasks at these
// addresses. prefix is that of the program's own addresses.
func withoutConditions(p *engine.Program, prefix string, ignored []string) *engine.Program {
	if len(ignored) == 0 {
		return p
	}
	copied := *p
	copied.Phases = nil
	for _, ph := range p.Phases {
		phase := *ph
		phase.Tasks = nil
		for _, t := range ph.Tasks {
			address, task := prefix+"task."+t.Name, *t
			if slices.Contains(ignored, address) {
				if t.Type.Role == engine.Assert {
					continue
				}
				task.Pre, task.Post = nil, nil
			}
			if t.Call != nil {
				call := *t.Call
				call.Bind = func(with cty.Value, s *engine.Scope) (*engine.Program, engine.Diagnostics) {
					called, ds := t.Call.Bind(with, s)
					if called != nil {
						called = withoutConditions(called, address+"/", ignored)
					}
					return called, ds
				}
				task.Call = &call
			}
			phase.Tasks = append(phase.Tasks, &task)
		}
		copied.Phases = append(copied.Phases, &phase)
	}
	return &copied
}

// problemsOf returns the problems that tasks of the plan have found on hosts: their result of that
// name.
func problemsOf(plan *runs.Plan) (all []rehearsal.Finding) {
	for _, e := range plan.Entries {
		if e.Host == "" || e.Skipped || e.Results == cty.NilVal || !e.Results.Type().IsObjectType() || !e.Results.Type().HasAttribute("problems") {
			continue
		}
		list, _ := e.Results.GetAttr("problems").UnmarkDeep()
		if !list.IsWhollyKnown() || list.IsNull() || !list.CanIterateElements() {
			continue
		}
		for _, p := range list.AsValueSlice() {
			f := splitFinding(p.AsString())
			f.Host, f.Task, f.Help = e.Host, e.Address, strings.TrimSpace(f.Help+" "+e.Definition.Remedy)
			all = append(all, f)
		}
	}
	return all
}

// mergeFindings adds the problems of single hosts to what stops a plan, without repeating them: an
// assertion names the problems of all hosts at once.
func mergeFindings(stops, problems []rehearsal.Finding) []rehearsal.Finding {
	stops = slices.DeleteFunc(stops, func(s rehearsal.Finding) bool { return isExplained(s, problems) })
	return append(stops, problems...)
}

// isExplained reports whether a finding repeats another one, alone or among more.
func isExplained(f rehearsal.Finding, by []rehearsal.Finding) bool {
	return slices.ContainsFunc(by, func(p rehearsal.Finding) bool {
		const enough = 60 // characters after the first one, which may be a capital letter
		text := strings.TrimRight(p.Text, ".")
		return len(text) > 1 && strings.Contains(f.Text+" "+f.Help, text[1:min(len(text), enough)])
	})
}

// joinHosts makes one finding of those that say the same of several hosts.
func joinHosts(all []rehearsal.Finding) (joined []rehearsal.Finding) {
	for _, f := range all {
		i := slices.IndexFunc(joined, func(j rehearsal.Finding) bool { return j.Text == f.Text && j.Help == f.Help })
		switch {
		case i < 0:
			joined = append(joined, f)
		case !slices.Contains(strings.Split(joined[i].Host, ", "), f.Host):
			joined[i].Host += ", " + f.Host
			joined[i].Task = runs.WithoutKeys(joined[i].Task)
		}
	}
	return joined
}

// findingOf returns a finding about what would stop a plan.
func findingOf(d engine.Diagnostic) rehearsal.Finding {
	f := splitFinding(strings.TrimSpace(d.Detail))
	f.Task = d.Task
	if about := aboutHost.FindStringSubmatch(f.Text); about != nil && strings.HasSuffix(f.Task, "["+strconv.Quote(about[1])+"]") {
		f.Host, f.Text = about[1], eval.Sentence(f.Text[len(about[0]):])
	}
	return f
}

// failureOf returns the finding that a run in the sandbox has failed.
func failureOf(f *runs.RecordedFailure) rehearsal.Finding {
	said := splitFinding(f.Message)
	said.Host, said.Task = f.Host, f.Address
	return said
}

// aboutHost matches the beginning of a text about one host of a loop.
var aboutHost = lazyregexp.New(`^On ([\w.-]+): `)

// sentenceEnd matches what is between a sentence and the next one, or a semicolon.
var sentenceEnd = lazyregexp.New(`([.])\s+[A-Z]|;\s`)

// splitFinding returns a finding whose first sentence says what is wrong, and the others what to do.
func splitFinding(text string) (f rehearsal.Finding) {
	f.Text = text
	if said, help, ok := strings.Cut(text, "\n\n"); ok {
		f.Text, f.Help = said, prose.OneLine(help)
	} else if at := sentenceEnd.FindStringSubmatchIndex(text); at != nil && at[2] >= 0 {
		f.Text, f.Help = text[:at[3]], strings.TrimSpace(text[at[3]:])
	} else if at != nil {
		f.Text, f.Help = text[:at[0]], strings.TrimSpace(text[at[0]+1:])
	}
	f.Text, f.Help = eval.Sentence(f.Text), eval.Sentence(f.Help)
	return f
}

// hostsCheck observes every member's host, whatever the playbook does: a member that could not start
// again is a danger to any change.
const hostsCheck = `playbook "hosts" {
  language = 1
}

task "etcd_settings" "settings" {
  on_each    = cluster.members
  parallel   = length(cluster.members)
  moves_log  = true
  keep_going = true
}

task "etcd_certificates" "certificates" {
  on_each    = cluster.members
  parallel   = length(cluster.members)
  member     = target.member
  keep_going = true
}
`

// checkHosts returns what is wrong with the hosts of the members.
func checkHosts(ctx context.Context, ui *console.Console, op *operation.Binding, env runs.Env) ([]rehearsal.Finding, error) {
	const name = "hosts.hcl"
	pb, ds := hcl.Load(name, hcl.Options{Types: ui.Site.Types(), ToolVersion: site.Version(), ReadFile: func(string) ([]byte, error) { return []byte(hostsCheck), nil }})
	if ds.HasErrors() {
		return nil, ds
	}
	cluster := op.Program.Cluster.Name
	program, ds := pb.Bind(op.Bound.Complete(cluster, op.Invocation.Installations), hcl.Values{Cluster: cluster}, env.Identity)
	if ds.HasErrors() {
		return nil, ds
	}
	plan, err := runs.MakePlan(ctx, program, env)
	if err != nil {
		return nil, err
	}
	return problemsOf(plan), nil
}
