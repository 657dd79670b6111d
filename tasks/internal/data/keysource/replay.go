package keysource

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// replay reads the recorded changes of a pattern in their order, each once. It builds no snapshot.
type replay struct {
	*Recording
	until int64
	// visit gets each change. The name and the value are valid only during the call.
	visit func(r keyset.Row, value []byte) error
	// pass gets each revision, also if the pattern selects none of its changes. It may be nil.
	pass func(segment.Revision)

	spans  []keyset.Span // that were read
	unread error         // why the first recorded revision that could not be read is missing
}

// readAll reads whatever is recorded after a revision, and goes on after gaps and damage.
func (p *replay) readAll(ctx context.Context, after int64) error {
	for after < p.until {
		reached, err := p.follow(ctx, after)
		if err != nil {
			return err
		}
		after = p.until
		for _, r := range p.ranges {
			for _, n := range r.Segments {
				if n.After > reached {
					after = min(after, n.After)
				}
			}
		}
	}
	return nil
}

// follow reads the revisions after one for as long as any chain has the next.
func (p *replay) follow(ctx context.Context, after int64) (reached int64, err error) {
	reached = after
	var problem error
	stuckAt := map[segment.Chain]int64{}
	for i := 0; i < len(p.ranges) && reached < p.until; i++ {
		r := p.ranges[i]
		hasNext := r.After <= reached && reached < r.Last
		if !hasNext || stuckAt[r.Chain] == reached {
			continue
		}
		p.opener.Look.Say("reading the continuous backup after revision %d", reached)
		end := min(r.Last, p.until)
		problem, err = p.opener.account.ReadChain(ctx, p.opener.Look, r.Chain, reached, func(h segment.Header, compressed []byte) (bool, error) {
			wanted := keyset.Span{After: reached, Last: min(h.Last, end)}
			reached = wanted.Last
			return reached < end, p.readPart(compressed, wanted)
		})
		if err != nil {
			return reached, err
		}
		stuckAt[r.Chain] = reached
		i = -1 // a range that was passed over may go on from here
	}
	if problem != nil {
		p.unread = cmp.Or(p.unread, fmt.Errorf("the continuous backup cannot be read after revision %d: %w", reached, problem))
	}
	if reached > after {
		p.spans = append(p.spans, keyset.Span{After: after, Last: reached})
	}
	return reached, nil
}

func (p *replay) readPart(compressed []byte, wanted keyset.Span) error {
	if wanted.After == wanted.Last {
		return nil
	}
	var revision segment.Revision
	for record, err := range segment.ReadRecords(bytes.NewReader(compressed)) {
		if err == nil && record.Kind == segment.RevisionKind {
			revision, err = segment.Decode[segment.Revision](record)
		}
		if err != nil {
			return fmt.Errorf("the segment with %s is not what a recorder stores, although it matches its checksum: %w", wanted, err)
		}
		if !wanted.Has(revision.Number) {
			continue
		}
		if err := p.readRecord(record, revision); err != nil {
			return err
		}
	}
	return nil
}

func (p *replay) readRecord(record segment.Record, revision segment.Revision) error {
	// The fields of an mvccpb.KeyValue. To unmarshal it would copy every value.
	const name, created, version, value, lease = 1, 2, 4, 5, 6
	r := keyset.Row{Revision: revision.Number, Arrived: revision.Arrived, Late: revision.IsLate()}
	switch record.Kind {
	case segment.RevisionKind:
		if p.pass != nil {
			p.pass(revision)
		}
	case segment.DeletionKind:
		r.Name, r.Deleted = record.Body, true
	case segment.PutKind:
		r.Name = keyset.FindField(record.Body, name)
	}
	switch {
	case r.Name == nil, !p.opener.Pattern.Matches(r.Name):
		return nil
	case r.Deleted:
		return p.visit(r, nil)
	}
	r.Created = keyset.FindNumber(record.Body, created)
	r.Version = keyset.FindNumber(record.Body, version)
	r.Leased = keyset.FindNumber(record.Body, lease) != 0
	return p.visit(r, keyset.FindField(record.Body, value))
}
