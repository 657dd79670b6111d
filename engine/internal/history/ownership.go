package history

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// owned is the members that a run found at its beginning or has added, by ID. The value
// is the address of the task that added it, or "". Nil means that the run has never seen
// its members, so that nothing can be compared.
type owned map[string]string

// setFoundMembers sets the members of the run's beginning. Members found later were added
// by somebody else, and accepted by the operator.
func (f *State) setFoundMembers(l MembersLine) {
	if f.Own != nil {
		return
	}
	f.Began = l.Cluster
	f.Own = owned{}
	for _, m := range l.Members {
		f.Own[m.ID] = ""
	}
}

// noteMembersChange makes l the members that the run expects after the task.
func (f *State) noteMembersChange(task string, l *MembersLine) {
	if l != nil && f.Own != nil && f.Members != nil {
		for _, m := range l.Members {
			known := slices.ContainsFunc(f.Members.Members, func(old memberLine) bool { return old.ID == m.ID })
			if _, own := f.Own[m.ID]; !own && !known {
				f.Own[m.ID], f.addedAt[m.ID] = task, len(f.Attempts)-1
			}
		}
	}
	f.setExpectedMembers(l)
}

// MembersAddedBy returns the members that these tasks have added and that the run still
// expects in the cluster, by the address of the task that added them.
func (f *State) MembersAddedBy(tasks []string) map[string]memberLine {
	still := map[string]memberLine{}
	if f.Members == nil {
		return still
	}
	for _, m := range f.Members.Members {
		if by := f.Own[m.ID]; by != "" && evaluate.BelongsTo(by, tasks) {
			still[by] = m
		}
	}
	return still
}

// ExpectsMember reports whether a text is the name or the ID of a member of the run's cluster.
func (f *State) ExpectsMember(text string) bool {
	_, isOwn := f.Own[text]
	return isOwn || (f.Members != nil && slices.ContainsFunc(f.Members.Members, func(m memberLine) bool { return m.Name == text }))
}

// KnowsOwnMembers reports whether the run can distinguish its own members from others.
func (f *State) KnowsOwnMembers() bool { return f.Own != nil && f.Members != nil && !f.Replaced }

// IsAnotherCluster reports whether c is another cluster than the one that the run began
// with, unless the run itself has replaced it.
func (f *State) IsAnotherCluster(c *world.Cluster) bool {
	if f.Began == "" || f.Replaced {
		return false
	}
	return c.Known && c.ID != "" && c.ID != f.Began
}

// ForeignMemberOn returns the member on the host that the run neither found nor added; nil
// if there is none, or none is known.
func (f *State) ForeignMemberOn(c *world.Cluster, host string) *world.Member {
	m := c.OnHost(host)
	switch {
	case !c.Known || m == nil || m.ID == "":
		return nil
	case f.IsAnotherCluster(c):
		return m
	case !f.KnowsOwnMembers():
		return nil
	}
	if _, own := f.Own[m.ID]; own {
		return nil
	}
	return m
}

// ForeignMemberNamed is ForeignMemberOn for members that are given by ID.
func (f *State) ForeignMemberNamed(c *world.Cluster, ids []string) *world.Member {
	if !f.KnowsOwnMembers() || !c.Known {
		return nil
	}
	for _, id := range ids {
		m := findMember(c, id)
		if m == nil {
			continue
		}
		if _, own := f.Own[m.ID]; !own {
			return m
		}
	}
	return nil
}

// KeptVoter returns the member on the host, or with one of the IDs, that an abort leaves alone; nil if there is
// none. The run has added it, and the cluster has come to rely on it: it is a voter that serves, or
// that has run while somebody else changed the members.
func (f *State) KeptVoter(c *world.Cluster, host string, ids []string) *world.Member {
	if !f.KnowsOwnMembers() || !c.Known {
		return nil
	}
	isChanged := !slices.EqualFunc(f.Members.Members, ListedMembers(c).Members, func(a, b memberLine) bool { return a.ID == b.ID })
	concerned := []*world.Member{c.OnHost(host)}
	for _, id := range ids {
		concerned = append(concerned, findMember(c, id))
	}
	for _, m := range concerned {
		isOwnVoter := m != nil && f.Own[m.ID] != "" && !m.Learner
		if !isOwnVoter {
			continue
		}
		hasStarted := m.Name != ""
		if m.Health == world.Healthy || (hasStarted && isChanged) {
			return m
		}
	}
	return nil
}

// DescribeKept says why an abort does not change a member of KeptVoter.
func DescribeKept(m *world.Member) string {
	return DescribeMember(m) + " has become a voter; to remove it: " + advice.Run("remove-member", "id="+m.ID)
}

// findMember returns the member with an ID as a playbook has it; nil if there is none.
func findMember(c *world.Cluster, id string) *world.Member { return c.Member(canonicalID(id)) }

func canonicalID(id string) string {
	return strings.TrimLeft(strings.TrimPrefix(strings.ToLower(id), "0x"), "0")
}

// DescribeMember names a member with what helps to find out who added it.
func DescribeMember(m *world.Member) string {
	text := "member " + m.ID
	if label := m.Label(); label != m.ID {
		text += " (" + label + ")"
	}
	return text
}

// FindOwnMemberOn returns the ID of the member that the run has added on a host of the program, and still expects; "" if
// there is none.
func (f *State) FindOwnMemberOn(p *engine.Program, host string) string {
	spec, isHost := evaluate.FindHost(p, host)
	if !isHost || f.Members == nil {
		return ""
	}
	c := f.Members.Model()
	if m := c.AtURLs(spec.Member.PeerURLs); m != nil && f.Own[m.ID] != "" {
		return m.ID
	}
	return ""
}

// FindAdder returns the address of the task by which the run has added a member, whose ID is as a playbook has it; "" if
// the run has not added it.
func (f *State) FindAdder(id string) string { return f.Own[canonicalID(id)] }
