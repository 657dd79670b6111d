package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// This file chooses how a moment is restored, from the names of files alone. fetch_gap.go words its refusals.

// holdings is what all destinations have of a cluster, and what is wanted of it.
type holdings struct {
	Wanted
	backups []Backup        // newest first
	ranges  []segment.Range // sorted by their ends; a hole in one destination is closed by the segments of another
	spell   func(value any) string
}

func newHoldings(w Wanted, backups []Backup, names []segment.Name, spell func(any) string) holdings {
	var bases []segment.Base
	for _, b := range backups {
		isListed := slices.ContainsFunc(bases, func(other segment.Base) bool { return other.Name == b.Name })
		if b.State == Complete && !isListed {
			bases = append(bases, b.AsBase())
		}
	}
	return holdings{Wanted: w, backups: backups, ranges: segment.ListRanges(names, bases), spell: spell}
}

// target is how a moment is restored: by one of the routes, or without any from a backup as it is.
type target struct {
	routes []route // the best first; all lead to the same state
	backup choice
	// shorter are the routes of other recorders, which end before latest. They are never taken, but may be offered.
	shorter []route
}

// route leads from a backup through the segments of one chain to a goal.
type route struct {
	chain         segment.Chain
	bases         []segment.Base // the best first; at least one
	goal          goal
	notes, doubts []string
	// allowsMismatch makes a warning of a recorded hash that differs, which otherwise fails the route.
	allowsMismatch bool
}

// goal is where a route ends: at a revision, or at the last revision that had arrived at a time.
type goal struct {
	Moment
	steady   segment.Span // for a time: the stretch that has it, and no clock jump
	lastPart int64        // to read, so that a second build is the same as the first; zero for the first
}

func (h holdings) chooseTarget(m Moment) (target, error) {
	switch {
	case m.isLatest():
		return h.chooseLatest()
	case m.Revision != 0:
		return h.chooseRevision(m.Revision)
	}
	return h.chooseTime(m.Time)
}

// chooseLatest follows the backup that latest would be as far as its history is recorded.
func (h holdings) chooseLatest() (t target, err error) {
	usable := lists.Filter(h.backups, h.isUsable)
	if len(usable) == 0 {
		_, err := Choose(h.backups, Latest, h.Wanted)
		return t, err
	}
	newest := usable[h.pick(usable)]
	end := Moment{newest.Revision, newest.Taken}
	following := h.listFollowing(newest)
	if len(following) > 0 {
		end = Moment{following[0].Last, following[0].Until}
	}
	if r := h.findUnreachable(newest, following, end); r != nil {
		return t, h.refuseUnreachable(*r, edge{end, newest.Name})
	}
	passedOver := h.doubtsOnNewer(newest.ClusterID, end)
	if len(following) == 0 {
		t.backup, err = Choose(h.backups, Latest, h.Wanted)
		t.backup.notes = append(t.backup.notes, "no later revision of this backup's history is recorded, so the backup is restored as it is")
		t.backup.Doubts = append(t.backup.Doubts, passedOver...)
		return t, err
	}
	for _, r := range following {
		way := h.routeToRevision(r, r.Last)
		if r.Last < end.Revision {
			t.shorter = append(t.shorter, way)
			continue
		}
		way.notes = append(way.notes, "the recording ends at "+ShowTime(r.Until))
		way.notes = append(way.notes, h.noteNewerBackups(end)...)
		way.doubts = slices.Concat(h.doubtsOnBase(way.bases[0], usable), passedOver)
		t.routes = append(t.routes, way)
	}
	return t, nil
}

// isUsable reports whether a backup may be chosen without its name. A base needs no test restore of its own: the
// snapshot that is built from it is compared with the recorded hash.
func (h holdings) isUsable(b Backup) bool {
	isBase := slices.ContainsFunc(h.ranges, func(r segment.Range) bool { return hasBase(r, b.Name) })
	return b.State == Complete && (b.Trial != nil || isBase)
}

func hasBase(r segment.Range, name string) bool {
	return slices.ContainsFunc(r.Bases, func(b segment.Base) bool { return b.Name == name })
}

// listFollowing returns the ranges that can be restored in the chains that have a backup, the highest revision first.
func (h holdings) listFollowing(b Backup) []segment.Range {
	var chains []segment.Chain
	for _, r := range h.ranges {
		if hasBase(r, b.Name) {
			chains = append(chains, r.Chain)
		}
	}
	following := lists.Filter(h.ranges, func(r segment.Range) bool { return len(r.Bases) > 0 && slices.Contains(chains, r.Chain) })
	slices.SortStableFunc(following, func(a, b segment.Range) int { return cmp.Or(cmp.Compare(b.Last, a.Last), b.Until.Compare(a.Until)) })
	return following
}

// findUnreachable returns the last range that has later revisions of the same cluster than end, and no backup to begin
// with; nil if there is none.
func (h holdings) findUnreachable(newest Backup, following []segment.Range, end Moment) *segment.Range {
	for _, r := range slices.Backward(h.ranges) {
		isSameChain := slices.ContainsFunc(following, func(other segment.Range) bool { return other.Chain == r.Chain })
		isLater := r.Last > end.Revision && (isSameChain || r.Until.After(newest.Taken))
		if isLater && r.ClusterID == newest.ClusterID && len(r.Bases) == 0 {
			return &r
		}
	}
	return nil
}

// doubtsOnNewer names the newest recording of another cluster or another history, if that goes on after end.
func (h holdings) doubtsOnNewer(clusterID string, end Moment) []string {
	for _, r := range slices.Backward(h.ranges) {
		beginsLater := r.From.After(end.Time) && r.Last != end.Revision
		isOther := r.ClusterID != clusterID || beginsLater || r.Last > end.Revision
		if !isOther || !r.Until.After(end.Time) {
			continue
		}
		if len(r.Bases) > 0 && !slices.ContainsFunc(r.Bases, h.canRead) {
			return []string{fmt.Sprintf("a newer recording was not chosen, because it needs etcd %s or later on the hosts: %s", r.Bases[0].Version, describeRange(r))}
		}
		return []string{"a newer recording was not chosen, which may be of another or a recreated cluster: " + describeRange(r)}
	}
	return nil
}

// noteNewerBackups names the newest backup after end that was passed over because it is damaged or not verified.
func (h holdings) noteNewerBackups(end Moment) []string {
	for _, b := range h.backups {
		if b.Taken.After(end.Time) && !h.isUsable(b) {
			return []string{"not chosen, although newer: " + b.Describe()}
		}
	}
	return nil
}

// chooseRevision prefers this cluster, and then the newest history: a restore uses revisions a second time.
func (h holdings) chooseRevision(revision int64) (t target, err error) {
	covering := h.listCovering(revision)
	plain := h.findPlain(revision)
	isPlainBetter := plain != nil && (len(covering) == 0 || (h.isOwn(*plain) && !h.isOwnRange(covering[0])))
	switch {
	case isPlainBetter:
		t.backup, err = Choose(h.backups, plain.Name, h.Wanted)
		t.backup.notes = append(t.backup.notes, "the backup has exactly this revision, so it is restored as it is")
		return t, err
	case len(covering) == 0:
		return t, h.refuseGap(Moment{Revision: revision})
	}
	same, others := splitHistories(covering)
	for _, r := range same {
		way := h.routeToRevision(r, revision)
		way.doubts = h.doubtsOnBase(way.bases[0], h.listUpTo(way.bases[0]))
		if len(others) > 0 {
			way.doubts = append(way.doubts, fmt.Sprintf("another history has a revision %d too, and only a time can choose it: %s", revision, describeRange(others[0])))
		}
		t.routes = append(t.routes, way)
	}
	return t, nil
}

// listCovering returns the ranges from which a revision can be restored, the best first.
func (h holdings) listCovering(revision int64) []segment.Range {
	return lists.Filter(h.rankRanges(), func(r segment.Range) bool {
		return len(r.Bases) > 0 && r.Bases[0].Revision <= revision && revision <= r.Last
	})
}

// rankRanges returns those of this cluster first, and among them the newest.
func (h holdings) rankRanges() []segment.Range {
	var own, others []segment.Range
	for _, r := range slices.Backward(h.ranges) {
		if h.isOwnRange(r) {
			own = append(own, r)
		} else {
			others = append(others, r)
		}
	}
	return append(own, others...)
}

func (h holdings) isOwnRange(r segment.Range) bool {
	return h.clusterID == "" || r.ClusterID == h.clusterID
}

// findPlain returns the newest backup that has exactly this revision, of this cluster if there is one; else nil.
func (h holdings) findPlain(revision int64) *Backup {
	exact := lists.Filter(h.backups, func(b Backup) bool { return b.Revision == revision && h.isUsable(b) })
	if len(exact) == 0 {
		return nil
	}
	return &exact[h.pick(exact)]
}

// splitHistories returns the ranges that share a backup with the first, as those of two recorders do, and the others.
func splitHistories(ranges []segment.Range) (same, others []segment.Range) {
	for _, r := range ranges {
		if slices.ContainsFunc(ranges[0].Bases, func(b segment.Base) bool { return hasBase(r, b.Name) }) {
			same = append(same, r)
		} else {
			others = append(others, r)
		}
	}
	return same, others
}

func (h holdings) routeToRevision(r segment.Range, revision int64) route {
	way := route{chain: r.Chain, goal: goal{Moment: Moment{Revision: revision}}}
	way.bases = lists.Filter(r.Bases, func(b segment.Base) bool { return b.Revision <= revision })
	slices.Reverse(way.bases)
	for _, j := range r.Jumps {
		way.notes = append(way.notes, describeJump(j)+", so the times on one side are wrong. Revisions are not affected")
	}
	return h.preferReadable(way)
}

// preferReadable leaves out the bases that are too new for the server, if an older one leads to the same revisions.
// It does the same with the bases from a member whose data has differed.
func (h holdings) preferReadable(way route) route {
	readable := lists.Filter(way.bases, h.canRead)
	if len(readable) == 0 {
		return way
	}
	trusted := lists.Filter(readable, isTrusted)
	if len(trusted) > 0 && readable[0].IsOfOddMember {
		way.notes = append(way.notes, fmt.Sprintf("backup %s is from a member whose data has differed, so users and roles are those of the older %s", readable[0].Name, trusted[0].Name))
		readable = trusted
	}
	if best := way.bases[0]; !h.canRead(best) {
		way.notes = append(way.notes, fmt.Sprintf("etcd %s cannot read backup %s, so users and roles are those of the older %s", h.server, best.Name, readable[0].Name))
	}
	way.bases = readable
	return way
}

// chooseTime prefers this cluster, and then the newest recording.
func (h holdings) chooseTime(at time.Time) (t target, err error) {
	var covering []segment.Range
	var ambiguous error
	for _, r := range h.rankRanges() {
		if j := findConfusingJump(r, at); j != nil {
			ambiguous = cmp.Or(ambiguous, h.refuseJump(r, *j, at))
		} else if len(routeToTime(r, at).bases) > 0 {
			covering = append(covering, r)
		}
	}
	if len(covering) == 0 {
		return t, cmp.Or(ambiguous, h.refuseGap(Moment{Time: at}))
	}
	same, others := splitHistories(covering)
	slices.SortStableFunc(same, func(a, b segment.Range) int { return cmp.Compare(len(a.Jumps), len(b.Jumps)) })
	for _, r := range same {
		way := h.preferReadable(routeToTime(r, at))
		way.doubts = append(way.doubts, h.doubtsOnBase(way.bases[0], h.listUpTo(way.bases[0]))...)
		if len(others) > 0 {
			way.doubts = append(way.doubts, "another history was recorded at the same time: "+describeRange(others[0]))
		}
		t.routes = append(t.routes, way)
	}
	return t, nil
}

// routeToTime returns a route without bases if the range cannot restore the time.
func routeToTime(r segment.Range, at time.Time) route {
	way := route{chain: r.Chain, goal: goal{Moment: Moment{Time: at}}}
	stretches := splitAtJumps(r)
	i := slices.IndexFunc(stretches, func(s segment.Span) bool { return isWithin(at, s.From, s.Until) })
	if i < 0 {
		return way
	}
	way.goal.steady = stretches[i]
	for _, b := range slices.Backward(r.Bases) {
		isBeforeJump := i > 0 && b.Revision <= stretches[i].After // so its time says nothing
		isEarlier := b.Revision <= stretches[i].Last && !b.Taken.Truncate(time.Second).After(at)
		if isBeforeJump || isEarlier {
			way.bases = append(way.bases, b)
		}
	}
	for _, j := range r.Jumps {
		way.doubts = append(way.doubts, describeJump(j)+", so the times on one side are wrong")
	}
	return way
}

// splitAtJumps returns the stretches of a range within which the recorder's clock was steady.
func splitAtJumps(r segment.Range) (all []segment.Span) {
	rest := r.Span
	for _, j := range r.Jumps {
		all = append(all, segment.Span{After: rest.After, Last: j.Revision, From: rest.From, Until: j.From})
		rest.After, rest.From = j.Revision, j.To
	}
	return append(all, rest)
}

// findConfusingJump returns a jump that has skipped or repeated a time; nil if there is none.
func findConfusingJump(r segment.Range, at time.Time) *segment.Jump {
	shown := lists.Count(splitAtJumps(r), func(s segment.Span) bool { return isWithin(at, s.From, s.Until) })
	return lists.Find(r.Jumps, func(j segment.Jump) bool {
		isSkipped := shown == 0 && isWithin(at, j.From, j.To)
		isRepeated := shown > 1 && isWithin(at, j.To, j.From)
		return isSkipped || isRepeated
	})
}

func isWithin(t, from, until time.Time) bool { return !t.Before(from) && !t.After(until) }

// listUpTo returns the usable backups that are not newer than a base.
func (h holdings) listUpTo(base segment.Base) []Backup {
	return lists.Filter(h.backups, func(b Backup) bool { return h.isUsable(b) && !b.Taken.After(base.Taken) })
}

// doubtsOnBase returns the doubts that the base would raise as the choice among some usable backups.
func (h holdings) doubtsOnBase(base segment.Base, among []Backup) []string {
	// Without an objection, a backup can seem newer than the base only after a clock jump, which is reported itself.
	among = lists.Filter(among, func(b Backup) bool { return !b.Taken.After(base.Taken) || h.objection(b) != "" })
	return h.doubtsOn(among, slices.IndexFunc(among, func(b Backup) bool { return b.Name == base.Name }))
}

// noteRecorded says that later revisions than those of a backup can be restored; "" if none can.
func (h holdings) noteRecorded(b Backup) string {
	for _, r := range slices.Backward(h.ranges) {
		isLater := r.Last > b.Revision && (hasBase(r, b.Name) || r.Until.After(b.Taken))
		if isLater && r.ClusterID == b.ClusterID && len(r.Bases) > 0 {
			return fmt.Sprintf("newer revisions are recorded, up to %s. To use them, pass %s or %s instead of a backup",
				Moment{r.Last, r.Until}, h.spell(Latest), h.spell("TIME"))
		}
	}
	return ""
}
