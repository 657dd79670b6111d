package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/recorder"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// Recording is a continuous backup of a cluster, to the places of its inventory.
type Recording struct {
	// Look returns a new access to the cluster and its hosts, and the function that closes its connections. It is called by
	// several goroutines, and again after each failure. The first call decides on the places and the state directory.
	Look func(ctx context.Context) (l engine.Look, release func(), err error)
	// Host connects to the host of a place that has one.
	Host func(ctx context.Context, name string) (h conn.Host, release func(), err error)
	// TakeBackup runs the playbook backup. The recording goes on meanwhile.
	TakeBackup func(ctx context.Context) error
	// Report gets what an operator should know, from several goroutines.
	Report func(RecordingEvent)
}

// RecordingEvent is something that has happened during a Recording.
type RecordingEvent struct {
	Text string // a sentence without its full stop
	// IsProblem says that writes are not protected, or that a gap has opened. IsRecovery says that they are protected again.
	// Other events are only for the log.
	IsProblem, IsRecovery bool
	// IsFirstSegment is set once, when each place has a segment that this Run has recorded.
	IsFirstSegment bool
}

// Run records every revision until ctx ends, and survives failures of the cluster and the places. It needs no private key
// for a destination that has recipients. It returns an error only if it cannot begin.
func (r Recording) Run(ctx context.Context) error {
	l, release, err := r.Look(ctx)
	if err != nil {
		return err
	}
	defer release()
	if len(l.Cluster.Backups) == 0 {
		return errors.New("the inventory has no backup block, so there is no backup destination to record to")
	}
	o := recorder.Options{
		Dir: LocateRecorder(l.StateDir, l.Cluster.Name), Version: l.Version, Look: r.Look, TakeBackup: r.TakeBackup,
		Report: func(e recorder.Event) {
			r.Report(RecordingEvent{
				Text: e.Text, IsProblem: e.Level == recorder.Problem, IsRecovery: e.Level == recorder.Recovered, IsFirstSegment: e.Level == recorder.Working,
			})
		},
	}
	for _, p := range l.Cluster.Backups {
		d, err := r.OpenDestination(l, p)
		if err != nil {
			return err
		}
		o.Destinations = append(o.Destinations, d)
	}
	return recorder.Run(ctx, o)
}

func (r Recording) OpenDestination(l engine.Look, p engine.BackupPlace) (d recorder.Destination, err error) {
	local := p
	local.Host = "" // the recorder connects to it
	if why := WhyUnusable(local, l); why != "" {
		return d, fmt.Errorf("nothing can be recorded to %s: %s", p.Name, why)
	}
	recipients, err := FindRecipients(p)
	if err != nil {
		return d, fmt.Errorf("nothing can be recorded to %s: %w", p.Name, err)
	}
	w := &segmentWriter{recording: r, look: l, place: LocateSegments(p, l.Cluster.Name)}
	d = recorder.Destination{Name: p.Name, Remove: w.remove}
	var marked segment.Chain
	d.Store = func(ctx context.Context, n segment.Name, content []byte) error {
		if err := w.write(ctx, SegmentFile(n), content); err != nil || n.Chain == marked {
			return err
		}
		if r.mark(ctx, l, p, n) == nil { // else it is tried again with the next segment, which matters more
			marked = n.Chain
		}
		return nil
	}
	d.List = func(ctx context.Context) ([]segment.Name, []segment.Base, error) {
		l, release, err := r.Look(ctx)
		if err != nil {
			return nil, nil, err
		}
		defer release()
		all, err := List(ctx, l, []engine.BackupPlace{p}, l.Cluster.Name)
		if err != nil {
			return nil, nil, err
		}
		names, err := listSegments(ctx, l, p)
		return names, ListBases(all, p.Name), err
	}
	d.ReadWitnesses = func(ctx context.Context) []world.Witness {
		l, release, err := r.Look(ctx)
		if err != nil {
			return nil
		}
		defer release()
		return ReadWitnesses(ctx, l, p)
	}
	files := NewFileChecker(p, 1) // one at a time, since each holds a part in memory
	d.Verify = func(ctx context.Context, c segment.Chain, b segment.Base, maxAge time.Duration) (string, error) {
		l, release, err := r.Look(ctx)
		if err != nil {
			return "", err
		}
		defer release()
		files.Forget(maxAge)
		return files.VerifyFrom(ctx, l, c, b)
	}
	d.Recipients, err = ParseRecipients(recipients)
	return d, err
}

func (r Recording) mark(ctx context.Context, l engine.Look, p engine.BackupPlace, n segment.Name) error {
	w := &segmentWriter{recording: r, look: l, place: p}
	defer w.close()
	return w.use(ctx, func() error { return MarkChain(ctx, w.writer, l.Cluster.Name, n) })
}

// segmentWriter keeps the connection to a place until it fails. It is for one goroutine.
type segmentWriter struct {
	recording Recording
	look      engine.Look
	place     engine.BackupPlace

	writer  store.Writer // nil if it has to be opened
	release func()
}

func (w *segmentWriter) write(ctx context.Context, name string, content []byte) error {
	return w.use(ctx, func() error { return WriteBytes(ctx, w.writer, name, content) })
}

func (w *segmentWriter) remove(ctx context.Context, n segment.Name) error {
	return w.use(ctx, func() error { return w.writer.Remove(ctx, SegmentFile(n)) })
}

func (w *segmentWriter) use(ctx context.Context, change func() error) (err error) {
	if w.writer == nil {
		if err := w.open(ctx); err != nil {
			return err
		}
	}
	if err = change(); err != nil {
		w.close()
	}
	return err
}

func (w *segmentWriter) close() {
	if w.writer != nil {
		_ = w.writer.Close() // each write has reported its own error
		w.release()
		w.writer = nil
	}
}

func (w *segmentWriter) open(ctx context.Context) (err error) {
	hands, release := engine.Hands{Look: w.look}, func() {}
	if w.place.Host != "" {
		if hands.Host, release, err = w.recording.Host(ctx, w.place.Host); err != nil {
			return err
		}
	}
	writer, err := store.OpenWriter(ctx, hands, w.place)
	if err != nil {
		release()
		return err
	}
	w.writer, w.release = writer, release
	return nil
}

// End notes in each place that the recording has ended on purpose, so that nobody is warned of a stopped recorder.
// Any later segment revokes that. It needs only Look and Host.
func (r Recording) End(ctx context.Context) error {
	l, release, err := r.Look(ctx)
	if err != nil {
		return err
	}
	defer release()
	return errors.Join(lists.Map(l.Cluster.Backups, func(p engine.BackupPlace) error {
		names, err := listSegments(ctx, l, p)
		if err != nil || len(names) == 0 {
			return err
		}
		w := &segmentWriter{recording: r, look: l, place: LocateSegments(p, l.Cluster.Name)}
		defer w.close()
		ranges := segment.ListRanges(names, nil)
		return w.write(ctx, endFile(ranges[len(ranges)-1]), []byte("The recording has ended on purpose.\n"))
	})...)
}
