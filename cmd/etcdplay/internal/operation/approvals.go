package operation

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/approval"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// ReadSigners reads the file of allowed signers that an approval block names. sources has the text
// of the inventory.
func ReadSigners(view site.View, rule engine.ApprovalRule, sources map[string][]byte) (*approval.Signers, error) {
	wrongBlock := func(format string, args ...any) error {
		return exit.CheckFindings(engine.Diagnostics{{
			Severity: engine.Error, Summary: "Plans cannot be approved", Detail: fmt.Sprintf(format, args...), Subject: &rule.Range, In: "approval",
		}}, sources)
	}
	text, err := site.ReadInput(input.List, rule.Signers)
	if err != nil {
		return nil, wrongBlock("%s This file must list who may approve plans. "+
			"Write a line for each person, with a name and the content of the person's .pub file: `ops@example.com ssh-ed25519 AAAA…`", exit.Sentence(err))
	}
	signers, found := approval.ReadSigners(rule.Signers, text)
	sources = maps.Clone(sources)
	sources[rule.Signers] = text
	view.Findings(found, sources)
	if n := signers.People(time.Now()); n < rule.Required {
		return nil, wrongBlock("required = %d, but according to %s only %s can approve plans now. Add the others there, or lower the number.", rule.Required, rule.Signers, peopleCount(n))
	}
	return signers, nil
}

func peopleCount(n int) string {
	switch n {
	case 0:
		return "nobody"
	case 1:
		return "1 person"
	case math.MaxInt:
		return "any number of people"
	}
	return fmt.Sprintf("%d people", n)
}

// LeavesCluster reports whether the playbook is known to leave the cluster as it is, so that it needs no
// approval. The engine cannot tell that of snapshot-v3, which creates a directory on a member's host. With
// its variable etcd, it would run any program there.
func LeavesCluster(p *engine.Program) bool {
	runsProgram := slices.ContainsFunc(p.Inputs, func(in engine.Input) bool { return in.Name == "etcd" && !in.Value.IsNull() })
	return !runs.ChangesCluster(p) || p.File == site.ShippedDir+"snapshot-v3.hcl" && !runsProgram
}

// needsApproval reports whether people have to approve the plan.
func (op *Operation) needsApproval(plan *runs.Plan) bool {
	c := plan.Counts
	return op.signers != nil && c.Changes+c.Destructive+c.Open > 0
}

// DescribeApprovals returns sentences about the approvals of a plan. If some are missing, they end
// with how to approve the plan in file; "" leaves that out.
func DescribeApprovals(valid []runs.Approval, problems []string, required int, file string) string {
	text := "Nobody has approved the plan."
	if len(valid) > 0 {
		text = "Approved by " + approverNames(valid) + "."
	}
	for _, problem := range problems {
		text += "\nAn approval does not count: " + problem + "."
	}
	if missing := required - len(valid); missing > 0 {
		text += fmt.Sprintf("\nThe inventory requires that %s approve it. Missing: %d.", peopleCount(required), missing)
		if file != "" {
			text += " To approve it: " + advice.Command("approve", file)
		}
	}
	return text
}

// DescribeApprovals says who has approved a plan that is or will be in a file, and how many still have
// to. It returns "" if nobody has to.
func (op *Operation) DescribeApprovals(plan *runs.Plan, file string) string {
	if !op.needsApproval(plan) {
		return ""
	}
	valid, problems := ValidApprovals(op.signers, op.signed)
	return DescribeApprovals(valid, problems, op.Program.Approval.Required, file)
}

// checkApprovals returns an error if the inventory demands more approvals than the plan has; it says which
// commands to type. Otherwise it notes the approvals, and holds the run to the plan if they matter.
func (op *Operation) checkApprovals(plan *runs.Plan) error {
	if op.Past != nil {
		return nil // see holdToPlan
	}
	valid, problems := ValidApprovals(op.signers, op.signed)
	rule := op.Program.Approval
	if len(valid) >= rule.Required || !op.needsApproval(plan) {
		op.approvals = valid
		if op.signers != nil || len(valid) > 0 && runs.ChangesCluster(op.Program) {
			op.approved = plan
		}
		return nil
	}
	inv := op.Invocation
	inv.Dir = "" // the command is typed here
	refusal := op.RefuseWithoutPlan(inv)
	if op.PlanCommand != "" {
		refusal.Findings[0].Notes[0] = op.PlanCommand + " -o " + advisedPlanFile
	}
	if d := &refusal.Findings[0]; op.Saved != nil && op.Job != nil {
		d.Detail, d.Notes = DescribeApprovals(valid, problems, rule.Required, "")+" Nothing was done on this cluster. Make a new plan for the remaining clusters, and have it approved.", nil
	} else if op.Saved != nil {
		d.Detail = DescribeApprovals(valid, problems, rule.Required, "") + " Nothing was done. Have it approved, and then run it:"
		d.Notes = []string{advice.Command("approve", op.Playbook), advice.Command("run", op.Playbook)}
	}
	return refusal
}

const advisedPlanFile = "plan.json"

// RefuseWithoutPlan returns the error about a change for which there is no saved plan. inv would make one.
func (b *Binding) RefuseWithoutPlan(inv runs.Invocation) *exit.FindingsError {
	rule := b.Program.Approval
	return &exit.FindingsError{Code: runs.ExitRefused, Sources: b.Sources, Findings: engine.Diagnostics{{
		Severity: engine.Error, Summary: "Approval missing", Subject: &rule.Range, In: "approval",
		Detail: fmt.Sprintf("The inventory requires that %s approve a plan before it changes the cluster. Nothing was done. Save the plan, have it approved, and then run it:", peopleCount(rule.Required)),
		Notes:  []string{planCommand(inv) + " -o " + advisedPlanFile, advice.Command("approve", advisedPlanFile), advice.Command("run", advisedPlanFile)},
	}}}
}

// ValidApprovals returns the approvals of a saved plan, which may be nil, that count, and why others do not. Without
// signers, it is not known who has approved.
func ValidApprovals(signers *approval.Signers, f *planfile.File) (valid []runs.Approval, problems []string) {
	if f == nil {
		return nil, nil
	}
	if signers != nil {
		for _, c := range signers.Check(f.Hash, f.Approvals, time.Now()) {
			if c.Problem == "" {
				valid = append(valid, runs.Approval{By: c.By, Key: c.Key})
			} else {
				problems = append(problems, strings.TrimSpace(c.By+" "+c.Key)+": "+c.Problem)
			}
		}
		return valid, problems
	}
	for _, s := range f.Approvals {
		key, err := approval.Verify(f.Hash, s)
		if err != nil {
			problems = append(problems, err.Error())
			continue
		}
		valid = append(valid, runs.Approval{Key: gossh.FingerprintSHA256(key)})
	}
	return valid, problems
}

func approverNames(valid []runs.Approval) string {
	names := lists.Map(valid, func(v runs.Approval) string { return cmp.Or(v.By, "the key "+v.Key) })
	return strings.Join(names, ", ")
}
