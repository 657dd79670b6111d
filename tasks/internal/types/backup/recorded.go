package backup

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func recordedType() *engine.Type {
	return engine.Define(engine.Spec[recordedArgs, recordedState, recordedResults]{
		Name: "etcd_backup_recorded",
		Doc: "Waits up to 20 seconds until a continuous backup has stored a revision, and warns if it has not. Use it before a compaction, " +
			"which opens a gap if it removes revisions that are not recorded. It never fails, and does nothing if the cluster is not recorded.",
		Effect: engine.Read, Where: engine.Controller, Volatile: true, Usual: engine.Usual{Seconds: 0.1},
		Observe: observeRecorded, Report: reportRecorded, Plan: planRecorded,
	})
}

type recordedArgs struct {
	Revision *int64 `play:"revision" doc:"The revision that should be stored. A run stops if it differs from that of its plan." default:"the current one"`
	Keep     int64  `play:"keep" doc:"How many revisions up to that one need not be stored, as in etcd_compact." default:"0"`
}

type recordedResults struct {
	Warning string `play:"warning" doc:"What a compaction would cost the continuous backup; empty if the revision is stored, or the cluster is not recorded."`
}

type recordedState struct {
	Revision int64         // that should be stored
	Behind   *backup.Range // the recording that has got furthest, if it lacks the revision
	IsStale  bool
	Unread   string // why a place was not read, if no other has a recording
}

const (
	recordedPatience    = 20 * time.Second // two segments
	recordedReadTimeout = 3 * time.Second  // a full database is an emergency, which a backup destination must not prolong
)

func observeRecorded(ctx context.Context, l engine.Look, a recordedArgs) (recordedState, error) {
	s := readRecorded(ctx, l, a.findRevision(ctx, l))
	isRun := l.Warn != nil
	for limit := time.Now().Add(recordedPatience); isRun && s.mayCatchUp() && time.Now().Before(limit); {
		l.Say("waiting until the recorder has stored revision %d", s.Revision)
		if !engine.Sleep(ctx, time.Second) {
			return s, ctx.Err()
		}
		s = readRecorded(ctx, l, s.Revision)
	}
	if warning := reportRecorded(a, s).Warning; isRun && warning != "" {
		l.Warn("The continuous backup may get a gap", engine.Capitalize(warning)+".")
	}
	return s, nil
}

// unknownRevision is one that no recording has reached.
const unknownRevision = math.MaxInt64

// findRevision returns the revision that should be stored; unknownRevision if no member answers.
func (a recordedArgs) findRevision(ctx context.Context, l engine.Look) int64 {
	if a.Revision != nil {
		return *a.Revision - a.Keep
	}
	var highest int64
	for _, m := range etcdclient.Survey(ctx, l, l.Cluster.Endpoints).Members {
		highest = max(highest, m.Revision)
	}
	if highest == 0 {
		return unknownRevision
	}
	return highest - a.Keep
}

// mayCatchUp reports whether it is worth waiting for the recorder.
func (s recordedState) mayCatchUp() bool {
	return s.Behind != nil && !s.IsStale && s.Revision != unknownRevision
}

func readRecorded(ctx context.Context, l engine.Look, revision int64) (s recordedState) {
	s.Revision = revision
	ctx, cancel := context.WithTimeout(ctx, recordedReadTimeout)
	defer cancel()
	var unread []string
	places := lists.MapParallel(l.Cluster.Backups, func(p engine.BackupPlace) (c backup.Contents) {
		c.Ranges, c.Err = readRanges(ctx, l, p, nil)
		return c
	})
	for _, c := range places {
		if c.Err != nil {
			unread = append(unread, backup.OneLine(c.Err))
		}
		ranges := c.Ranges
		if len(ranges) == 0 || ranges[len(ranges)-1].Ended {
			continue
		}
		newest := ranges[len(ranges)-1]
		if s.Behind == nil || newest.Until.After(s.Behind.Until) {
			s.Behind, s.IsStale = &newest, newest.IsStale(time.Now())
		}
	}
	switch {
	case s.Behind == nil:
		s.Unread = strings.Join(unread, "; ")
	case s.Behind.LastRevision >= s.Revision:
		s.Behind = nil
	}
	return s
}

func reportRecorded(_ recordedArgs, s recordedState) recordedResults {
	if s.Behind == nil {
		return recordedResults{}
	}
	if s.Revision == unknownRevision {
		return recordedResults{Warning: "no member answers, so it is not known whether the continuous backup in " + s.Behind.Place + " has the last revisions"}
	}
	return recordedResults{Warning: fmt.Sprintf("the continuous backup in %s ends at revision %d, of %s. Unless its recorder catches up before a "+
		"compaction to revision %d, the revisions between them cannot be restored any more, and the recorder has to take a new backup",
		s.Behind.Place, s.Behind.LastRevision, backup.ShowTime(s.Behind.Until), s.Revision)}
}

func planRecorded(p engine.Planning, a recordedArgs, s recordedState) (engine.Planned, recordedResults) {
	planned, results := engine.Planned{Summary: "whether a continuous backup has stored the revision"}, reportRecorded(a, s)
	switch {
	case !s.mayCatchUp() && results.Warning != "":
		planned.Warnings = engine.Diagnostics{{Severity: engine.Warning, Summary: "The continuous backup may get a gap", Detail: engine.Capitalize(results.Warning) + "."}}
	case results.Warning != "":
		planned.Evidence, planned.Summary = true, fmt.Sprintf("waits up to %s until the recorder has stored revision %d", recordedPatience, s.Revision)
	case s.Unread != "":
		planned.Evidence = true
		plans.AddDetails(&planned, "note", []string{"it is not known whether the cluster is recorded: " + s.Unread})
	}
	return planned, results
}
