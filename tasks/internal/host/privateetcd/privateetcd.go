// Package privateetcd starts an etcd on a copy of a cluster's data, which only the account that has started it can reach.
// It listens on nothing but Unix sockets in a directory of that account. The package must not know why the etcd is
// started, and it never runs a script. Begin reading at Start.
package privateetcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdbinary"
)

// The member's name and peer URL. Data that is restored for a private etcd must have these.
const (
	Name    = "private"
	PeerURL = "unix://localhost:1"
)

// builtInVerb turns the process into the etcd that is built in. Its request is the flags.
const builtInVerb = "private-etcd"

// Options says what is started.
type Options struct {
	Binary string // absolute; "" for the etcd that is built in
	Dir    string // absolute: a directory that no other account can change
	Data   string // the name of the data directory in Dir
	Flags  []string
	// Owner is set for data that still has the ID and the peers of a real member, in whose name etcd would vote. It then
	// gets a network namespace without any connection. Root runs it as this owner of the data.
	Owner *syscall.Credential
}

// Etcd is a running private etcd. It must be stopped.
type Etcd struct {
	cmd     *exec.Cmd
	sockets *sockets
	output  bytes.Buffer
	ended   chan struct{}
}

// Start starts an etcd, which is killed when ctx or this process ends. It does not wait until etcd serves.
func Start(ctx context.Context, o Options) (_ *Etcd, err error) {
	e := &Etcd{ended: make(chan struct{})}
	if e.sockets, err = openSockets(o.Dir); err != nil {
		return nil, err
	}
	if err = e.start(ctx, o); err != nil {
		return nil, errors.Join(err, e.sockets.close())
	}
	go func() {
		_ = e.cmd.Wait() // Stop returns the result
		close(e.ended)
	}()
	return e, nil
}

func (e *Etcd) start(ctx context.Context, o Options) (err error) {
	if o.Binary != "" {
		e.cmd = exec.CommandContext(ctx, o.Binary, o.listFlags()...)
		onhost.EndWithParent(e.cmd)
	} else if e.cmd, err = onhost.Prepare(ctx, builtInVerb, o.listFlags()); err != nil {
		return err
	}
	e.cmd.Dir, e.cmd.Env, e.cmd.Stdout, e.cmd.Stderr = e.sockets.dir.Path, environment(), &e.output, &e.output
	if o.Owner != nil {
		if err := isolate(e.cmd, *o.Owner); err != nil {
			return err
		}
	}
	return e.cmd.Start()
}

// listFlags has no quota, and short timeouts, since a member without peers has nobody to wait for.
func (o Options) listFlags() []string {
	return slices.Concat([]string{
		"--name=" + Name, "--data-dir=" + o.Dir + "/" + o.Data, "--initial-cluster=" + Name + "=" + PeerURL,
		"--listen-peer-urls=" + PeerURL, "--initial-advertise-peer-urls=" + PeerURL,
		"--listen-client-urls=unix://" + string(Clients), "--advertise-client-urls=unix://" + string(Clients),
		"--listen-metrics-urls=unix://" + string(Metrics), "--enable-grpc-gateway=false",
		"--quota-backend-bytes=-1", "--heartbeat-interval=10", "--election-timeout=100", "--logger=zap", "--log-level=error",
	}, o.Flags)
}

// environment has none of the operator's ETCD_ variables, which may name a real member's directories and ports. On
// other processors than amd64, etcd 3.4 runs only with their name in ETCD_UNSUPPORTED_ARCH.
func environment() []string { return []string{"ETCD_UNSUPPORTED_ARCH=" + runtime.GOARCH} }

// Ended is closed when etcd has ended.
func (e *Etcd) Ended() <-chan struct{} { return e.ended }

// End is how an etcd has ended.
type End struct {
	*os.ProcessState // Exited is false if it was killed
	Output           []byte
}

// Stop kills etcd if it still runs, and waits for its end. It may be called several times, but not concurrently.
func (e *Etcd) Stop() End {
	_ = e.cmd.Process.Kill() // it may have ended
	<-e.ended
	if e.sockets != nil {
		_ = e.sockets.close() // nothing listens there any more
		e.sockets = nil
	}
	return End{e.cmd.ProcessState, e.output.Bytes()}
}

// ReadVersion returns the version of an etcd binary, such as 3.6.16.
func ReadVersion(ctx context.Context, binary string) (string, error) {
	if !etcdbinary.Is(binary) {
		return "", fmt.Errorf("%s is not an etcd binary. A script is never run, since it could start a real member", binary)
	}
	cmd := exec.CommandContext(ctx, binary, "--version")
	cmd.Env = environment()
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", binary, err)
	}
	_, rest, found := strings.Cut(string(out), "etcd Version: ")
	if !found {
		return "", fmt.Errorf("%s is not etcd's server", binary)
	}
	version, _, _ := strings.Cut(rest, "\n")
	return version, nil
}
