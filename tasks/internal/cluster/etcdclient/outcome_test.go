package etcdclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestOutcomeOf(t *testing.T) {
	for _, c := range []struct {
		err  error
		want Outcome
	}{
		{rpctypes.ErrUnhealthy, outcomeUnhealthy},
		{rpctypes.ErrGRPCUnhealthy, outcomeUnhealthy},
		{rpctypes.ErrMemberNotEnoughStarted, OutcomeRefused},
		{rpctypes.ErrTooManyLearners, OutcomeRefused},
		{rpctypes.ErrMemberLearnerNotReady, OutcomeLearnerBehind},
		{rpctypes.ErrMemberNotLearner, OutcomeRefused},
		{rpctypes.ErrMemberNotFound, OutcomeRefused},
		{rpctypes.ErrMemberBadURLs, OutcomeRefused},
		{rpctypes.ErrPermissionDenied, OutcomeRefused},
		{rpctypes.ErrUserEmpty, OutcomeRefused},
		{rpctypes.ErrInvalidAuthToken, OutcomeRefused},
		{rpctypes.ErrPeerURLExist, outcomeDoneEarlier},
		{rpctypes.ErrMemberExist, outcomeDoneEarlier},
		{rpctypes.ErrTimeout, OutcomeUnknown},
		{rpctypes.ErrNoLeader, OutcomeUnknown},
		{rpctypes.ErrLeaderChanged, OutcomeUnknown},
		{rpctypes.ErrStopped, OutcomeUnknown},
		{context.DeadlineExceeded, OutcomeUnknown},
		{context.Canceled, OutcomeUnknown},
		{status.Error(codes.Unavailable, "error reading from server: EOF"), OutcomeUnknown},
		{status.Error(codes.Unavailable, "transport is closing"), OutcomeUnknown},
		{status.Error(codes.Unavailable, `connection error: desc = "transport: Error while dialing: dial tcp 127.0.0.1:1: connect: connection refused"`), OutcomeNotSent},
		{&DialError{syscall.ECONNREFUSED}, OutcomeNotSent},
		{fmt.Errorf("wrapped: %w", &DialError{io.EOF}), OutcomeNotSent},
		{errors.New("something new"), OutcomeUnknown},
	} {
		if got := ClassifyError(c.err); got != c.want {
			t.Errorf("%v: got %d, want %d", c.err, got, c.want)
		}
	}
}
