package next

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
)

// isSpent reports whether a step of a failed attempt has prepared the start of a member, in a way that a running member
// may not survive. Nothing says what a command does, so its place in the phase decides:
//
//   - anywhere, while a member was stopped, removed or not started yet, if that member has started since;
//   - on the host of a member that the run has added, before its start. A command that precedes the stop of the host's old
//     member was safe for a running member, unless it names the data directory.
func (a *attempt) isSpent(s *step) bool {
	isDrastic := s.kind == command || s.kind == dataChange || (s.kind == otherChange && s.Effect == engine.Destroy)
	switch {
	case !isDrastic:
		return false
	case a.wasMemberOut(s):
		return true
	case s.namesData:
		return a.hasStartedOwnMember(s.Host)
	}
	start := a.findNextStart(s, s.Host)
	precedesStop := start != nil && slices.ContainsFunc(a.between(s, start), func(l *step) bool { return l.stops() && l.Host == s.Host })
	return start != nil && a.hasOwnMember(s.Host) && !precedesStop
}

// wasMemberOut reports whether the step has run between the stop, removal or addition of a member and its start, and
// whether that start stands.
func (a *attempt) wasMemberOut(s *step) bool {
	return slices.ContainsFunc(a.before(s), func(out *step) bool {
		isOfMembers := out.purpose == engine.RemovesMember || out.purpose == engine.AddsMember
		i := slices.IndexFunc(a.after(out), func(l *step) bool {
			isPromotion := l.kind == memberChange && l.purpose == ""
			isRestart := out.stops() && l.starts && l.Host == out.Host
			startsOwnMember := l.starts && a.hasOwnMember(l.Host)
			return isRestart || (isOfMembers && (isPromotion || startsOwnMember))
		})
		return i >= 0 && slices.Contains(a.after(s), a.after(out)[i]) && a.isAchieved(a.after(out)[i])
	})
}

// findNextStart returns the first step after s that has started the member of a host; nil if there is none.
func (a *attempt) findNextStart(s *step, host string) *step {
	for _, later := range a.after(s) {
		if later.starts && later.Host == host {
			return later
		}
	}
	return nil
}

// hasOwnMember reports whether the run has added the member of a host, in any phase, and no cleanup removes it.
func (a *attempt) hasOwnMember(host string) bool {
	id := a.State.FindOwnMemberOn(a.Program, host)
	return id != "" && !slices.ContainsFunc(a.cleanups, func(c *step) bool {
		return c.purpose == engine.RemovesMember && slices.Contains(c.members, id) && c.HasChanged
	})
}

// hasStartedOwnMember reports whether a member that the run has added on a host has data there, or may have.
func (a *attempt) hasStartedOwnMember(host string) bool {
	member := a.Cluster.OnHost(host)
	return a.hasOwnMember(host) && (!a.Cluster.Known || (member != nil && member.Name != ""))
}
