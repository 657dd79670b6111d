package page

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// level is the cluster's budget for some time.
type level struct {
	from, to time.Time
	world.Budget
}

// Tone is the class of its colour.
func (l level) Tone() string {
	switch {
	case !l.Known || l.Voters == 0:
		return "unknown"
	case l.Tolerance() < 0:
		return "lost"
	case l.Tolerance() == 0:
		return "exposed"
	}
	return "spare"
}

// Means says what the budget means for the cluster.
func (l level) Means() string {
	switch l.Tone() {
	case "unknown":
		return "not known"
	case "lost":
		return "no quorum"
	case "exposed":
		return "no member may fail"
	}
	return prose.Count(l.Tolerance(), "member") + " may fail"
}

// From is when it began, and Text the budget, for the table below the picture.
func (l level) From() time.Time { return l.from }

func (l level) Text() string { return describeBudget(l.Budget) }

// runLevels returns the budgets of a run. The first one may be the effect of its first change, so the run begins
// with that of its plan, if that is known. Between two processes, nothing was recorded.
func runLevels(r *runs.Record, planned world.Budget) []level {
	var levels []level
	for i, p := range r.Processes {
		from := p.At
		var now *world.Budget
		if i == 0 && len(r.Budgets) > 0 {
			now = &planned
			if !planned.Known {
				now = &r.Budgets[0].Budget
			}
		}
		for _, b := range r.Budgets {
			if b.At.After(p.Ended) {
				break
			}
			if b.At.Before(p.At) {
				continue
			}
			if now != nil && b.At.After(from) && b.Budget != *now {
				levels = append(levels, level{from, b.At, *now})
				from = b.At
			}
			now = &b.Budget
		}
		if now == nil && len(levels) > 0 {
			now = &levels[len(levels)-1].Budget // a change would have been recorded
		}
		if now != nil {
			levels = append(levels, level{from, p.Ended, *now})
		}
	}
	return levels
}

// chart is the number of healthy members against the quorum.
type chart struct {
	Height int
	Areas  []mark // from the bottom to the number of healthy voters
	Voters []mark // lines
	Quorum []mark // lines
	Levels []level
}

const (
	memberHeight = 14
	mostMembers  = 9    // that are drawn with this height
	overlap      = 0.12 // percent, so that no gap shows between two areas
)

func (p *picture) addMembers(levels []level, a *axis) {
	most := 0
	for _, l := range levels {
		if l.Known {
			most = max(most, l.Voters)
		}
	}
	if most == 0 {
		return
	}
	unit := float64(memberHeight)
	if most > mostMembers {
		unit = memberHeight * mostMembers / float64(most)
	}
	c := &chart{Height: int(unit*float64(most)) + 10, Levels: levels}
	y := func(n int) int { return c.Height - int(unit*float64(n)) - 1 }
	labelled := -1 // the number that is written, as long as it holds
	for i, l := range levels {
		if l.Healthy != labelled {
			labelled = -1
		}
		x := a.at(l.from)
		w := a.at(l.to) - x
		if i+1 < len(levels) && levels[i+1].from.Equal(l.to) {
			w += overlap
		}
		m := mark{X: x, W: w, Y: y(l.Healthy), Class: l.Tone(), Title: fmt.Sprintf("%d of %d healthy, quorum %d: %s", l.Healthy, l.Voters, l.Quorum, l.Means())}
		if !l.Known {
			m.Y, m.Title = y(most), "not known"
		}
		switch {
		case l.Known && l.Healthy == labelled:
		case w >= roomToText/2 && l.Known:
			m.Text, labelled = fmt.Sprint(l.Healthy), l.Healthy
		case w >= 2*roomToText:
			m.Text = "not known"
		}
		c.Areas = append(c.Areas, m)
		if l.Known {
			c.Voters = append(c.Voters, mark{X: x, W: w, Y: y(l.Voters)})
			c.Quorum = append(c.Quorum, mark{X: x, W: w, Y: y(l.Quorum)})
		}
		if tone := l.Tone(); tone == "exposed" || tone == "lost" {
			p.Exposed = append(p.Exposed, mark{X: x, W: max(w, leastBar), Class: tone})
		}
	}
	p.Members = c
}
