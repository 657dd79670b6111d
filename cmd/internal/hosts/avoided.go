package hosts

import (
	"errors"
	"net"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// ListAvoided returns the refusal of each host that the pool does not use because of AvoidsRefused, by host name.
func (p *Pool) ListAvoided() map[string]error {
	p.mu.Lock()
	defer p.mu.Unlock()
	refusals := map[string]error{}
	for name, c := range p.connections {
		if c.refusal != nil {
			refusals[name] = c.refusal
		}
	}
	return refusals
}

// avoidIfRefused gives up a host if err says that its key was refused. A slow host may present its key after its member
// was reached by a detour, so those connections are closed.
func (p *Pool) avoidIfRefused(c *connection, err error) {
	_, isKey := errors.AsType[*ssh.HostKeyError](err)
	if !p.AvoidsRefused || !isKey {
		return
	}
	p.mu.Lock()
	detours := c.detours
	c.refusal, c.detours = err, nil
	p.mu.Unlock()
	for _, detour := range detours {
		detour.Close()
	}
}

// admitDetour returns a connection to the member of a host that does not pass through that host. If the host is avoided,
// it closes the connection, and returns the refusal.
func (p *Pool) admitDetour(host string, detour net.Conn) (net.Conn, error) {
	var refusal error
	p.mu.Lock()
	if c := p.connections[host]; c != nil && p.AvoidsRefused {
		refusal = c.refusal
		tracked := &detourConn{Conn: detour, pool: p, owner: c}
		c.detours = append(c.detours, tracked)
		detour = tracked
	}
	p.mu.Unlock()
	if refusal != nil {
		detour.Close()
		return nil, refusal
	}
	return detour, nil
}

// detourConn is among the detours of its owner until it is closed. A recorder keeps its pool for months.
type detourConn struct {
	net.Conn
	pool  *Pool
	owner *connection
}

func (d *detourConn) Close() error {
	d.pool.mu.Lock()
	d.owner.detours = lists.Without(d.owner.detours, d)
	d.pool.mu.Unlock()
	return d.Conn.Close()
}
