package operation

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// observeAborted completes what an aborted run knows of its cluster by the comparison of init --update. Only the run
// can know that a member has left on purpose, so its members count if it names any.
func (op *Operation) observeAborted(known inventory.Facts) inventory.Facts {
	f := known
	if c := op.compareAfterAbort(); c != nil {
		f = op.addPlaybookFacts(c)
		f.ID, f.Token = cmp.Or(known.ID, f.ID), cmp.Or(known.Token, f.Token)
	}
	f.Auth = op.findAdoptedLogin()
	isUnchanged := f.ID == "" && f.Auth == nil && f.TLS == nil && len(f.DataDirs) == 0 && len(f.After) <= len(f.Before)
	switch {
	case known.Members != nil:
		f.Members, f.After, f.NewHosts = known.Members, known.After, nil
	case isUnchanged:
		return known
	case f.Members == nil:
		f.Members, f.After = op.Program.Cluster.Members, f.Before
	}
	return f
}

// compareAfterAbort returns nil unless the cluster serves. The run is closed in any case, and check reports the rest.
func (op *Operation) compareAfterAbort() *Comparison {
	if !runs.ChangesCluster(op.Program) {
		return nil
	}
	c, err := Compare(op.ended, runs.ReadOnlyLook(op.Program, op.Env()), op.Program.Hosts)
	if err != nil || !c.HasQuorum() {
		return nil
	}
	return c
}

// addPlaybookFacts returns the facts of a comparison, and those that the playbook's outputs would have had.
func (op *Operation) addPlaybookFacts(c *Comparison) inventory.Facts {
	f, cluster := c.facts(), &op.Program.Cluster
	if op.hasOutput("inventory_data_dirs") {
		f.DataDirs = map[string]string{}
		for host, i := range c.installed {
			if i.Running {
				f.DataDirs[host] = i.DataDir
			}
		}
	}
	if op.hasOutput(outputTLS) && op.hasLockedOutInventory(c) {
		f.TLS = &cluster.TLS
	}
	if op.hasOutput("inventory_created") {
		f.Created, f.ID, f.Hosts = cluster, c.Live.ID, map[string]engine.MemberSpec{}
		if cluster.TLS != (engine.TLS{}) {
			f.TLS = &cluster.TLS
			for host, i := range c.installed {
				f.Hosts[host] = i.Member
			}
		}
	}
	return f
}

// hasLockedOutInventory reports whether a member asks for a client certificate at the inventory's endpoints, and only
// the run has one.
func (op *Operation) hasLockedOutInventory(c *Comparison) bool {
	if op.Program.Cluster.Scheme != "https" || !op.hasAdoptedCertificate() {
		return false
	}
	for _, i := range c.installed {
		if t := i.Member.ServerTLS; t != nil && t.CAFile != "" {
			return true
		}
	}
	return false
}

func (op *Operation) hasOutput(name string) bool {
	return slices.ContainsFunc(op.Program.Outputs, func(o *engine.Output) bool { return o.Name == name })
}
