package main

import (
	"fmt"
	"maps"
	"math"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/approval"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// readSigners reads who may approve plans, if the inventory demands that for this playbook. What
// is wrong with the file is reported before any host is contacted.
func (a *app) readSigners(op *operation) error {
	if op.program.Approval.Required == 0 || !runs.ChangesCluster(op.program) {
		return nil
	}
	var err error
	op.signers, err = a.openSigners(op.program.Approval, op.sources)
	return err
}

// openSigners reads the file of allowed signers that an approval block names. sources has the text
// of the inventory.
func (a *app) openSigners(rule engine.ApprovalRule, sources map[string][]byte) (*approval.Signers, error) {
	wrongBlock := func(format string, args ...any) error {
		return checkFindings(engine.Diagnostics{{
			Severity: engine.Error, Summary: "Plans cannot be approved", Detail: fmt.Sprintf(format, args...), Subject: &rule.Range, In: "approval",
		}}, sources)
	}
	text, err := readInput(rule.Signers)
	if err != nil {
		return nil, wrongBlock("%s It has to say who may approve plans. Write a line for each person, with a name and the content of the person's file .pub: `ops@example.com ssh-ed25519 AAAA…`", sentence(err))
	}
	signers, found := approval.ReadSigners(rule.Signers, text)
	sources = maps.Clone(sources)
	sources[rule.Signers] = text
	a.printFindings(found, sources)
	if n := signers.People(a.now()); n < rule.Required {
		return nil, wrongBlock("required = %d, but according to %s only %s can approve plans now. Add the others there, or lower the number.", rule.Required, rule.Signers, peopleCount(n))
	}
	return signers, nil
}

// commandLine returns a command as it can be typed.
func commandLine(words ...string) string { return check.Naming{}.Command(words...) }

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

// needsApproval reports whether people have to approve the plan.
func (op *operation) needsApproval(plan *runs.Plan) bool {
	c := plan.Counts
	return op.signers != nil && c.Changes+c.Destructive+c.Open > 0
}

// tellApprovals says who has approved a plan that is or will be in a file, and how many still have to.
func (a *app) tellApprovals(op *operation, plan *runs.Plan, saved *planfile.File, file string) {
	if !op.needsApproval(plan) {
		return
	}
	var valid []runs.Approval
	var problems []string
	if saved != nil {
		valid, problems = a.validApprovals(op.signers, saved)
	}
	a.printNotice("approval", "", describeApprovals(valid, problems, op.program.Approval.Required, file))
}

// describeApprovals returns sentences about the approvals of a plan. If some are missing, they end
// with how to approve the plan in file; "" leaves that out.
func describeApprovals(valid []runs.Approval, problems []string, required int, file string) string {
	text := "Nobody has approved the plan."
	if len(valid) > 0 {
		text = "Approved by " + approverNames(valid) + "."
	}
	for _, problem := range problems {
		text += "\nAn approval does not count: " + problem + "."
	}
	if missing := required - len(valid); missing > 0 {
		text += fmt.Sprintf("\nThe inventory demands that %s approve it. Missing: %d.", peopleCount(required), missing)
		if file != "" {
			text += " To approve it: " + commandLine("approve", file)
		}
	}
	return text
}

// checkApprovals returns the valid approvals of a saved plan, nil for a plan that was made just now. The
// error refuses the run, since the inventory demands more of them; it says which commands to type.
// given is the playbook or plan that the operator has named. It is called with every plan that was
// shown and is going to be run, before the operator is asked.
func (a *app) checkApprovals(op *operation, plan *runs.Plan, saved *planfile.File, given string) ([]runs.Approval, error) {
	var valid []runs.Approval
	var problems []string
	if saved != nil {
		valid, problems = a.validApprovals(op.signers, saved)
	}
	rule := op.program.Approval
	if len(valid) >= rule.Required || !op.needsApproval(plan) {
		return valid, nil
	}
	inv := op.invocation
	inv.Dir = "" // the command is typed here
	found := missingPlan(rule, inv)
	if saved != nil {
		found[0].Detail = describeApprovals(valid, problems, rule.Required, "") + " Nothing was done. Have it approved, and then run it:"
		found[0].Notes = []string{commandLine("approve", given), commandLine("run", given)}
	}
	op.notices.noteRefusal(found)
	a.printFindings(found, op.sources)
	return nil, exitWith(runs.ExitRefused)
}

// missingPlan is the finding about a change for which there is no saved plan.
func missingPlan(rule engine.ApprovalRule, inv runs.Invocation) engine.Diagnostics {
	const file = "plan.json"
	return engine.Diagnostics{{
		Severity: engine.Error, Summary: "Approval missing", Subject: &rule.Range, In: "approval",
		Detail: fmt.Sprintf("The inventory demands that %s approve a plan before it changes the cluster. Nothing was done. Save the plan, have it approved, and then run it:", peopleCount(rule.Required)),
		Notes:  []string{planCommand(inv) + " -o " + file, commandLine("approve", file), commandLine("run", file)},
	}}
}

// validApprovals returns the approvals of a saved plan that count, and why others do not. Without
// signers, it is not known who has approved.
func (a *app) validApprovals(signers *approval.Signers, f *planfile.File) (valid []runs.Approval, problems []string) {
	if signers != nil {
		for _, c := range signers.Check(f.Hash, f.Approvals, a.now()) {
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
		valid = append(valid, runs.Approval{Key: ssh.FingerprintSHA256(key)})
	}
	return valid, problems
}

func approverNames(valid []runs.Approval) string {
	names := make([]string, len(valid))
	for i, v := range valid {
		names[i] = approverName(v)
	}
	return strings.Join(names, ", ")
}

// approverName returns the name of a person, or of the key if the person is not known.
func approverName(v runs.Approval) string {
	if v.By != "" {
		return v.By
	}
	return "the key " + v.Key
}

// approvalText describes an approval on one line.
func approvalText(v runs.Approval) string {
	if v.By == "" {
		return "with the key " + v.Key
	}
	return "by " + v.By + ", key " + v.Key
}
