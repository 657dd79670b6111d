package engine

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// Identity is the identity of a run: kept in the journal, so that a resumed run
// computes the same values.
type Identity struct {
	ID        string // "20261122T095500Z-7f3a"
	StartedAt time.Time
	User      string
	// Rehearsal says that the run is only tried out. It leaves out what a sandbox cannot contain.
	Rehearsal bool
}

// IDTime is the form of the time at the beginning of a run's ID.
const IDTime = "20060102T150405Z"

// NewIdentity is the identity of a run that starts now: its ID is the moment in
// UTC to the second and four random hex digits, "20261122T095500Z-7f3a".
func NewIdentity(now time.Time, user string) (Identity, error) {
	var b [2]byte
	rand.Read(b[:])
	now = now.UTC().Truncate(time.Second)
	return Identity{ID: fmt.Sprintf("%s-%x", now.Format(IDTime), b), StartedAt: now, User: user}, nil
}

var runID = lazyregexp.New(`^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{4}$`)

// IsRunID reports whether a text has the form of a run's ID.
func IsRunID(text string) bool { return runID.MatchString(text) }

// TimeOfID returns when the run with this ID began, or the zero time if the ID does not begin with a date.
func TimeOfID(id string) time.Time {
	stamp, _, _ := strings.Cut(id, "-")
	began, _ := time.Parse(IDTime, stamp) // an error comes with the zero time
	return began
}
