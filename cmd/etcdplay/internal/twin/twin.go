// Package twin has the hosts of a sandbox resemble real ones. It reads the files that decide how
// etcd runs on a host, and writes them to a host of a sandbox, with the addresses that hosts have
// there. It changes nothing on the real hosts. Private keys never leave them: certificates are made
// anew, with the properties of the real ones. It must not know what a playbook does.
//
// Begin with Read, for one host, and Cluster.Apply, which fills the options of a sandbox.
package twin

import (
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// Cluster is what was read of the hosts of an inventory.
type Cluster struct {
	Spec  engine.Cluster // complete: with what the inventory does not state
	Hosts []*Host        // in the order of the inventory

	mu        sync.Mutex
	installed map[string]*installation // by the folder of the sandbox
}

// installation is what the hosts of one sandbox have instead of real addresses and certificates.
type installation struct {
	*Cluster
	names *translation
	mint  *mint
}

// Host returns the host of that name; nil if there is none.
func (c *Cluster) Host(name string) *Host {
	for _, h := range c.Hosts {
		if h.Spec.Name == name {
			return h
		}
	}
	return nil
}

// newInstallation returns the installation of a new sandbox, and keeps it for Repair.
func (c *Cluster) newInstallation(s *sandbox.Sandbox) *installation {
	i := &installation{Cluster: c, names: c.translate(s.Hosts())}
	i.mint = newMint(i.names, c.seen())
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.installed == nil {
		c.installed = map[string]*installation{}
	}
	c.installed[s.Dir] = i
	return i
}
