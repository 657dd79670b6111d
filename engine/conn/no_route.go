package conn

import (
	"fmt"
	"strings"
)

// IsPortRefused reports whether a dial has failed with "connection refused". It compares the text, because sshd
// sends nothing else about a forwarded connection.
func IsPortRefused(err error) bool {
	return err != nil && strings.Contains(strings.ToLower(err.Error()), "connection refused")
}

// NoRouteError says that the sshd of a member's host prohibits forwarding, and that no other route leads to the
// member's address. It wraps ErrNoForwarding.
type NoRouteError struct {
	Host, Address string
	// IsClosed says that the host has shown that nothing listens on the port. Otherwise a member may well serve there.
	IsClosed bool
}

func (e *NoRouteError) Error() string {
	text := fmt.Sprintf("the sshd of %s prohibits forwarding, and no other route leads to %s", e.Host, e.Address)
	if e.IsClosed {
		text += ", where nothing listens now"
	}
	return text
}

func (e *NoRouteError) Unwrap() error { return ErrNoForwarding }
