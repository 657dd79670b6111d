package hosts

import (
	"reflect"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
)

// HandOver closes a pool that has only read, and returns one for these hosts. That gets the connections to the
// hosts that are reached as before, and asks for no passphrase again.
func (p *Pool) HandOver(specs []engine.HostSpec) *Pool {
	p.Kept.Close()
	next := New(specs, p.config)
	next.shared, next.KeysApart = p.shared, p.KeysApart
	p.mu.Lock()
	for _, old := range p.specs {
		c := p.connections[old.Name]
		if c != nil && c.loggedIn && slices.ContainsFunc(specs, func(s engine.HostSpec) bool {
			return s.Name == old.Name && s.Address == old.Address && reflect.DeepEqual(s.Connection, old.Connection)
		}) {
			next.connections[old.Name] = &connection{token: make(chan struct{}, 1), host: c.host, forPlan: c.forPlan, loggedIn: true}
			next.connections[old.Name].token <- struct{}{}
			delete(p.connections, old.Name)
		}
	}
	p.mu.Unlock()
	p.Close()
	return next
}
