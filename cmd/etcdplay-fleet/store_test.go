package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"

	"go.temporal.io/api/serviceerror"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
)

func TestStore(t *testing.T) {
	var kept []byte
	var answers []error // of the next heartbeats
	takeOver := func() *store {
		s := &store{send: func(_ context.Context, _ fleet.Outcome, journal []byte) (err error) {
			if len(answers) > 0 {
				err, answers = answers[0], answers[1:]
				return err
			}
			kept = bytes.Clone(journal)
			return nil
		}}
		if err := s.load(kept); err != nil {
			t.Fatal(err)
		}
		return s
	}
	check := func(s *store, payload string, wantErr error, want string) {
		t.Helper()
		err := s.append([]byte(payload))
		got, unpackErr := unpackJournal(kept)
		if !errors.Is(err, wantErr) || unpackErr != nil || fmt.Sprintf("%s", got) != want {
			t.Fatalf("got %v and the journal %s, %v; want %v and %s", err, got, unpackErr, wantErr, want)
		}
	}
	s, refused := takeOver(), serviceerror.NewNotFound("timed out")
	answers = []error{serviceerror.NewUnavailable("away")}
	check(s, "1", nil, "[1]")
	answers = []error{refused}
	check(s, "2", refused, "[1]")
	check(s, "3", refused, "[1]")

	s = takeOver()
	check(s, "4", nil, "[1 4]")
	large := make([]byte, maxPayload)
	rand.Read(large)
	check(s, fmt.Sprintf("%x", large), errTooLarge, "[1 4]")
	if _, journal := s.read(); !bytes.Equal(journal, kept) {
		t.Error("the store has kept a part of what it refused")
	}
}
