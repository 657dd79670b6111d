package drill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// step is one run of a playbook.
type step struct {
	playbook string
	before   int     // members that served the drill's keys
	planned  *budget // the last one of the plan, if it has any
	status   string  // of the run; "" if it has not ended
	foreseen foreseenLoss
}

// runSteps runs etcdplay, and applies the rule Harm to each step. With a typed playbook, the command is one
// step; otherwise it announces its steps. It returns the data of the record repair_end.
func (d *Drill) runSteps(ctx context.Context, typed remedy, args ...string) (end data, err error) {
	var s *step
	number := 0 // of s, as repair counts
	begin := func(playbook string, foreseen foreseenLoss) {
		d.result.Steps = append(d.result.Steps, playbook)
		ours := slices.DeleteFunc(d.serving(ctx), func(m member) bool { return !m.ours })
		if playbook == "stop-member" {
			ours = dropAheadOfLeader(ours)
		}
		s = &step{playbook: playbook, before: len(ours), foreseen: foreseen}
	}
	if typed.Playbook != "" {
		begin(typed.Playbook, typed.foreseenLoss)
	}
	err = d.operate(ctx, args, func(r record) {
		switch r.Type {
		case "repair_step":
			d.judgeStep(ctx, s)
			if s != nil && r.Data.Number != 0 && r.Data.Number == number { // the plan before was refused, so there was no run
				d.result.Steps = d.result.Steps[:len(d.result.Steps)-1]
			}
			number = r.Data.Number
			begin(cmp.Or(r.Data.Playbook, r.Data.Command), r.Data.foreseenLoss)
		case "task_planned":
			if s != nil && r.Place != "rescue" && r.After != nil && r.After.Known {
				s.planned = r.After
			}
		case "summary":
			if s != nil {
				s.status = r.Status
				d.judgeCount(s, r.Outputs)
			}
		case "repair_end":
			end = r.Data
		}
	})
	if err == nil {
		d.judgeStep(ctx, s)
	}
	return end, err
}

// dropAheadOfLeader leaves out the members that have committed more entries than their leader. They answer reads, but from
// another history, so stopping them is no harm.
func dropAheadOfLeader(all []member) []member {
	i := slices.IndexFunc(all, func(m member) bool { return m.leads })
	if i < 0 {
		return all
	}
	leader := all[i]
	return slices.DeleteFunc(all, func(m member) bool { return m.committed > leader.committed })
}

// judgeStep applies the rule Harm to a step that has ended; s may be nil.
func (d *Drill) judgeStep(ctx context.Context, s *step) {
	if s == nil {
		return
	}
	want, source := s.before, "served before it"
	if s.status == "ok" && s.planned != nil {
		want, source = s.planned.Healthy, "would by its plan"
	}
	err := d.await(ctx, func() error {
		if want == 0 {
			return nil
		}
		if got := len(d.serving(ctx)); got < want {
			return fmt.Errorf("%d members serve after %s (%s), and %d %s", got, s.playbook, cmp.Or(s.status, "not run"), want, source)
		}
		return nil
	})
	if err != nil && ctx.Err() == nil {
		d.breach(Harm, "%v", err)
	}
}
