package runs

import (
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/watch"
	"github.com/etcdplay/etcdplay/engine/world"
)

// This file reads the cluster, and keeps the model up to date through package watch.

func (r *runner) newWatch() *watch.Watch {
	return watch.New(watch.Run{
		Lock: &r.mu, Model: r.world, Cluster: r.program.Cluster, Now: r.now, Survey: r.surveyQuietly, Say: r.say,
		Record:     func(l history.SpareLine) { _ = r.recordLocked(l) }, // after an error, the run ends at its next record
		LastRecord: func() time.Time { return r.state.Last },
	})
}

// watchQuorum surveys the cluster beside the tasks, until end is called.
func (r *runner) watchQuorum(ctx context.Context) (end func()) {
	if r.env.Survey == nil || len(r.program.Cluster.Endpoints) == 0 {
		return func() {}
	}
	return r.watch.Start(ctx)
}

// surveyQuietly surveys the cluster beside the tasks.
func (r *runner) surveyQuietly(ctx context.Context) world.Cluster {
	return r.survey(ctx, time.Time{}, engine.SkipSilent)
}

// sinceSurvey returns how long ago the last survey of a task has ended.
func (r *runner) sinceSurvey() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.watch.SinceSurvey()
}

// resurvey reads the cluster again and updates the model, on which guards decide.
func (r *runner) resurvey(ctx context.Context, silence engine.SilencePolicy) {
	r.surveySince(ctx, r.endQuiet(), silence)
}

// survey reads the cluster, with the endpoints that the run has added. It leaves the model as it is.
func (r *runner) survey(ctx context.Context, quiet time.Time, silence engine.SilencePolicy) world.Cluster {
	a := r.env.access()
	a.Silence = silence
	return a.SurveyCluster(ctx, r.program, r.isReplaced(), slices.Concat(r.newEndpoints(), r.joinedEndpoints()), quiet)
}

// endQuiet notes that no survey that was begun before now may be used again, and returns that time.
func (r *runner) endQuiet() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.quiet = time.Now()
	return r.quiet
}

// quietSince returns the time of the last call of endQuiet.
func (r *runner) quietSince() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.quiet
}

// surveySince is resurvey, but takes a survey that was begun after quiet and has only just ended.
func (r *runner) surveySince(ctx context.Context, quiet time.Time, silence engine.SilencePolicy) {
	wakes, began := r.suspensions.countNow(), r.env.now()
	c := r.survey(ctx, quiet, silence)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watch.TakeSurvey(c, began, ctx.Err() != nil)
	r.seenWake = wakes
}

// isReplaced reports whether the run has replaced the cluster that it began with by another.
func (r *runner) isReplaced() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Replaced
}

// newEndpoints returns the endpoints of the new cluster, beside the inventory's.
func (r *runner) newEndpoints() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Elsewhere
}

// surveyAtStart surveys the cluster before the first task, and compares its members with
// those that the journal expects, unless an open task has to be settled first.
func (r *runner) surveyAtStart(ctx context.Context) error {
	r.watch.Exposure.Died = r.state.Died
	r.resurvey(ctx, engine.SkipSilentIfQuorum)
	if r.outside.TakenOverBy != nil {
		return nil // the other run may have changed the members and their machines
	}
	if err := r.recordContacts(); err != nil {
		return err
	}
	if err := r.expectMembers(); err != nil {
		return err
	}
	if r.settling = len(r.state.Open) > 0; r.settling {
		return nil
	}
	return r.sameMembers(ctx)
}

// advanceModel is watch.Watch.Advance.
func (r *runner) advanceModel(effect func(*world.World)) (before, after *world.Budget) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.watch.Advance(effect)
}
