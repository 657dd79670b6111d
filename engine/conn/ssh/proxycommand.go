package ssh

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
)

// startProxyCommand runs the ProxyCommand of a client configuration, as ssh does. Its
// stdin and stdout are the connection to addr.
func startProxyCommand(command, addr string) (net.Conn, error) {
	cmd := lastingCommand(cmp.Or(os.Getenv("SHELL"), "/bin/sh"), "-c", "exec "+command)
	said := new(lockedBuffer)
	cmd.Stderr = said
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, outW, err := os.Pipe() // so that Wait does not close what is still being read
	if err != nil {
		return nil, err
	}
	cmd.Stdout = outW
	err = cmd.Start()
	outW.Close()
	if err != nil {
		out.Close()
		return nil, fmt.Errorf("ProxyCommand: %w", err)
	}
	end := &proxyEnd{said, make(chan struct{})}
	go func() {
		_ = cmd.Wait() // its stderr has the reason
		close(end.ended)
	}()
	p := &remoteProcess{stdin: &proxyInput{in, end}, stdout: &proxyOutput{out, end}, close: func() error {
		in.Close()
		_ = cmd.Process.Kill() // it may have ended by itself
		return out.Close()
	}}
	return newDeadlineConn(&pipeConn{remoteProcess: p, addr: addr}), nil
}

// proxyEnd is the end of a ProxyCommand, and what the command has said.
type proxyEnd struct {
	said  *lockedBuffer
	ended chan struct{}
}

// explain adds to err what the command has said. The command has closed its side, and is ending.
func (e *proxyEnd) explain(err error) error {
	select {
	case <-e.ended:
	case <-time.After(time.Second): // unless it has only closed its side
	}
	if text := prose.OneLine(e.said.String()); text != "" {
		return fmt.Errorf("ProxyCommand: %s: %w", text, err)
	}
	return err
}

// proxyOutput is the stdout of a ProxyCommand.
type proxyOutput struct {
	io.Reader
	end *proxyEnd
}

func (o *proxyOutput) Read(p []byte) (int, error) {
	n, err := o.Reader.Read(p)
	if errors.Is(err, io.EOF) {
		err = o.end.explain(err)
	}
	return n, err
}

// proxyInput is the stdin of a ProxyCommand. A command that fails at once may close it before
// anything is read.
type proxyInput struct {
	io.WriteCloser
	end *proxyEnd
}

func (i *proxyInput) Write(p []byte) (int, error) {
	n, err := i.WriteCloser.Write(p)
	if err != nil {
		err = i.end.explain(err)
	}
	return n, err
}
