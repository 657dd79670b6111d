package render

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// RepairOffer returns the last lines of a check whose faults repair has a remedy for.
func (p Paint) RepairOffer(command string) string {
	return "\nTo repair the cluster step by step, each with its plan and a question:\n  " + p.cyan(command) + "\n"
}

// RepairStep returns the heading of a step of repair.
func (p Paint) RepairStep(number int, r check.Remedy, width int) string {
	heading := "\n" + p.bold(fmt.Sprintf("Step %d: ", number)) + p.cyan(r.Command) + "\n"
	if r.Cost != "" {
		heading += wrapToScreen(r.Cost, width, 0) + "\n"
	}
	return heading + "\n"
}

// RepairStepRecord returns the record of type repair_step.
func RepairStepRecord(number int, f check.Finding, r check.Remedy) Record {
	return Record{Message: r.Command, Type: "repair_step", Data: struct {
		Number int    `json:"number"` // a step whose plan fails is not counted
		Code   string `json:"code"`
		About  string `json:"about"`
		RemedyRecord
	}{number, f.Code, f.About, remedyRecord(r)}}
}

// How a repair can end.
const (
	RepairHealthy = "healthy"
	RepairPerson  = "person"  // a person has to do something
	RepairStuck   = "stuck"   // no remedy has helped
	RepairWaiting = "waiting" // a member is making progress, and needs more time
	RepairPlanned = "planned" // of a dry run that has shown a step
)

// RepairEnd is how a repair has ended.
type RepairEnd struct {
	Result string
	Steps  int             // that were run
	Faults []check.Finding // that are left

	// Refused and Tried are the commands that Faults advise although their plan was refused, or although they have run.
	Refused, Tried []string
}

// LeavesFaults reports whether the repair has ended without a healthy cluster.
func (e RepairEnd) LeavesFaults() bool {
	return e.Result == RepairPerson || e.Result == RepairStuck || e.Result == RepairWaiting
}

// needs says what a person has to do for each need.
var needs = map[check.Need]string{
	check.NeedHost: "fix the problem on a host, or replace the host if it is lost",
	check.NeedDisk: "fix the disk problem", check.NeedCertificate: "fix the certificates",
	check.NeedNetwork: "fix the network", check.NeedProgram: "install the right etcd binary", check.NeedSettings: "correct the settings",
	check.NeedData: "decide which data the cluster continues with",
	check.NeedLock: "release the lock of the database", check.NeedCPU: "give etcd more CPU time", check.NeedMemory: "give etcd more memory",
}

func (e RepairEnd) describe() string {
	hosts := map[check.Need][]string{}
	var todo []string
	for _, f := range e.Faults {
		switch {
		case f.Code == "database-damaged": // there is nothing to decide yet
			todo = append(todo, "stop etcd on all members, so that the damaged database can be salvaged")
		case f.Code == "no-tolerance" && f.Need != "": // all hosts answer
			todo = append(todo, "add a third member")
		case f.Need != "":
			hosts[f.Need] = append(hosts[f.Need], f.Hosts...)
		}
	}
	for _, need := range slices.Sorted(maps.Keys(hosts)) {
		text := needs[need]
		if on := slices.Compact(slices.Sorted(slices.Values(hosts[need]))); len(on) > 0 {
			text += " (" + strings.Join(on, ", ") + ")"
		}
		todo = append(todo, text)
	}
	switch {
	case e.Result == RepairPlanned:
		return "That would be the first step. Further steps depend on its result."
	case e.Result == RepairPerson:
		return "Manual action needed: " + strings.Join(todo, ", and ") + ". See above for details, then run the same command again."
	case e.Result == RepairWaiting:
		return "The cluster is not healthy yet, but it is making progress, and nothing has to be changed. Run repair again later."
	case e.Result == RepairStuck:
		return "The cluster is not repaired: etcdplay has no further step that it may take automatically. " + e.describeSpentAdvice()
	case e.Steps == 0:
		return "There is nothing to repair."
	}
	return "Repaired in " + prose.Count(e.Steps, "step") + "."
}

// describeSpentAdvice keeps the operator from typing a command of the findings that cannot help.
func (e RepairEnd) describeSpentAdvice() string {
	switch {
	case len(e.Refused) > 0:
		return "The plan of `" + e.Refused[0] + "` was refused, and will be refused again if you type that command. " +
			"Fix the cause that its error above names, then run repair again."
	case len(e.Tried) > 0:
		return "`" + e.Tried[0] + "` has already run and did not help. Fix the cause that its output above names, then run repair again."
	}
	return "The findings above say what is left."
}

// RepairEnd returns the last sentence of a repair.
func (p Paint) RepairEnd(e RepairEnd, width int) string {
	var text strings.Builder
	text.WriteString("\n")
	for line := range strings.SplitSeq(wrapToScreen(e.describe(), width, 0), "\n") {
		text.WriteString(p.bold(line) + "\n")
	}
	return text.String()
}

// Record returns the record of type repair_end.
func (e RepairEnd) Record() Record {
	level, findings := "info", []FindingRecord{}
	if e.LeavesFaults() {
		level = "error"
	}
	for _, f := range e.Faults {
		findings = append(findings, findingRecord(f))
	}
	return Record{Level: level, Message: e.describe(), Type: "repair_end", Data: map[string]any{"result": e.Result, "steps": e.Steps, "findings": findings}}
}

// wrapToScreen wraps text to the width of the terminal, which is 0 if there is none.
func wrapToScreen(text string, width, margin int) string {
	if width <= 0 {
		width = 80
	}
	return wordwrap.WrapString(text, uint(max(min(width, 100)-margin-1, 20)))
}
