package save

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
)

// A relay is a process on the member's host that reads the snapshot there, and sends it on with zstd, which is several
// times as fast as etcd's gzip. It leaves no file. A command cannot stream its output, so the relay listens on loopback,
// where this machine reaches it through SSH. Other users of the host can reach that port too. So the relay first sends
// its greeting, and sends nothing more until it has got the ticket. Then follow the size, and the compressed snapshot.

// relayRequest is the request of the verb snapshot-relay. All of it is secret.
type relayRequest struct {
	Source   direct.Source `json:"source"`
	Address  string        `json:"address"`
	Greeting string        `json:"greeting"`
	Ticket   string        `json:"ticket"`
	relayOrder
}

// relayOrder says how a relay keeps the snapshot from filling the member's quota.
type relayOrder struct {
	// StoresFirst has the relay receive the whole snapshot into a file without a name, before it sends anything.
	// The member is then free again sooner, however slow the line is.
	StoresFirst bool         `json:"stores_first,omitempty"`
	Quota       int64        `json:"quota,omitempty"` // with StoresFirst
	Permit      heavy.Permit `json:"permit"`          // without

	isNeeded bool // for the quota, so also on this machine, where compressing gains nothing
}

const (
	// relayPatience is how long this machine tries to reach the host, and then the relay. The relay waits twice as long,
	// so that nobody can take over its port meanwhile.
	relayPatience = 10 * time.Second
	relayWindow   = 1 << 20 // bytes that zstd looks back
	relayBlock    = 256 << 10
)

// findHostOf returns the name of the inventory's host that has a client URL; "" if it is not known.
func findHostOf(c engine.Cluster, endpoint string) string {
	if i := slices.Index(c.Endpoints, endpoint); i >= 0 && len(c.Endpoints) == len(c.Members) {
		return c.Members[i]
	}
	hostnameOf := func(text string) string {
		if u, err := url.Parse(text); err == nil {
			return u.Hostname()
		}
		return text
	}
	for _, host := range c.Members {
		if slices.ContainsFunc(c.PeerURLs[host], func(peer string) bool { return hostnameOf(peer) == hostnameOf(endpoint) }) {
			return host
		}
	}
	return ""
}

// relayThroughHost returns the way to the snapshot of the member at an endpoint through a relay on its host.
func relayThroughHost(l engine.Look, endpoint, clusterID string) func(context.Context, relayOrder) (heavy.Stream, error) {
	return func(ctx context.Context, order relayOrder) (_ heavy.Stream, err error) {
		defer func() {
			if err != nil && !order.StoresFirst {
				l.Say("cannot get the snapshot through the member's host (%v); asking the member directly", err)
			}
		}()
		host, err := connectForRelay(ctx, l, endpoint)
		if err != nil {
			return nil, err
		}
		tool, err := onhost.Find(ctx, host)
		if err != nil {
			return nil, err
		}
		if tool.Here && !order.isNeeded {
			return nil, errors.New("the member is on this machine")
		}
		onHost := l
		onHost.Host = host
		from, err := direct.Of(ctx, onHost, endpoint)
		if err != nil {
			return nil, err
		}
		from.ClusterID = clusterID
		if order.StoresFirst {
			l.Say("saving the snapshot on %s first, because its database is near the quota", host.Name())
		} else {
			l.Say("compressing the snapshot on %s", host.Name())
		}
		return startRelay(ctx, host, tool, from, order)
	}
}

// connectForRelay returns the host of an endpoint, if connections can be forwarded through it.
func connectForRelay(ctx context.Context, l engine.Look, endpoint string) (conn.Reader, error) {
	name := findHostOf(l.Cluster, endpoint)
	u, err := url.Parse(endpoint)
	if name == "" || l.At == nil || err != nil {
		return nil, errors.New("the member's host is not known")
	}
	ctx, cancel := context.WithTimeout(ctx, relayPatience)
	defer cancel()
	host, err := l.At(ctx, name)
	if err != nil {
		return nil, err
	}
	address, err := route.Of(l).AddressFrom(ctx, name, endpoint)
	if err != nil {
		return nil, err
	}
	forwarded, err := host.Dial(route.WithoutRelay(ctx), cmp.Or(address, u.Host))
	if err != nil {
		return nil, err
	}
	return host, forwarded.Close()
}

// startRelay starts a relay, which ends with ctx, and connects to it.
func startRelay(ctx context.Context, host conn.Reader, tool *onhost.Tool, from direct.Source, order relayOrder) (heavy.Stream, error) {
	if err := tool.Hold(ctx, host); err != nil {
		return nil, err
	}
	const firstPort, ports = 61000, 4000 // above those that Linux gives to outgoing connections
	q := relayRequest{Source: from, Address: fmt.Sprint("127.0.0.1:", firstPort+mathrand.IntN(ports)), Greeting: rand.Text(), Ticket: rand.Text(), relayOrder: order}
	running, fail := context.WithCancelCause(ctx)
	go func() {
		if err := tool.AskWithSecrets(running, host, "snapshot-relay", q, &struct{}{}); err != nil {
			fail(err)
		}
	}()
	line, size, err := q.dial(running, host)
	if err != nil {
		fail(err)
		return nil, context.Cause(running)
	}
	unpacked, err := zstd.NewReader(line, zstd.WithDecoderMaxWindow(relayWindow))
	if err != nil {
		fail(err)
		return nil, err
	}
	left := size
	return func() ([]byte, int64, error) {
		if left == 0 {
			unpacked.Close()
			_ = line.Close() // all has arrived
			return nil, 0, io.EOF
		}
		block := make([]byte, min(left, relayBlock))
		if _, err := io.ReadFull(unpacked, block); err != nil {
			fail(fmt.Errorf("the relay has ended %d bytes early: %v", left, err)) // it must not count as io.EOF
			unpacked.Close()
			return nil, 0, context.Cause(running)
		}
		left -= int64(len(block))
		return block, left, nil
	}, nil
}

// dial connects to the relay once it listens, and returns the size of the snapshot. The connection ends with ctx.
func (q relayRequest) dial(ctx context.Context, host conn.Reader) (line net.Conn, size int64, err error) {
	for deadline := time.Now().Add(relayPatience); ; {
		if line, err = host.Dial(ctx, q.Address); err == nil {
			tried := line
			context.AfterFunc(ctx, func() { _ = tried.Close() }) // this only ends a read
			if err = expectWord(line, q.Greeting); err == nil {
				break
			}
			_ = line.Close() // it is not the relay, or OpenSSH has only now found that nothing listens
		}
		if time.Now().After(deadline) || !engine.Sleep(ctx, 20*time.Millisecond) {
			return nil, 0, fmt.Errorf("the relay cannot be reached: %v", err)
		}
	}
	if _, err := io.WriteString(line, q.Ticket); err != nil {
		return nil, 0, err
	}
	if err := binary.Read(line, binary.BigEndian, &size); err != nil {
		engine.Sleep(ctx, time.Second) // the answer of the verb says why, and ends ctx
		return nil, 0, fmt.Errorf("the relay has sent nothing: %v", err)
	}
	return line, size, nil
}

// expectWord returns an error unless the other side sends this word soon. SSH's connections have no deadlines.
func expectWord(line net.Conn, word string) error {
	timer := time.AfterFunc(relayPatience/2, func() { _ = line.Close() }) // this only ends the read
	defer timer.Stop()
	got := make([]byte, len(word))
	if _, err := io.ReadFull(line, got); err != nil {
		return err
	}
	if subtle.ConstantTimeCompare(got, []byte(word)) != 1 {
		return errors.New("another program has answered")
	}
	return nil
}
