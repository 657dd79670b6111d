package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A resumed run must find the members that it left: if somebody has changed them since,
// the decisions in the journal may be wrong. So the journal has the members at the run's
// beginning, and the members after each task that changed them. These come from the
// task's Advance and are not read from the cluster: a read could contain somebody else's
// change. It would also be too late, because the task's end and its members are one line.

// MembersLine is the members of the cluster as a run expects them. Without a
// cluster ID nothing is expected.
type MembersLine struct {
	Cluster string       `json:"cluster"`
	Members []memberLine `json:"members"`
	// Replaced: the run has replaced this cluster by another one, whose ID is not known
	// before. So no members are expected until the run's end.
	Replaced bool `json:"replaced,omitempty"`
	// Elsewhere is the new cluster's endpoints, beside the inventory's.
	Elsewhere []string `json:"elsewhere,omitempty"`
}

type memberLine struct {
	ID       string   `json:"id"`
	Name     string   `json:"name,omitempty"`
	PeerURLs []string `json:"peer_urls"`
	Learner  bool     `json:"learner,omitempty"`
}

// ClusterLine is the members as they were found: at the run's beginning, and after the
// operator accepted that they had changed.
type ClusterLine struct {
	T string `json:"t"` // "cluster"
	MembersLine
	At time.Time `json:"at"`
}

// ListedMembers returns the members of c, in the order of their IDs.
func ListedMembers(c *world.Cluster) MembersLine {
	l := MembersLine{Cluster: c.ID, Members: []memberLine{}}
	for _, m := range c.Members {
		name := cmp.Or(m.Name, m.Given)
		l.Members = append(l.Members, memberLine{
			ID: m.ID, Name: name, PeerURLs: slices.Sorted(slices.Values(m.PeerURLs)), Learner: m.Learner,
		})
	}
	slices.SortFunc(l.Members, func(a, b memberLine) int { return strings.Compare(a.ID, b.ID) })
	return l
}

// Model returns the expected members in the form that a task's Advance changes.
func (l *MembersLine) Model() world.Cluster {
	c := world.Cluster{Known: true, ID: l.Cluster}
	for _, m := range l.Members {
		c.Members = append(c.Members, world.Member{
			ID: m.ID, Name: m.Name, PeerURLs: slices.Clone(m.PeerURLs), Learner: m.Learner,
		})
	}
	return c
}

// Equal ignores the names of members.
func (l MembersLine) Equal(other MembersLine) bool {
	return l.Cluster == other.Cluster && l.Replaced == other.Replaced && slices.EqualFunc(l.Members, other.Members, func(a, b memberLine) bool {
		return a.ID == b.ID && a.sameMember(b)
	})
}

// sameMember ignores names: a member has none until it has started.
func (m memberLine) sameMember(other memberLine) bool {
	return slices.Equal(m.PeerURLs, other.PeerURLs) && m.Learner == other.Learner
}

// SeenMembers returns the members to expect from now on, if they are certain: without a
// quorum, a member's list may be out of date.
func SeenMembers(c *world.Cluster) (MembersLine, bool) {
	b := c.Budget()
	if !c.Known || c.ID == "" || b.Voters == 0 || b.Healthy < b.Quorum {
		return MembersLine{}, false
	}
	return ListedMembers(c), true
}

// setExpectedMembers makes l the members that the run expects.
func (f *State) setExpectedMembers(l *MembersLine) {
	switch {
	case l == nil:
	case l.Cluster == "":
		f.Members, f.Replaced = nil, f.Replaced || l.Replaced
		f.Elsewhere = lists.AppendNew(f.Elsewhere, l.Elsewhere...)
	default:
		f.Members = l
	}
}

// A run may remove all members that the inventory lists. It then reaches the cluster at those that it has added.

// JoinedEndpoints returns the client URLs of the voters that the run expects on other hosts than the
// inventory's members. f may be nil.
func (f *State) JoinedEndpoints(p *engine.Program) (urls []string) {
	if f == nil || f.Members == nil {
		return nil
	}
	c := f.Members.Model()
	for _, h := range p.Hosts {
		if m := c.AtURLs(h.Member.PeerURLs); m == nil || m.Learner || slices.Contains(p.Cluster.Members, h.Name) {
			continue
		}
		urls = append(urls, lists.Without(h.Member.ClientURLs, p.Cluster.Endpoints...)...)
	}
	return urls
}

// addMembers gives r the voters that the run expects.
func (f *State) addMembers(r *Record) {
	if f.Members == nil {
		return
	}
	r.ClusterID = f.Members.Cluster
	for _, m := range f.Members.Members {
		if !m.Learner {
			r.PeerURLs = append(r.PeerURLs, m.PeerURLs...)
		}
	}
}

// DescribeDifferences returns a table of all members, journal beside cluster; nil if they
// are the same.
func DescribeDifferences(journal, live MembersLine) []string {
	if len(DescribeChangedMembers(journal, live)) == 0 {
		return nil
	}
	rows := [][3]string{{"member", "run journal", "cluster"}}
	for _, p := range pairMembers(journal, live) {
		rows = append(rows, [3]string{p.label(), p.journal.describe(), p.live.describe()})
	}
	var widths [2]int
	for _, row := range rows {
		for i := range widths {
			widths[i] = max(widths[i], len([]rune(row[i])))
		}
	}
	var lines []string
	for _, row := range rows {
		lines = append(lines, fmt.Sprintf("%-*s  %-*s  %s", widths[0], row[0], widths[1], row[1], row[2]))
	}
	return lines
}

// DescribeChangedMembers returns a few words for each member that is different.
func DescribeChangedMembers(journal, live MembersLine) []string {
	var words []string
	for _, p := range pairMembers(journal, live) {
		switch {
		case p.journal == nil:
			words = append(words, "unexpected member "+p.label())
		case p.live == nil:
			words = append(words, "missing member "+p.label())
		case !p.journal.sameMember(*p.live):
			words = append(words, "changed member "+p.label())
		}
	}
	return words
}

// pair is one member in the journal and in the cluster; nil if it is not in one of them.
type pair struct{ journal, live *memberLine }

func (p pair) label() string {
	m := p.live
	if m == nil || (m.Name == "" && p.journal != nil) {
		m = p.journal
	}
	if m.Name == "" {
		return m.ID
	}
	return m.ID + " (" + m.Name + ")"
}

func (m *memberLine) describe() string {
	switch {
	case m == nil:
		return "-"
	case m.Learner:
		return "learner at " + strings.Join(m.PeerURLs, ", ")
	}
	return "voter at " + strings.Join(m.PeerURLs, ", ")
}

func pairMembers(journal, live MembersLine) []pair {
	byID := map[string]pair{}
	for i := range journal.Members {
		byID[journal.Members[i].ID] = pair{journal: &journal.Members[i]}
	}
	for i := range live.Members {
		p := byID[live.Members[i].ID]
		p.live = &live.Members[i]
		byID[live.Members[i].ID] = p
	}
	return sortedValues(byID)
}
