package clustercmd

import (
	"context"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/discovery"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// parseHostAddress returns the SSH address among the arguments, with the unit of --unit; nil if there is none.
func parseHostAddress(args []string, unit string) (*discovery.Address, error) {
	at, err := discovery.ParseAddress(args)
	switch {
	case at != nil:
		at.Unit = unit
	case err == nil && unit != "":
		err = exit.Usagef("With a client URL, the unit is found by the member's peer URL.", "--unit is for an address that begins with ssh://.")
	}
	return at, err
}

// listLoginWords returns the flags that another init needs to log in to the hosts of a draft.
func listLoginWords(d inventory.Draft) []string {
	return loginFlags{identities: d.Identities, sudoPasswordEnv: d.SudoPasswordEnv, transport: d.Transport}.words()
}

// noteOthers says which etcd was chosen, if the first host has several clusters, or its settings and its data disagree.
func noteOthers(ui *console.Console, found *discovery.Cluster) {
	if found.Choice != "" {
		ui.Notice("other-cluster", "", found.Choice)
	}
	if text := found.DescribeOthers(listLoginWords(found.Draft)); text != "" {
		ui.Notice("other-etcd", "", text)
	}
}

// noteOthersOnHosts is noteOthers for a cluster that was found by its URLs. It names the first host with several clusters.
func noteOthersOnHosts(ctx context.Context, ui *console.Console, pool *hosts.Pool, specs []engine.HostSpec, d inventory.Draft) {
	for _, spec := range specs {
		chosen, wasRead := d.Found[spec.Name]
		if !wasRead || spec.Connection.Kind != "ssh" {
			continue
		}
		host, err := pool.HostForPlan(ctx, spec)
		if err != nil {
			continue
		}
		there, _ := etcdunit.ListInstallations(ctx, host) // the inventory does not depend on the other clusters
		at := discovery.Address{User: d.User, Host: spec.Address}
		if text := discovery.DescribeClusters(at, listLoginWords(d), chosen, there, d.Members); text != "" {
			ui.Notice("other-etcd", "", text)
			return
		}
	}
}
