package check

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-version"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/datatrial"
)

// Data can be incomplete without being corrupt: the database is gone but the WAL has all entries, or the WAL ends
// before the database. Whether etcd starts then depends on its version, so the member's own binary tries a copy.
// What the version suggests counts only where no such trial is possible.

// The limits of a trial in an ordinary check, which monitoring may run every minute.
const (
	shortTrialTime  = 10 * time.Second
	shortTrialBytes = 512 << 20
	trialCleanup    = 2 * time.Second // for removing the copy, and for the answer
)

// tryData runs the trials on all hosts at once. limit is Options.TrialTime.
func tryData(ctx context.Context, l engine.Look, hosts []HostFacts, limit time.Duration) {
	q := datatrial.Request{Timeout: limit}
	if limit == 0 {
		q = datatrial.Request{Timeout: shortTrialTime, MaxBytes: shortTrialBytes}
	}
	if deadline, ok := ctx.Deadline(); ok {
		q.Timeout = min(q.Timeout, time.Until(deadline)-2*trialCleanup)
	}
	ctx, cancel := context.WithTimeout(ctx, q.Timeout+trialCleanup)
	defer cancel()
	var all sync.WaitGroup
	for i := range hosts {
		if h := &hosts[i]; h.needsTrial() {
			all.Go(func() { h.Evidence.trial = h.runTrial(ctx, l, q) })
		}
	}
	all.Wait()
}

// needsTrial reports whether only etcd can tell if it starts with the data.
func (h *HostFacts) needsTrial() bool {
	d := h.observation().Data
	return d != nil && (d.Rebuildable || (d.LogTrails && d.Whole))
}

func (h *HostFacts) runTrial(ctx context.Context, l engine.Look, q datatrial.Request) datatrial.Result {
	if _, isImage := h.start.Image(); isImage {
		return datatrial.Result{Why: "its etcd binary is in a container image"}
	}
	r, err := l.At(ctx, h.Host)
	if err != nil {
		return datatrial.Result{Outcome: datatrial.Unfinished, Why: err.Error()}
	}
	q.Dirs, q.Binary, q.Commit = h.findDirs(), h.start.Program(), h.Evidence.Data.Commit
	return datatrial.Ask(ctx, r, q)
}

// HasUnfinishedTrial reports whether a check with Options.TrialTime may know more about the data of a member.
func (r Report) HasUnfinishedTrial() bool {
	return slices.ContainsFunc(r.Hosts, func(h HostFacts) bool { return h.observation().trial.Outcome == datatrial.Unfinished })
}

// canRebuildDatabase reports whether a start would rebuild a missing database. Without a trial the start itself has to
// show it, so this holds until one has failed on this data. Such a start leaves an unused database.
func (h *HostFacts) canRebuildDatabase() bool {
	e := h.observation()
	switch {
	case !e.Data.Rebuildable || e.trial.Outcome == datatrial.Refused:
		return false
	case e.trial.Outcome == datatrial.Starts:
		return true
	}
	return h.Failure == "" || !e.Data.DatabaseUnused
}

// canFillLog reports whether the data lacks nothing but the end of its WAL, etcd accepts that, and a voter can send the
// missing entries. Without such a voter, the member would give their indexes to new writes, and then skip these.
func (j *judge) canFillLog(h *HostFacts) bool {
	d := h.observation().Data
	return d.LogTrails && (d.Whole || d.Locked) && j.acceptsTrailingWAL(h) && slices.ContainsFunc(j.members, func(m world.Member) bool {
		other := j.observedHost(m.Host).observation().Data
		switch {
		case m.Learner:
			return false
		case other == nil:
			return m.Health == world.Healthy && m.Applied >= d.Outline.Applied && m.Revision >= d.Outline.Revision
		}
		return !other.LogTrails && other.Index >= d.Outline.Applied && other.Term >= d.Term && j.whyUnusable(m) == ""
	})
}

// acceptsTrailingWAL reports whether the host's etcd may start with a WAL that ends before its database.
func (j *judge) acceptsTrailingWAL(h *HostFacts) bool {
	e := h.observation()
	waitsOnIt := e.Data.Locked && h.runs() && !j.hasQuorum()
	switch {
	case e.trial.Outcome == datatrial.Refused:
		return false
	case e.trial.Outcome == datatrial.NotTried && !waitsOnIt:
		return appliesBeforeSaving(cmp.Or(e.Version, e.Data.Outline.Version))
	}
	return true // an unfinished trial is not a reason to give up data
}

// appliesBeforeSaving reports whether this version of etcd applies committed entries while it saves them, so that a
// power cut can leave its WAL behind its database.
func appliesBeforeSaving(text string) bool {
	v, err := version.NewVersion(text)
	if err != nil {
		return false
	}
	minor, patch := v.Segments()[1], v.Segments()[2]
	switch minor {
	case 4:
		return patch < 21
	case 5:
		return patch < 5
	}
	return minor >= 6
}

// describeTrial returns what follows the problem of the data in a cause; "" if no trial was needed.
func (h *HostFacts) describeTrial() string {
	switch trial := h.observation().trial; {
	case trial.Outcome == datatrial.Starts:
		return "; its etcd starts on an isolated copy of this data"
	case trial.Outcome == datatrial.Refused:
		return "; its etcd exits on an isolated copy of this data (" + trial.Why + ")"
	case trial.Why != "":
		return "; a start on a copy of this data was not tested, because " + trial.Why
	}
	return ""
}

// describeTolerated says what the data lacks although it counts as usable; "" if nothing.
func (h *HostFacts) describeTolerated() string {
	switch {
	case !h.needsTrial():
		return ""
	case h.Evidence.Data.Rebuildable:
		return "its database is missing or empty, but can be rebuilt from its WAL" + h.describeTrial()
	}
	return "its WAL ends before its database, but another member has the missing entries" + h.describeTrial()
}
