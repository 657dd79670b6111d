package diagnose

import (
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// Down is what is known of why a member does not serve.
type Down struct {
	Member          world.Member
	Host            *facts.Host
	Obstacle        *Obstacle
	DataFault       DataFault
	NeverServed     bool
	CannotJoin      bool // because of its initial-* settings
	RefusedSettings bool // etcd has said so at its last exit
}

func (j *judge) explain(m world.Member) Down {
	h := j.Host(m.Host)
	return Down{
		Member: m, Host: h, Obstacle: j.findObstacle(h), DataFault: j.findDataFault(m),
		CannotJoin:  j.hasNeverServed(m) && h.LacksData() && h.Start.InitialCluster.IsSet && !j.isSetToJoin(m),
		NeverServed: j.hasNeverServed(m), RefusedSettings: exitedOnSettings(h),
	}
}

// Clue is how the host of a member differs from others, for a person who has to find an unknown cause.
type Clue struct {
	Down
	Has, Lacks  []string // see facts.Setup.Compare
	HasOthers   bool     // there are hosts to compare with
	OthersServe bool     // else etcd has only started there
}

// listClues leaves out the members that are down for a known reason.
func (j *judge) listClues(members ...world.Member) (clues []Clue) {
	for _, m := range members {
		down := j.explain(m)
		if !down.Host.IsObserved() || j.isExplained(down) {
			continue
		}
		good, serve := j.listGoodSetups(down.Host)
		has, lacks := down.Host.Setup.Compare(good)
		clues = append(clues, Clue{Down: down, Has: has, Lacks: lacks, HasOthers: len(good) > 0, OthersServe: serve})
	}
	return clues
}

func (j *judge) isExplained(d Down) bool {
	switch {
	case d.Host.HeldBy != "" || d.Host.Masked != "":
		return true
	case d.Obstacle != nil && d.Obstacle.Kind == AddressLost:
		return true
	case d.Obstacle != nil: // what is wrong with the settings or the binary may be the effect of another edit
		return d.Obstacle.Need != NeedSettings && d.Obstacle.Need != NeedProgram
	}
	return d.DataFault != NoDataFault && j.doubts[d.Host.Name] == nil
}

// listGoodSetups returns those of the other hosts that serve. Without a quorum none serves, but an active unit has done so.
func (j *judge) listGoodSetups(of *facts.Host) (good []facts.Setup, serve bool) {
	var active []facts.Setup
	for _, m := range j.members {
		h := j.Host(m.Host)
		switch {
		case h.Name == of.Name || h.Setup == nil:
		case m.Health == world.Healthy:
			good = append(good, h.Setup)
		case h.State == "active":
			active = append(active, h.Setup)
		}
	}
	if good == nil {
		return active, false
	}
	return good, true
}
