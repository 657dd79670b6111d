package privateetcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/etcdplay/etcdplay/engine/scratch"
)

// Socket is the name of a socket. etcd wants the form HOST:PORT.
type Socket string

const (
	Clients Socket = "clients:0" // gRPC; it answers only with a quorum
	Metrics Socket = "metrics:0" // HTTP
)

// sockets is etcd's working directory.
type sockets struct {
	dir    *scratch.Dir
	opened *os.File
}

// openSockets creates the directory beside the data. Where sockets are not possible, as on a network share or below a
// long path on macOS, it uses the directory for temporary files.
func openSockets(beside string) (*sockets, error) {
	s, err := openSocketsIn(beside)
	if err == nil {
		return s, nil
	}
	s, errTemp := openSocketsIn(os.TempDir())
	if errTemp != nil {
		return nil, fmt.Errorf("cannot create a Unix socket for a private etcd: %w, and %w. Set TMPDIR to a directory on a local disk", err, errTemp)
	}
	return s, nil
}

func openSocketsIn(parent string) (_ *sockets, err error) {
	s := &sockets{}
	if s.dir, err = scratch.New(parent, "sockets"); err != nil {
		return nil, err
	}
	var probe net.Listener
	if s.opened, err = os.Open(s.dir.Path); err == nil {
		probe, err = net.Listen("unix", s.locate(Clients))
	}
	if err == nil {
		err = probe.Close() // which removes the socket
	}
	if err != nil {
		_ = s.close() // err says more
		return nil, err
	}
	return s, nil
}

func (s *sockets) close() error { return errors.Join(s.opened.Close(), s.dir.Close()) }

// Dialer returns a function that connects to a socket of the etcd, until that is stopped.
func (e *Etcd) Dialer(socket Socket) func(context.Context) (net.Conn, error) {
	address := e.sockets.locate(socket)
	return func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "unix", address) }
}
