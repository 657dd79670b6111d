package releases

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Error says why there is no way to a release, and what to do instead.
type Error struct {
	Arg    string // the parameter of Path that is wrong: "running", "to" or "via"
	Reason string
}

func (e *Error) Error() string { return e.Reason }

func refuse(arg, format string, args ...any) error {
	return &Error{Arg: arg, Reason: fmt.Sprintf(format, args...)}
}

// Path returns the releases through which a cluster gets to the wanted one, in order. The
// last one is the wanted one. Before each step to the next minor release, all members get a
// patch release from which that step is safe, if theirs is none. The path is empty if all
// members run the wanted release already. All errors are of type *Error.
//
// running has the version of each member. They differ if an update has stopped half way. The
// path then finishes it, with the release that some members have. Only if the step was not
// safe, it leads all members back to the release before; that is possible until the last
// one has made the step.
//
// to is a release such as "3.7.3", or "3.7" for the newest one that is known.
//
// via has releases to stop at instead of the newest known ones, as where a site offers no
// others. Those that members have passed are ignored, so the same call continues an update.
func Path(running []string, to string, via []string) ([]string, error) {
	oldest, latest, err := span(running)
	if err != nil {
		return nil, err
	}
	stops, err := parseStops(via)
	if err != nil {
		return nil, err
	}
	target, err := parseTarget(to, latest, stops)
	if err != nil {
		return nil, err
	}
	if oldest.compare(target) == 0 && latest.compare(target) == 0 {
		return nil, nil
	}
	if err := checkEnds(oldest, latest, target); err != nil {
		return nil, err
	}
	if n := len(stops); n > 0 && stops[n-1].compare(target) > 0 {
		return nil, refuse("via", "%s is newer than %s, the target version; leave it out, or make it the target", stops[n-1].text, target.text)
	}

	var path []string
	at := oldest // what every member runs at least
	for _, known := range newest[indexOf(oldest.minor) : indexOf(target.minor)+1] {
		for _, next := range stopsIn(mustParse(known), at, latest, target, stops) {
			if found := atArrival(next); next.minor != at.minor && len(found) > 0 {
				arg := "via"
				if next.compare(target) == 0 {
					arg = "to"
				}
				return nil, refuse(arg, "the step from %s to %s is not safe (%s): %s Choose %s",
					at.minor, next.text, found[0].Code, found[0].What, orLater(found[len(found)-1].ArriveAt))
			}
			path, at = append(path, next.text), next
		}
		if found := atLeaving(at); at.minor != target.minor && len(found) > 0 {
			return nil, refuse("via", "the step from %s to %s is not safe (%s): %s Choose %s",
				at.text, found[0].Step, found[0].Code, found[0].What, orLater(found[len(found)-1].LeaveFrom))
		}
	}
	return path, nil
}

// stopsIn returns the stops in the minor release of known, which is its newest one, for
// members that run at least the release at.
func stopsIn(known, at, latest, target release, via []release) []release {
	var stops []release
	for _, s := range via {
		passed := s.compare(at) <= 0 || s.minor == latest.minor && s.compare(latest) < 0
		if s.minor == known.minor && !passed && s.compare(target) != 0 {
			stops = append(stops, s)
		}
	}
	ready := known.minor == at.minor && len(atLeaving(at)) == 0 // for the next step
	switch {
	case known.minor == target.minor:
		return append(stops, target)
	case ready && latest.minor != at.minor:
		return nil // some members have made the next step
	case ready || len(stops) > 0:
		return stops
	case known.minor == latest.minor && latest.compare(at) > 0 && len(atLeaving(latest)) == 0:
		return []release{latest}
	}
	return []release{known}
}

// span returns the oldest and the latest release that members run.
func span(running []string) (oldest, latest release, err error) {
	if len(running) == 0 {
		return oldest, latest, refuse("running", "there is no member")
	}
	for i, text := range running {
		r, ok := parse(text)
		switch {
		case strings.TrimSpace(text) == "":
			return oldest, latest, refuse("running", "the version of a member is not known; all members must run before an upgrade")
		case !ok || r.v == nil:
			return oldest, latest, refuse("running", "%q is not a version of etcd", text)
		}
		if i == 0 || r.compare(oldest) < 0 {
			oldest = r
		}
		if i == 0 || r.compare(latest) > 0 {
			latest = r
		}
	}
	return oldest, latest, nil
}

// parseStops returns the stops, the oldest first.
func parseStops(via []string) ([]release, error) {
	var stops []release
	for _, text := range via {
		r, ok := parse(text)
		if !ok || r.v == nil {
			return nil, refuse("via", `%q is not an etcd version; write for example "3.6.16"`, text)
		}
		stops = append(stops, r)
	}
	slices.SortFunc(stops, release.compare)
	return slices.CompactFunc(stops, func(a, b release) bool { return a.compare(b) == 0 }), nil
}

// parseTarget returns the wanted release. If only a minor one is given, that is the last
// stop in it, or else the newest one that is known or that a member runs.
func parseTarget(to string, latest release, stops []release) (release, error) {
	target, ok := parse(to)
	if !ok {
		return target, refuse("to", `%q is not an etcd version; write for example "%s"`, to, newest[len(newest)-1])
	}
	if target.v != nil {
		return target, nil
	}
	for _, s := range slices.Backward(stops) {
		if s.minor == target.minor {
			return s, nil
		}
	}
	i := indexOf(target.minor)
	if i < 0 {
		return target, unknown(target, latest)
	}
	target = mustParse(newest[i])
	if latest.minor == target.minor && latest.compare(target) > 0 {
		return latest, nil
	}
	return target, nil
}

// checkEnds refuses a way that leads back, or whose traps are not known.
func checkEnds(oldest, latest, target release) error {
	switch {
	case latest.compare(target) > 0:
		return refuse("to", "%s is older than %s, which a member runs; %s shows how to downgrade", target.text, latest.text, advice.Inline("plan", "downgrade", "--var", "to="+target.text))
	case indexOf(target.minor) < 0:
		return unknown(target, latest)
	case indexOf(oldest.minor) < 0:
		first := mustParse(newest[0]).minor
		return refuse("running", "a member runs %s, and etcdplay can upgrade only from %s or later; upgrade to %s manually first, as described at %sv%s/upgrades/upgrading-etcd/", oldest.text, first, newest[0], docs, first)
	case indexOf(latest.minor)-indexOf(oldest.minor) > 1:
		return refuse("running", "members run %s and %s, which are incompatible; upgrade the oldest members to %s first", oldest.text, latest.text, newest[indexOf(latest.minor)-1])
	}
	return nil
}

// unknown refuses a minor release that is not in the table.
func unknown(target, latest release) error {
	last := mustParse(newest[len(newest)-1])
	reason := fmt.Sprintf("this version of etcdplay knows etcd %s to %s, and cannot check an upgrade to %s; use a newer etcdplay",
		mustParse(newest[0]).minor, last.minor, target.minor)
	if latest.compare(last) < 0 {
		reason += ", or upgrade to " + last.text + " for now"
	}
	return refuse("to", "%s", reason)
}

// indexOf returns the place of a minor release in the table; -1 if it is not there.
func indexOf(minor string) int {
	return slices.IndexFunc(newest, func(r string) bool { return mustParse(r).minor == minor })
}

// atLeaving returns the traps in the step to the next minor release that a later patch
// release does not have, those with the earliest cure first.
func atLeaving(r release) []Trap {
	return trapsOf(r, func(t Trap) string { return t.LeaveFrom })
}

// atArrival returns the traps in the step to this release that a later patch release does
// not have, those with the earliest cure first.
func atArrival(r release) []Trap {
	return trapsOf(r, func(t Trap) string { return t.ArriveAt })
}

func trapsOf(r release, cured func(Trap) string) []Trap {
	found := lists.Filter(traps, func(t Trap) bool {
		first := cured(t)
		return first != "" && mustParse(first).minor == r.minor && r.olderThan(first)
	})
	slices.SortFunc(found, func(a, b Trap) int { return mustParse(cured(a)).compare(mustParse(cured(b))) })
	return found
}

// orLater names a patch release and those after it: "3.5.32 or a later 3.5".
func orLater(text string) string { return text + " or a later " + mustParse(text).minor }
