package main

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
)

// store is the second copy of a run's journal: the details of its activity's heartbeat. Temporal writes
// them to its database before it answers, and refuses them from an attempt that it has given up. So a
// worker that has lost a run cannot record another intent. The heartbeat of package activity would not
// do: it is throttled, and does not wait.
type store struct {
	// send is a heartbeat with these details.
	send func(ctx context.Context, progress fleet.Outcome, journal []byte) error

	mu        sync.Mutex
	progress  fleet.Outcome
	packed    bytes.Buffer  // the payloads as lines, compressed, flushed after each
	packer    *flate.Writer // to packed
	confirmed time.Time     // when the last heartbeat that was accepted began
	failure   error         // nothing is sent after it
}

// errTooLarge fails the run. Another worker would get the same error.
var errTooLarge = errors.New("the run journal is too large for Temporal; make the tasks print less, or run the fleet without --temporal")

// load begins the store with the journal of earlier attempts.
func (s *store) load(journal []byte) error {
	payloads, err := unpackJournal(journal)
	s.packer, _ = flate.NewWriter(&s.packed, flate.DefaultCompression) // the level is valid
	s.confirmed = time.Now()
	for _, payload := range payloads {
		s.pack(payload)
	}
	return err
}

func (s *store) pack(payload []byte) {
	// A buffer never fails.
	_, _ = fmt.Fprintf(s.packer, "%s\n", payload)
	_ = s.packer.Flush()
	s.progress.Note = cmp.Or(fleet.DescribeProgress(payload), s.progress.Note)
	var head struct{ ID string } // the first line of a journal has the ID of the run
	if s.progress.Run == "" && json.Unmarshal(payload, &head) == nil && engine.IsRunID(head.ID) {
		s.progress.Run = head.ID
	}
}

func unpackJournal(journal []byte) (payloads []json.RawMessage, err error) {
	text, err := io.ReadAll(flate.NewReader(bytes.NewReader(journal)))
	if !errors.Is(err, io.ErrUnexpectedEOF) { // the stream is never closed
		return nil, fmt.Errorf("the run journal at Temporal is damaged: %v", err)
	}
	for line := range bytes.Lines(text) {
		payloads = append(payloads, bytes.TrimSuffix(line, []byte("\n")))
	}
	return payloads, nil
}

// append adds a payload, and waits until Temporal has it. With nil, it only confirms that this worker
// still has the run. While the server is unavailable it tries again, for up to fleet.Patience.
func (s *store) append(payload []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if payload != nil && s.failure == nil {
		before := s.packed.Len()
		s.pack(payload)
		if s.packed.Len() > maxPayload {
			s.packed.Truncate(before)
			s.failure = errTooLarge
		}
	}
	if s.failure != nil {
		return s.failure
	}
	ctx, cancel := context.WithDeadline(context.Background(), s.confirmed.Add(fleet.Patience))
	defer cancel()
	for {
		began := time.Now()
		s.failure = s.send(ctx, s.progress, s.packed.Bytes())
		if s.failure == nil {
			s.confirmed = began
		}
		if !isUnavailable(s.failure) || !engine.Sleep(ctx, 200*time.Millisecond) {
			return s.failure
		}
	}
}

// read returns the ID of the run, "" if it has not begun, and its journal.
func (s *store) read() (run string, journal []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.progress.Run, bytes.Clone(s.packed.Bytes())
}
