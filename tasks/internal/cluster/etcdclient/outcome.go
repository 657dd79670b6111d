package etcdclient

import (
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
)

// Outcome is what the error of a membership change proves about its effect.
type Outcome int

const (
	// OutcomeUnknown proves nothing: the change may have happened, or may still happen.
	OutcomeUnknown Outcome = iota
	// OutcomeRefused proves that this request had no effect and will have none.
	OutcomeRefused
	// outcomeDoneEarlier proves that this request had no effect, probably because an
	// earlier one already had it.
	outcomeDoneEarlier
	// outcomeUnhealthy is a temporary refusal: the members have not been connected for 5 s.
	outcomeUnhealthy
	// OutcomeLearnerBehind is a refusal because the learner has not caught up.
	OutcomeLearnerBehind
	// OutcomeNotSent proves that the request was not sent, because there was no connection to the right cluster.
	OutcomeNotSent
)

// ClassifyError says what the error of a membership change proves. An unknown error
// proves nothing.
func ClassifyError(err error) Outcome {
	switch {
	case CredentialsRefused(err):
		return OutcomeRefused
	case errors.As(err, new(*DialError)), errors.As(err, new(*binding.UnsentError)):
		return OutcomeNotSent
	}
	// These are the servers' texts. Their gRPC codes are ambiguous: "unhealthy cluster"
	// has the code of a lost connection.
	proofs := []struct {
		part string
		Outcome
	}{
		{"etcdserver: unhealthy cluster", outcomeUnhealthy},
		{"learner member which is in sync with leader", OutcomeLearnerBehind},
		{"not enough started members", OutcomeRefused},
		{"too many learner members", OutcomeRefused},
		{"can only promote a learner member", OutcomeRefused},
		{"etcdserver: member not found", OutcomeRefused},
		{"bad leader transferee", OutcomeRefused},
		{"given member URLs are invalid", OutcomeRefused},
		{"permission denied", OutcomeRefused},
		{"invalid auth token", OutcomeRefused},
		{"user name is empty", OutcomeRefused},
		{"user name not found", OutcomeRefused},
		{"authentication failed", OutcomeRefused},
		{"authentication is not enabled", OutcomeRefused},
		{"revision of auth store is old", OutcomeRefused},
		{"rpc not supported for learner", OutcomeRefused},
		{"no address available", OutcomeNotSent},
		{"there is no connection available", OutcomeNotSent},
		{"Error while dialing", OutcomeNotSent},
		{"authentication handshake failed", OutcomeNotSent},
		{"error reading server preface", OutcomeNotSent},
		{"URL scheme must be", OutcomeRefused},
		{"URL must not contain", OutcomeRefused},
		{"Peer URLs already exists", outcomeDoneEarlier},
		{"member ID already exist", outcomeDoneEarlier},
	}
	text := rpctypes.ErrorDesc(err)
	for _, p := range proofs {
		if strings.Contains(text, p.part) {
			return p.Outcome
		}
	}
	return OutcomeUnknown
}
