package conn

import "fmt"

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
