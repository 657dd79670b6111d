package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// checkTarget is the cluster that is checked, and how it is reached.
type checkTarget struct {
	look engine.Look
	// endpoints are asked for the members.
	endpoints []string
	// hosts are those of the members in the inventory; none without an inventory.
	hosts        []engine.HostSpec
	spares       []engine.HostSpec // belong to no cluster
	allHosts     []engine.HostSpec // of the inventory, in its order
	others       []engine.Cluster  // its other clusters
	backups      check.Backups
	naming       check.Naming
	renewalVars  []string            // see check.Options
	outsider     string              // the same
	trialTime    time.Duration       // the same
	repetition   int                 // the same
	sampleTime   time.Duration       // the same
	showSampling func(time.Duration) // the same
	findWorking  func(context.Context) *runs.Holder
	readNotes    func(context.Context) []runs.Note
	remembered   func(context.Context, string) (conn.Reader, error) // nil after the first check
	hasHooks     bool
	readTimers   func(context.Context) []check.TimerFacts
	recent       *check.RecentRuns // nil unless several checks share them
	label        string            // names the cluster in metrics, also if it does not answer
	scrub        *runs.Scrubber    // nil without an inventory
	close        func()

	// For planRepairs.
	inventory string      // its path; "" if there is none, or if it lacks the login
	draft     site.Reader // nil if it is on disk
	pool      *hosts.Pool
}

// findCheckTarget returns the cluster that the command line means: the one at the addresses,
// or that of the inventory, or the one that etcdctl would use. An inventory that was found,
// and not named by a flag, is used only if the addresses belong to it.
func findCheckTarget(ctx context.Context, ui *console.Console, f checkFlags, args []string) (*checkTarget, error) {
	switch at, err := parseHostAddress(append(args, f.endpoints...), f.login.unit); {
	case err != nil:
		return nil, err
	case at != nil:
		return targetOfHost(ctx, ui, f, *at)
	case f.login.words() != nil:
		return nil, exit.Usagef("With an inventory, set them in its connection block.", "--transport, --identity and --sudo-password-env are for an address that begins with ssh://.")
	}
	if err := explainNoAddress(args); err != nil {
		return nil, err
	}
	members, err := parseAddresses(append(args, f.endpoints...))
	if err != nil {
		return nil, err
	}
	find := ui.Site.FindInventory
	if len(members) == 0 && ui.Site.Env["ETCDCTL_ENDPOINTS"] == "" && f.textfile == "" {
		find = ui.Site.ChooseInventory
	}
	path, err := find(&f.Target, "")
	if errors.Is(err, site.ErrSandboxes) || errors.Is(err, site.ErrScenario) {
		return nil, err
	}
	if err != nil && len(members) == 0 {
		members, err = parseAddresses([]string{ui.Site.Env["ETCDCTL_ENDPOINTS"]})
		if err == nil && len(members) == 0 {
			err = exit.Usagef("For example: "+advice.Command("check", "http://10.0.0.1:2379")+
				"\nTo read the hosts too: "+advice.Command("check", "ssh://admin@node1")+
				"\nWith an inventory, its cluster is checked: "+advice.Command("check", "--inventory", "FILE"), "Pass the address of a member.")
		}
		if err != nil {
			return nil, err
		}
	}
	if path != "" {
		t, err := targetOfInventory(ctx, ui, f, path, members)
		if t != nil || err != nil {
			return t, err
		}
	}
	t, err := targetOfAddresses(ctx, ui, f.client, members)
	if t != nil && path != "" {
		// That inventory is of another cluster, and must stay.
		file := strings.NewReplacer(":", "-", "%", "-").Replace(members[0].host) + ".hcl"
		t.naming = check.Naming{Draft: file, Select: advice.Select(file, "")}
	}
	return t, err
}

// targetOfAddresses returns the cluster at these addresses. What the flags do not say about
// the login is taken from the variables of etcdctl.
func targetOfAddresses(ctx context.Context, ui *console.Console, client clientFlags, members []memberAddress) (*checkTarget, error) {
	if err := addEtcdctlLogin(ui, &client); err != nil {
		return nil, err
	}
	if err := client.checkCombination(); err != nil {
		return nil, err
	}
	if err := site.MakeAbsolute(client.files()...); err != nil {
		return nil, err
	}
	findSchemes(ctx, members)
	c := engine.Cluster{API: 3, TLS: client.tls, Auth: client.auth, Endpoints: lists.Map(members, memberAddress.url)}
	kept := &engine.Kept{}
	return &checkTarget{
		look:      ui.WithProgress(runs.ReadOnlyLook(&engine.Program{Cluster: c}, runs.Env{Dial: dialWithoutHosts(c.Endpoints), Kept: kept})),
		endpoints: c.Endpoints, label: members[0].hostPort(), close: kept.Close,
	}, nil
}

const etcdctlPassword = "ETCDCTL_PASSWORD"

// addEtcdctlLogin adds what etcdctl reads from its environment variables, unless a flag says
// it.
func addEtcdctlLogin(ui *console.Console, c *clientFlags) error {
	if c.tls == (engine.TLS{}) {
		c.tls = engine.TLS{CAFile: ui.Site.Env["ETCDCTL_CACERT"], CertFile: ui.Site.Env["ETCDCTL_CERT"], KeyFile: ui.Site.Env["ETCDCTL_KEY"]}
	}
	if c.auth != (engine.Auth{}) || ui.Site.Env["ETCDCTL_USER"] == "" {
		return nil
	}
	user, password, both := strings.Cut(ui.Site.Env["ETCDCTL_USER"], ":")
	if both && ui.Site.Env[etcdctlPassword] == "" {
		// A login takes its password from a variable, so this process gets one.
		if err := os.Setenv(etcdctlPassword, password); err != nil {
			return err
		}
	}
	c.auth = engine.Auth{Username: user, PasswordEnv: etcdctlPassword}
	return nil
}

// targetOfInventory returns the cluster of the inventory; nil if the addresses belong to
// another one, and the inventory was not named by a flag.
func targetOfInventory(ctx context.Context, ui *console.Console, f checkFlags, path string, members []memberAddress) (*checkTarget, error) {
	named := f.Target.Inventory != "" || f.Target.Cluster != ""
	inv, _, err := site.ReadInventory(path, f.Target.Cluster, map[string][]byte{}) // the check has findings of its own
	if err != nil {
		if len(members) > 0 && !named {
			return nil, nil // the addresses say enough
		}
		return nil, err
	}
	name := f.Target.Cluster
	if len(members) > 0 {
		owner := ownerOf(inv, members)
		switch {
		case owner == "" && named:
			return nil, exit.Usagef("Pass either the addresses or the inventory, not both.", "%s does not belong to a cluster of the inventory %s.", members[0].hostPort(), path)
		case owner == "":
			return nil, nil
		}
		name = cmp.Or(name, owner)
	}
	c, err := inv.Choose(name)
	if err != nil {
		return nil, exit.Usagef("", "%s", exit.Sentence(err))
	}
	return targetOfCluster(ctx, ui, f, path, inv, c, ui.Site.NewScrubber())
}

// targetOfCluster returns a cluster of the inventory at path. Its passwords are added to scrub.
func targetOfCluster(ctx context.Context, ui *console.Console, f checkFlags, path string, inv *inventory.Inventory, c engine.Cluster, scrub *runs.Scrubber) (_ *checkTarget, err error) {
	if password, err := etcd.Password(c.Auth); err == nil {
		scrub.Add(password)
	}
	if len(f.unlisted) > 0 {
		inv = inv.WithMembers(c.Name, f.unlisted)
		c, _ = inv.Choose(c.Name) // it has that cluster
	}
	pool := ui.Site.NewPool(c, inv.Hosts(c), scrub)
	pool.KeysApart = true
	if inv, c, err = site.CompleteCluster(ctx, pool, inv, c); err == nil {
		err = f.client.replaceLogin(&c)
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	t := newCheckTarget(ctx, ui, pool, inv, c)
	scrub.AddNames(c, inv.Hosts(c), path)
	t.scrub = scrub
	t.naming.Select, t.hasHooks = selectionOf(ui, inv, c.Name), len(inv.Hooks) > 0
	if len(f.client.words()) == 0 {
		t.inventory = path
	}
	if !f.watch {
		t.readTimers = func(ctx context.Context) []check.TimerFacts {
			subject := operation.SubjectOf(inv, path, c)
			subject.Cluster.Members = lists.Without(c.Members, f.unlisted...)
			return readTimers(ctx, pool, t.look.StateDir, subject, t.naming.Select)
		}
	}
	return t, nil
}

// newCheckTarget returns a cluster of an inventory that is complete. It closes the pool when it is closed.
func newCheckTarget(ctx context.Context, ui *console.Console, pool *hosts.Pool, inv *inventory.Inventory, c engine.Cluster) *checkTarget {
	early, stop := context.WithCancel(ctx) // a host that does not answer must not delay the end
	t := &checkTarget{endpoints: c.Endpoints, hosts: site.MemberHosts(c, inv.Hosts(c)), label: c.Name, pool: pool, close: func() { stop(); pool.Close() }}
	for _, h := range t.hosts {
		pool.Prepare(early, h, true) // its unit is read first
	}
	for _, h := range inv.Hosts(c) {
		if !slices.ContainsFunc(inv.Clusters, func(c engine.Cluster) bool { return slices.Contains(c.Members, h.Name) }) {
			t.naming.Spares, t.spares = append(t.naming.Spares, h.Name), append(t.spares, h)
		}
	}
	state, _ := ui.Site.StateDir() // without one, no runs are known
	t.allHosts = inv.Hosts(c)
	t.others = lists.Filter(inv.Clusters, func(other engine.Cluster) bool { return other.Name != c.Name })
	program := &engine.Program{Cluster: c, Hosts: t.allHosts}
	env := runs.Env{Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept, StateDir: state, Lease: pool.Lease}
	t.look = ui.WithProgress(runs.ReadOnlyLook(program, env))
	t.findWorking = func(ctx context.Context) *runs.Holder { return runs.FindWorking(ctx, program, env) }
	t.readNotes = func(ctx context.Context) []runs.Note { return runs.ReadNotes(ctx, program, env) }
	t.remembered = runs.ReadOnlyLook(program, runs.Env{Host: pool.HostForPlan}).At
	return t
}

// selectionOf returns the flags by which a further command concerns a cluster, also if the operator has
// not named it.
func selectionOf(ui *console.Console, inv *inventory.Inventory, cluster string) advice.Selection {
	s := ui.Selection()
	if len(inv.Clusters) > 1 && !slices.Contains(s, "--cluster") {
		return slices.Concat(s, advice.Select("", cluster))
	}
	return s
}

// replaceLogin makes the flags win over what the inventory says about the login.
func (c *clientFlags) replaceLogin(cluster *engine.Cluster) error {
	if err := errors.Join(c.checkCombination(), site.MakeAbsolute(c.files()...)); err != nil {
		return err
	}
	cluster.TLS, cluster.Auth = cmp.Or(c.tls, cluster.TLS), cmp.Or(c.auth, cluster.Auth)
	return nil
}

// ownerOf returns the name of the cluster that all addresses belong to; "" if there is none.
func ownerOf(inv *inventory.Inventory, members []memberAddress) string {
	for _, c := range inv.Clusters {
		known := site.MemberHosts(c, inv.Hosts(c))
		if !slices.ContainsFunc(members, func(m memberAddress) bool {
			return !slices.ContainsFunc(known, func(h engine.HostSpec) bool { return m.belongsTo(h) })
		}) {
			return c.Name
		}
	}
	return ""
}

// belongsTo reports whether the member's host serves clients there.
func (m memberAddress) belongsTo(h engine.HostSpec) bool {
	if m.hostOnly && (m.host == h.Name || m.host == h.Address) {
		return true
	}
	return slices.ContainsFunc(h.Member.ClientURLs, func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && u.Port() == m.port && (u.Hostname() == m.host || h.Address == m.host || h.Name == m.host)
	})
}
