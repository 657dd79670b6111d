package onhost

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// relayVerb makes TCP connections for the etcdplay that has started it, which decides what may be dialled. It has no
// request and no answer. After one byte on stdin, it speaks SSH's protocol on stdin and stdout, because that carries many
// connections, each with its own flow control. It listens nowhere, writes no file, and ends with its stdin.
// A session for each connection would run sudo each time, and exceed sshd's MaxSessions.
const relayVerb = "relay"

// RelayCommand returns the command of a relay, for the method StartRelay of an SSH host. It sends the binary if the host
// does not have it, and installs nothing.
func RelayCommand(ctx context.Context, r conn.Reader) ([]string, error) {
	t, err := Find(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := t.Hold(ctx, r); err != nil {
		return nil, err
	}
	return t.commandFor(relayVerb), nil
}

// serveRelay returns when stdin or ctx has ended.
func serveRelay(ctx context.Context, stdin io.Reader, stdout io.Writer) error {
	if _, err := io.ReadFull(stdin, make([]byte, 1)); err != nil {
		return err
	}
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return err
	}
	config := &ssh.ServerConfig{NoClientAuth: true} // sshd has authenticated the owner of stdin
	config.AddHostKey(signer)
	_, channels, requests, err := ssh.NewServerConn(stdioConn{in: stdin, out: stdout}, config)
	if err != nil {
		return err
	}
	go ssh.DiscardRequests(requests)
	for {
		select {
		case <-ctx.Done():
			return nil
		case request, isOpen := <-channels:
			if !isOpen {
				return nil
			}
			go relayConnection(ctx, request)
		}
	}
}

// relayConnection serves one request, as in RFC 4254, section 7.2. It ignores errors of the channel, since the client
// sees them too.
func relayConnection(ctx context.Context, request ssh.NewChannel) {
	var to struct {
		Host   string
		Port   uint32
		Origin []byte `ssh:"rest"`
	}
	if request.ChannelType() != "direct-tcpip" || ssh.Unmarshal(request.ExtraData(), &to) != nil {
		_ = request.Reject(ssh.UnknownChannelType, "the relay only makes TCP connections")
		return
	}
	target, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(to.Host, fmt.Sprint(to.Port)))
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		err = call.Err // the same words as sshd's
	}
	if err != nil {
		_ = request.Reject(ssh.ConnectionFailed, err.Error())
		return
	}
	defer target.Close()
	channel, requests, err := request.Accept()
	if err != nil {
		return
	}
	defer channel.Close()
	go ssh.DiscardRequests(requests)
	go func() {
		_, _ = io.Copy(target, channel)
		target.Close()
	}()
	_, _ = io.Copy(channel, target)
}

// stdioConn has the methods of a net.Conn that package ssh calls.
type stdioConn struct {
	net.Conn
	in  io.Reader
	out io.Writer
}

func (c stdioConn) Read(p []byte) (int, error)  { return c.in.Read(p) }
func (c stdioConn) Write(p []byte) (int, error) { return c.out.Write(p) }
func (stdioConn) Close() error                  { return nil }
func (stdioConn) LocalAddr() net.Addr           { return &net.UnixAddr{} }
func (stdioConn) RemoteAddr() net.Addr          { return &net.UnixAddr{} }
