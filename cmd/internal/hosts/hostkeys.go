package hosts

import (
	"errors"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Contacts returns what was learnt of hosts since it was last called: their host
// keys, and which of them were taken over.
func (p *Pool) Contacts() []runs.Contact {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []runs.Contact
	keys := p.shared.HostKeys(p.reportedKeys)
	p.reportedKeys += len(keys)
	for _, k := range keys {
		all = append(all, runs.Contact{Host: p.hostAt(k.Addr), Address: k.Addr, Key: k.Key})
	}
	all = append(all, p.takenOver...)
	p.takenOver = nil
	return all
}

// hostAt returns the name of the host whose key is known by the address, "" if it is
// only a jump host. The caller has p.mu.
func (p *Pool) hostAt(addr string) string {
	for name, c := range p.connections {
		if s, ok := c.host.(*ssh.Host); ok && s.Addr() == addr {
			return name
		}
	}
	return ""
}

// ExpectKeys refuses any host key that differs from the one that an interrupted run
// recorded. It is called before the first connection.
func (p *Pool) ExpectKeys(contacts []runs.Contact) {
	var keys []ssh.HostKey
	for _, c := range contacts {
		if c.Key != "" {
			keys = append(keys, ssh.HostKey{Addr: c.Address, Key: c.Key})
		}
	}
	p.shared.Expect(keys)
}

// noteRefusedKey returns err. If it says that a host key was refused, and changes are
// not allowed yet, it also ends the command: no host is contacted any more. With KeysApart
// or AvoidsRefused, only that host is refused.
func (p *Pool) noteRefusedKey(err error) error {
	if _, isKey := errors.AsType[*ssh.HostKeyError](err); p.KeysApart || p.AvoidsRefused || !isKey {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.changesAllowed && p.keyRefused == nil {
		p.keyRefused = err
		if p.OnKeyRefused != nil {
			p.OnKeyRefused()
		}
	}
	return err
}

// KeyRefused returns the error of the refused host key that ended the command, nil if
// there is none.
func (p *Pool) KeyRefused() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.keyRefused
}
