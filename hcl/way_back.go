package hcl

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// checkWayBack reports each call with the argument way_back that the engine would not take as the way back.
func (s *loader) checkWayBack(p *syntax.Playbook) (found engine.Diagnostics) {
	first := ""
	for _, ph := range p.Phases {
		for _, t := range ph.All() {
			x, ty := t.Arg("way_back"), s.types.Type(t.Type)
			switch {
			case x == nil, ty == nil, ty.Role != engine.Calls:
			case !slices.Contains(ph.Rescue, t):
				found = append(found, diag.New(diag.UnsupportedArgument, "way_back outside a rescue", x.Range(), x.Place,
					"Move this task into the rescue block of the first phase that it undoes, or remove way_back."))
			case first != "":
				found = append(found, diag.New(diag.UnsupportedArgument, "Second way_back", x.Range(), x.Place,
					"A playbook can have only one rollback (way_back), and task.%s already covers this phase. Remove one of the two.", first))
			default:
				first = t.Name
			}
		}
	}
	return found
}
