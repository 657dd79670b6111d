package ssh

import (
	"context"
	"io"
	"net"
	"time"
)

// transport makes the connection to one host. Its methods may be called by many
// goroutines. If there is no connection, or it was lost, they connect first.
type transport interface {
	// startCommand starts a command line with the login shell of the user. The error is
	// errNoSession, at once or from the shell, if the server allows no further session.
	startCommand(ctx context.Context, line string) (*remoteProcess, error)
	// dial connects to an address as seen from the host.
	dial(ctx context.Context, addr string) (net.Conn, error)
	close() error
}

// remoteProcess is a program that runs on the host.
type remoteProcess struct {
	stdin          io.WriteCloser
	stdout, stderr io.Reader
	close          func() error  // may be called more than once, and while the streams are in use
	trip           time.Duration // of a request and its answer, when it was started; zero if that is not known
}

// connectionLostError says that the connection ended during an operation.
type connectionLostError struct{ err error }

func (e *connectionLostError) Error() string { return "the connection was lost: " + e.err.Error() }
func (e *connectionLostError) Unwrap() error { return e.err }
