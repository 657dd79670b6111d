package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// witness is the last changes of a source. A cluster that continues the source must have had each of them. A deletion has
// only Key and ModRevision.
type witness struct {
	put       *mvccpb.KeyValue // the last one; nil if none could be read, as without the private key
	changes   []*mvccpb.KeyValue
	creations []*mvccpb.KeyValue // they can be recognized after a compaction, even if the key was overwritten

	timedOutAfter time.Duration // zero unless the reading has run out of time
}

const (
	// witnessLength is how many changes a witness has, and how many creations.
	witnessLength = 32
	// mostWitnessSegments is how many segments with revisions are searched for a put.
	mostWitnessSegments = 3
)

func isDeletion(change *mvccpb.KeyValue) bool { return change.Version == 0 }

// add takes the changes oldest first.
func (w *witness) add(change *mvccpb.KeyValue) {
	push := func(all []*mvccpb.KeyValue) []*mvccpb.KeyValue {
		return append(all[max(len(all)+1-witnessLength, 0):], change)
	}
	// Nobody can read a key between two changes of one transaction.
	isOverwritten := func(kv *mvccpb.KeyValue) bool {
		return kv.ModRevision == change.ModRevision && bytes.Equal(kv.Key, change.Key)
	}
	w.changes = push(slices.DeleteFunc(w.changes, isOverwritten))
	w.creations = slices.DeleteFunc(w.creations, isOverwritten)
	if !isDeletion(change) {
		w.put = change
	}
	if change.Version == 1 {
		w.creations = push(w.creations)
	}
}

// readOnce remembers the witness of a file. It repeats a reading that has run out of time only if there is much more time now.
func (a *Account) readOnce(ctx context.Context, name string, read func() *witness) *witness {
	began := time.Now()
	deadline, _ := ctx.Deadline()
	known := a.witnesses[name]
	if known != nil && (known.timedOutAfter == 0 || deadline.Sub(began) < 2*known.timedOutAfter) {
		return known
	}
	w := read()
	if ctx.Err() != nil {
		w.timedOutAfter = time.Since(began)
	}
	a.witnesses[name] = w
	return w
}

// readRecordedWitness returns the witness of a range.
func (a *Account) readRecordedWitness(ctx context.Context, l engine.Look, r segment.Range) *witness {
	written := lists.Filter(r.Segments, func(n segment.Name) bool { return n.Last > n.After })
	if len(written) == 0 {
		return &witness{}
	}
	return a.readOnce(ctx, written[len(written)-1].String(), func() *witness { return a.readLastSegments(ctx, l, written) })
}

func (a *Account) readLastSegments(ctx context.Context, l engine.Look, written []segment.Name) *witness {
	w := &witness{}
	for _, n := range slices.Backward(written[max(len(written)-mostWitnessSegments, 0):]) {
		var earlier witness
		copies := lists.Filter(a.copies, func(c SegmentCopy) bool { return c.Name == n })
		reader := partReader{look: l, places: a.places, copies: copies, chain: n.Chain, take: earlier.take, reached: n.After}
		err := reader.read(ctx)
		reader.close()
		if err != nil || reader.reached < n.Last {
			break
		}
		for _, later := range w.changes {
			earlier.add(later)
		}
		*w = earlier
		if w.put != nil {
			break
		}
	}
	return w
}

func (w *witness) take(_ segment.Header, compressed []byte) (wantsMore bool, err error) {
	var revision segment.Revision
	for record, err := range segment.ReadRecords(bytes.NewReader(compressed)) {
		switch {
		case err != nil:
		case record.Kind == segment.RevisionKind:
			revision, err = segment.Decode[segment.Revision](record)
		case record.Kind == segment.DeletionKind:
			w.add(&mvccpb.KeyValue{Key: bytes.Clone(record.Body), ModRevision: revision.Number})
		case record.Kind == segment.PutKind:
			put := &mvccpb.KeyValue{}
			err = proto.Unmarshal(record.Body, put)
			w.add(put)
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// readStoredWitness returns the witness of a backup, from any destination that delivers it.
func (a *Account) readStoredWitness(ctx context.Context, l engine.Look, name string) *witness {
	return a.readOnce(ctx, name, func() *witness {
		for _, b := range lists.Filter(a.backups, func(b Backup) bool { return b.Name == name && b.State == Complete }) {
			var w witness
			if err := w.readBackup(ctx, l, b); err == nil { // a backup that cannot be read proves nothing
				return &w
			}
		}
		return &witness{}
	})
}

func (w *witness) readBackup(ctx context.Context, l engine.Look, b Backup) error {
	p, err := FindPlace(l.Cluster, b.Place)
	if err != nil {
		return err
	}
	keys, _, err := identitiesFor(p, b)
	if err != nil {
		return err
	}
	file, err := createUnnamed(l.StateDir)
	if err != nil {
		return err
	}
	defer file.Close()
	err = ReadObject(ctx, l, p, b, func(object io.Reader) error {
		_, err := UnpackTo(file, NewSource(ctx, object, func(int64) {}), keys, b.Record)
		return err
	})
	if err != nil {
		return err
	}
	db, err := dbrows.Open(file, b.Snapshot.Size, b.Name)
	if err != nil {
		return err
	}
	_, err = db.Check(ctx, io.Discard, func(r dbrows.Row) error {
		if len(r.Key) > 0 {
			w.add(&mvccpb.KeyValue{Key: r.Key, Value: r.Value, ModRevision: r.Revision, CreateRevision: r.Created, Version: r.Version, Lease: r.Lease})
		}
		return nil
	})
	return err
}

// createUnnamed returns a file without a name, so that a killed process leaves no decrypted snapshot behind. It prefers
// dir, because the temporary directory may be in memory.
func createUnnamed(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, "etcdplay-")
	if err != nil {
		file, err = os.CreateTemp("", "etcdplay-")
	}
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
