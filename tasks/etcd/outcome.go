package etcd

import (
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// outcome is what the error of a membership change proves about its effect.
type outcome int

const (
	// outcomeUnknown proves nothing: the change may have happened, or may still happen.
	outcomeUnknown outcome = iota
	// outcomeRefused proves that this request had no effect and will have none.
	outcomeRefused
	// outcomeDoneEarlier proves that this request had no effect, probably because an
	// earlier one already had it.
	outcomeDoneEarlier
	// outcomeUnhealthy is a temporary refusal: the members have not been connected for 5 s.
	outcomeUnhealthy
	// outcomeLearnerBehind is a refusal because the learner has not caught up.
	outcomeLearnerBehind
	// outcomeNotSent proves that the request was not sent, because no connection was made.
	outcomeNotSent
)

// classifyError says what the error of a membership change proves. An unknown error
// proves nothing.
func classifyError(err error) outcome {
	var d *dialError
	switch {
	case CredentialsRefused(err):
		return outcomeRefused
	case errors.As(err, &d):
		return outcomeNotSent
	}
	// These are the servers' texts. Their gRPC codes are ambiguous: "unhealthy cluster"
	// has the code of a lost connection.
	proofs := []struct {
		part string
		outcome
	}{
		{"etcdserver: unhealthy cluster", outcomeUnhealthy},
		{"learner member which is in sync with leader", outcomeLearnerBehind},
		{"not enough started members", outcomeRefused},
		{"too many learner members", outcomeRefused},
		{"can only promote a learner member", outcomeRefused},
		{"etcdserver: member not found", outcomeRefused},
		{"bad leader transferee", outcomeRefused},
		{"given member URLs are invalid", outcomeRefused},
		{"permission denied", outcomeRefused},
		{"invalid auth token", outcomeRefused},
		{"user name is empty", outcomeRefused},
		{"user name not found", outcomeRefused},
		{"authentication failed", outcomeRefused},
		{"authentication is not enabled", outcomeRefused},
		{"revision of auth store is old", outcomeRefused},
		{"rpc not supported for learner", outcomeRefused},
		{"no address available", outcomeNotSent},
		{"there is no connection available", outcomeNotSent},
		{"Error while dialing", outcomeNotSent},
		{"authentication handshake failed", outcomeNotSent},
		{"error reading server preface", outcomeNotSent},
		{"URL scheme must be", outcomeRefused},
		{"URL must not contain", outcomeRefused},
		{"Peer URLs already exists", outcomeDoneEarlier},
		{"member ID already exist", outcomeDoneEarlier},
	}
	text := rpctypes.ErrorDesc(err)
	for _, p := range proofs {
		if strings.Contains(text, p.part) {
			return p.outcome
		}
	}
	return outcomeUnknown
}
