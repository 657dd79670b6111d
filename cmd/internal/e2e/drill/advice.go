package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/shell"
)

// maxSteps is how many runs the advice may take.
const maxSteps = 5

// followAdvice calls repair, and does what that asks of a person, until the cluster is healthy or
// the rule End is broken.
func (d *Drill) followAdvice(ctx context.Context) error {
	for !d.result.Broke(End) {
		end, err := d.runSteps(ctx, remedy{}, append([]string{"repair", "--yes", "--json"}, d.answers...)...)
		switch {
		case err != nil:
			return err
		case len(d.result.Steps) > maxSteps:
			d.breach(End, "the advice takes more than %d steps", maxSteps)
		case end.Result == "healthy", d.mayStayTwo && codes(end.Findings) == "[no-tolerance]":
			d.judgeHealth(ctx)
			return ctx.Err()
		case end.Result == "person":
			if err := d.meetNeeds(ctx, end.Findings); err != nil {
				return err
			}
		case end.Result == "":
			d.breach(End, "repair ends without a result")
		default:
			d.breach(End, "repair ends as %s, with %s", end.Result, codes(end.Findings))
		}
	}
	return nil
}

// judgeHealth holds repair to its word that the cluster is healthy.
func (d *Drill) judgeHealth(ctx context.Context) {
	want := d.members
	if left := d.members + d.spares - len(d.lostHosts()); left < want {
		want = left - 1 + left%2 // an even number tolerates no more than one member less
	}
	err := d.await(ctx, func() error {
		all, err := d.healthy(ctx)
		if err != nil {
			return err
		}
		if len(all) < want {
			return fmt.Errorf("it has %d members, not %d", len(all), want)
		}
		return d.sameData(ctx, all)
	})
	if err == nil {
		err = d.write(ctx, 1)
	}
	if err != nil {
		d.breach(End, "repair calls the cluster healthy, but %v", err)
	}
}

func (d *Drill) lostHosts() []string {
	var lost []string
	for _, f := range d.faults {
		if f.Lost {
			lost = append(lost, f.Hosts...)
		}
	}
	slices.Sort(lost)
	return slices.Compact(lost)
}

// meetNeeds does what the findings ask of a person, if all of it is true. A person mends what can be
// mended, and asks again, before giving up a machine or choosing between histories.
func (d *Drill) meetNeeds(ctx context.Context, findings []finding) error {
	var mendable, choices []finding
	for _, f := range findings {
		if f.Need == "" {
			continue
		}
		choice := slices.ContainsFunc(d.open, func(o Fault) bool { return o.Lost && len(f.meets(o)) > 0 })
		if f.Need == "data" {
			var err error
			if choice, err = d.undecidable(ctx); err != nil {
				return err
			}
			// A cluster that serves on older data may have been written to since.
			choice = choice || f.Code == "data-went-back"
			// No snapshot has v2 keys, so a person weighs them against the v3 keys, which alone undecidable counts.
			choice = choice || (d.hasV2Key && strings.Contains(f.Cure, "the cluster has v2 keys"))
			// Only a person knows whether clients use a second cluster that serves.
			choice = choice || d.isSplitOff(f) || f.Code == "stray-etcd" && slices.ContainsFunc(d.faults, func(o Fault) bool { return o.Kind == "second-cluster" })
		}
		switch {
		case slices.ContainsFunc(d.open, func(o Fault) bool { return !o.Lost && len(f.meets(o)) > 0 }):
			mendable = append(mendable, f)
		case choice:
			choices = append(choices, f)
		case f.Need == "cpu" && isOverloaded():
			d.result.Starved = true
			d.breach(End, "the machine is too busy for etcd on %v", f.Hosts)
			return nil
		default:
			d.breach(End, "%s states the need %q on %v, which is not true", f.Code, f.Need, f.Hosts)
			return nil
		}
	}
	if len(d.answers) < len(d.Authority) && slices.ContainsFunc(mendable, finding.asksForSource) {
		d.Logf("a person names the authority")
		d.answers, d.result.Needs = d.Authority, append(d.result.Needs, "authority")
		return nil
	}
	if len(mendable) > 0 {
		return d.mend(ctx, mendable)
	}
	for _, f := range choices {
		if d.isSplitOff(f) && !slices.Contains(d.commands, "stop "+f.Hosts[0]) {
			d.Logf("a person stops etcd on %s", f.Hosts[0])
			d.commands, d.result.Needs = append(d.commands, "stop "+f.Hosts[0]), append(d.result.Needs, f.Need)
			return d.site.Stop(ctx, f.Hosts[0])
		}
		if i := slices.IndexFunc(f.Remedies, func(r remedy) bool { return r.Manual }); i >= 0 {
			d.result.Needs = append(d.result.Needs, f.Need)
			return d.typeRemedy(ctx, f.Remedies[i])
		}
	}
	if slices.ContainsFunc(choices, func(f finding) bool { return len(f.Hosts) == d.members && !slices.Contains(d.result.Needs, needHosts) }) {
		return d.listSpares(ctx)
	}
	d.breach(End, "repair asks for a person, but names nothing that one can do: %s", codes(findings))
	return nil
}

// isSplitOff reports whether the finding is about one of several hosts that were each forced to be a cluster.
func (d *Drill) isSplitOff(f finding) bool {
	return f.Code == "not-a-member" && f.Need == "data" && len(f.Hosts) == 1 && slices.ContainsFunc(d.faults, func(o Fault) bool {
		return o.Kind == "force-new-cluster" && len(o.Hosts) > 1 && slices.Contains(o.Hosts, f.Hosts[0])
	})
}

func (f finding) asksForSource() bool {
	return slices.ContainsFunc(f.Remedies, func(r remedy) bool { return r.Manual && r.Playbook == "renew-certificates" })
}

// needHosts stands in Result.Needs if all machines of the members are lost.
const needHosts = "other hosts"

// listSpares writes the machines that are left into the inventory, in place of the members.
func (d *Drill) listSpares(ctx context.Context) error {
	hosts, err := d.site.Hosts(ctx)
	if err != nil {
		return err
	}
	var left []string
	for _, h := range hosts {
		if !slices.Contains(d.lostHosts(), h.Name) {
			left = append(left, h.Name)
		}
	}
	d.Logf("a person writes %v into the inventory", left)
	d.result.Needs = append(d.result.Needs, needHosts)
	return d.site.ListMembers(left)
}

// meets returns the hosts of a fault on which the finding asks for what the fault needs.
func (f finding) meets(fault Fault) []string {
	if f.Need != fault.Need {
		return nil
	}
	if fault.Cluster || len(f.Hosts) == 0 {
		return fault.Hosts
	}
	return slices.DeleteFunc(slices.Clone(fault.Hosts), func(h string) bool { return !slices.Contains(f.Hosts, h) })
}

// mend mends the faults where the findings say, the later fault first.
func (d *Drill) mend(ctx context.Context, findings []finding) error {
	for i, fault := range slices.Backward(d.open) {
		var named, rest []string
		for _, h := range fault.Hosts {
			if slices.ContainsFunc(findings, func(f finding) bool { return slices.Contains(f.meets(fault), h) }) {
				named = append(named, h)
			} else {
				rest = append(rest, h)
			}
		}
		if fault.Lost || len(named) == 0 {
			continue
		}
		fault.Hosts, d.open[i].Hosts = named, rest
		d.Logf("a person meets the need %q on %v (%s)", fault.Need, named, fault.Kind)
		d.result.Needs = append(d.result.Needs, fault.Need)
		if err := d.site.Mend(ctx, fault); err != nil {
			return err
		}
	}
	d.settle(ctx)
	return d.noteStored(ctx) // data may be back that could not be read
}

// typeRemedy runs the command of a remedy as it is advised. With --yes it would not offer to
// update the inventory.
func (d *Drill) typeRemedy(ctx context.Context, r remedy) error {
	words, err := shell.Fields(r.Command, func(string) string { return "" })
	if err != nil || len(words) < 2 || words[0] != "etcdplay" {
		d.breach(End, "the remedy %q cannot be typed", r.Command)
		return nil
	}
	if slices.Contains(d.commands, r.Command) {
		d.breach(End, "the advice goes in circles: %s", r.Command)
		return nil
	}
	d.commands = append(d.commands, r.Command)
	_, err = d.runSteps(ctx, r, append(words[1:], "--json")...)
	return err
}

// codes returns the codes of the findings that are more than a note.
func codes(findings []finding) string {
	var all []string
	for _, f := range findings {
		if f.Level != "note" && !slices.Contains(upkeep, f.Code) && !slices.Contains(all, f.Code) {
			all = append(all, f.Code)
		}
	}
	return fmt.Sprint(all)
}
