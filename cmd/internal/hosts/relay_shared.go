package hosts

import (
	"context"
	"net"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Sending the binary takes most of the time of a short command, so one host's relay is tried for all members first.

// nextCandidateAfter is how long the start of the shared relay may take before another host is tried too. The disk of
// the first host may hang. This is enough for a slow link, and leaves a check the time for a second start.
const nextCandidateAfter = 25 * time.Second

// sharesRelay is true for commands that only read or back up. In a job that changes the cluster, the loss of one host
// must not cut the connections to all members.
func (p *Pool) sharesRelay() bool { return p.KeysApart || p.AvoidsRefused }

// startSharedRelay returns the start of the shared relay, or begins it on this host.
func (p *Pool) startSharedRelay(host *ssh.Host) *relayStart {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sharedRelay == nil {
		p.sharedRelay = &relayStart{done: make(chan struct{})}
		p.routes.NoteRelayStart(p.sharedRelay.done)
		go p.chooseSharedRelay(p.sharedRelay, host)
	}
	return p.sharedRelay
}

// chooseSharedRelay gives shared the result of the start that ends first. It tries at most two hosts, because the delay
// may also be that of a slow link.
func (p *Pool) chooseSharedRelay(shared *relayStart, host *ssh.Host) {
	defer close(shared.done)
	chosen := p.startRelay(host, nil)
	second := chosen
	select {
	case <-chosen.done:
	case <-time.After(nextCandidateAfter):
		if other := p.findCandidate(host); other != nil {
			second = p.startRelay(other, nil)
		}
	}
	select {
	case <-chosen.done:
	case <-second.done:
		chosen = second
	}
	shared.relay = chosen.relay
	shared.err = chosen.err
}

// findCandidate returns another host that has prohibited a forwarding, or nil.
func (p *Pool) findCandidate(tried *ssh.Host) *ssh.Host {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, c := range p.connections {
		host, isSSH := c.host.(*ssh.Host)
		_, prohibits := p.prohibiting.Load(name)
		if isSSH && prohibits && host != tried {
			return host
		}
	}
	return nil
}

// hasSharedRelay reports whether the shared relay has been started.
func (p *Pool) hasSharedRelay() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sharedRelay.hasSucceeded()
}

// dialSharedOrOwnRelay never returns a failure of the shared relay. Only the member's own host can tell a member that
// is down from a member behind a firewall.
func (p *Pool) dialSharedOrOwnRelay(ctx context.Context, own engine.HostSpec, addr string) (net.Conn, error) {
	host, err := p.openProhibiting(ctx, own)
	if err != nil {
		return nil, err
	}
	if !p.routes.MayRelay(ctx, etcdunit.WithRunners(host), addr) {
		return nil, errNotEtcd
	}
	shared := p.startSharedRelay(host)
	late := &lateRelayError{own.Name, shared}
	mustWait := !shared.isDone()
	if mustWait && !late.AwaitRelay(ctx) {
		return nil, late
	}
	if shared.err == nil && !p.hasRelay(own.Name) {
		limited, cancel := context.WithTimeout(ctx, detourLimit)
		defer cancel()
		if c, err := shared.relay.Dial(limited, addr); err == nil {
			return c, nil
		}
	}
	isAbandoned := ctx.Err() == context.Canceled // as when a detour has won
	if isAbandoned || (mustWait && ctx.Err() != nil) {
		return nil, late
	}
	return p.dialOwnRelay(ctx, own, addr)
}
