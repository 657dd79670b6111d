// Package maxage has every limit on how old an observation may be when it is used. It must not know what is
// observed.
//
// Nothing else is used again because of its age. What was computed from a file, such as a checksum or the
// version of a program, holds as long as the file is the same.
package maxage

import "time"

// A plan changes nothing, and its run observes everything again. A plan that takes minutes, because it checks a
// snapshot, still does not end with what was there at its beginning.
const (
	Remembered   = 10 * time.Second // an answer of a host in a conn.Memory, which a task may also have for itself
	SurveyInPlan = 5 * time.Second  // a survey that several tasks share
)

// A run decides on changes, so its limits are shorter.
const (
	// Prefetched is for an answer of a host that came before the task has asked: the task may have waited for
	// something in between.
	Prefetched = time.Second

	// SurveyInRun is for a survey that the next task uses again, and for that of a guard when a change is sent
	// that depends on the voters that serve. The answers in a survey are at most as old again at its end;
	// etcd's default election timeout is 1 s.
	SurveyInRun = 250 * time.Millisecond

	// MemberOnHost is for a survey that decides which member is on a host, unless the process was suspended since.
	MemberOnHost = 3 * time.Second

	// BeforeMirror is for all that a guard has seen, while the second copy of the intent is written.
	BeforeMirror = 2 * time.Second
)
