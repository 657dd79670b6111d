package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/discovery"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// initTimeout limits the survey of the cluster, and the logins to its hosts.
const initTimeout = 30 * time.Second

func Init(ui *console.Console) *cobra.Command {
	var endpoints []string
	var d inventory.Draft
	var client clientFlags
	var login loginFlags
	var skip bool
	var update updateFlags
	cmd := &cobra.Command{
		Use:   "init [URL…]",
		Short: "generate an inventory from a running cluster",
		Long: `Lists the members of a running cluster, and reads over SSH how etcd is installed
on their hosts: unit, data directory, configuration files and their format, URLs
and certificates. Prints an inventory with all of this. A host that cannot be
read is reported on stderr. Finally, init plans a replacement of each member, a
restore, a rolling restart, a change of settings and an upgrade. If one of them
would be refused, it says on stderr why, and which jobs are possible. Nothing is
changed.

It takes the same addresses as check: one URL is enough, and 10.0.0.1:2379 and
10.0.0.1 work too. Flags that you omit are taken from etcdctl's variables
(ETCDCTL_ENDPOINTS, ETCDCTL_CACERT and so on).

With ssh://USER@HOST, nothing else is needed: members, hosts and the client
certificate are found on that host, even if etcd is down. The key of the
certificate stays there. A user who is not root needs sudo.

With --update, init compares an existing inventory with its cluster. It updates id
and token, and adds members. It only shows removed members and different settings,
because you may have intended them. It follows another cluster ID only if the hosts
record a restore or an undo that explains it. It asks before it writes; without a
terminal, writing needs --yes.`,
		Example: "  etcdplay init ssh://admin@node1 > inventory.hcl\n  etcdplay init http://10.240.0.1:2379 --user core > inventory.hcl\n  etcdplay init --update",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := update.checkCombination(cmd, args); err != nil {
				return err
			}
			if update.isWanted {
				return updateInventory(ui, update)
			}
			login.addTo(&d)
			return printInventory(ui, append(args, endpoints...), login.unit, client, d, skip)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&endpoints, "endpoints", nil, "member `URL`s; the same as passing them as arguments")
	f.StringVar(&d.Name, "name", "", "`NAME` of the cluster in the inventory (default: etcd; with ssh://, derived from its members and its ID)")
	f.StringVar(&d.User, "user", "", "`USER` for the SSH login on the hosts")
	login.addFlags(f)
	f.BoolVar(&skip, "skip-hosts", false, "do not connect to the hosts; each plan then reads what the inventory does not state")
	client.addFlags(f)
	update.addFlags(f)
	return cmd
}

// printInventory prints an inventory of the cluster at these endpoints.
func printInventory(ui *console.Console, endpoints []string, unit string, client clientFlags, d inventory.Draft, skip bool) error {
	if i := slices.IndexFunc(endpoints, func(e string) bool { return strings.HasSuffix(e, ".hcl") }); i >= 0 {
		return exit.Usagef("The inventory is printed. Redirect it to the file with >.", "%s is not the address of a member.", endpoints[i])
	}
	at, err := parseHostAddress(endpoints, unit)
	var members []memberAddress
	switch {
	case at != nil && skip:
		err = exit.Usagef("", "--skip-hosts cannot be used with an SSH address.")
	case at == nil && err == nil:
		members, err = findAddresses(ui, endpoints, &client)
	}
	if err != nil {
		return err
	}
	if err := client.checkCombination(); err != nil {
		return err
	}
	d.TLS, d.Auth = client.tls, client.auth
	files := []*string{&d.TLS.CAFile, &d.TLS.CertFile, &d.TLS.KeyFile, &d.Auth.PasswordFile}
	if err := checkIdentities(d.Identities); err != nil {
		return err
	}
	for i := range d.Identities {
		files = append(files, &d.Identities[i])
	}
	relative := slices.DeleteFunc(files, func(p *string) bool { return *p == "" || filepath.IsAbs(*p) })
	if err := site.MakeAbsolute(relative...); err != nil {
		return err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	var pool *hosts.Pool
	if at != nil {
		pool, err = draftFromHost(in.Ctx, ui, *at, &d)
	} else if err = draftFromMembers(in.Ctx, members, &d); err == nil && !skip {
		pool, err = findInstallations(in.Ctx, ui, &d)
	}
	if err != nil {
		return err
	}
	noteConflicts(ui, d)
	var t *checkTarget
	if !skip {
		if t, err = targetOfDraft(in.Ctx, ui, pool, d); err != nil { // while its paths are absolute
			return err
		}
		defer t.close()
	}
	makeRelative(relative, findFolderOf(ui.Screen.Out))
	src, err := d.Write()
	if err != nil {
		return err
	}
	ui.PrintText("inventory", "inventory.hcl", string(src))
	if name := d.Auth.PasswordEnv; name == etcdctlPassword && ui.Site.Env[name] == "" {
		ui.Notice("password", "", "An inventory never contains a password. Before you use this inventory, set "+name+" to the password in ETCDCTL_USER.")
	}
	if !skip {
		ephemeral := check.FindEphemeralData(in.Ctx, t.look, slices.Sorted(maps.Keys(d.Found)))
		for _, f := range append(ephemeral, check.FindV2Keys(in.Ctx, t.look, t.endpoints)...) {
			ui.Notice(f.Code, "", f.Cause+" "+f.Cure)
		}
		t.printJobPlans(in.Ctx, ui, len(d.Found) == len(d.Members))
	}
	return nil
}

// findAddresses returns the members that were named, or else those of etcdctl, and completes the login.
func findAddresses(ui *console.Console, endpoints []string, client *clientFlags) ([]memberAddress, error) {
	members, err := parseAddresses(endpoints)
	if err == nil && len(members) == 0 {
		members, err = parseAddresses([]string{ui.Site.Env["ETCDCTL_ENDPOINTS"]})
	}
	if err != nil {
		return nil, err
	}
	if len(members) == 0 {
		return nil, exit.Usagef("For example: "+advice.Command("init", "http://10.240.0.1:2379")+"\nOr the SSH address of its host: "+advice.Command("init", "ssh://admin@node1"), "Pass the address of a member.")
	}
	return members, addEtcdctlLogin(ui, client)
}

// draftFromMembers completes the draft with the cluster at these addresses.
func draftFromMembers(outer context.Context, members []memberAddress, d *inventory.Draft) error {
	d.Name = cmp.Or(d.Name, "etcd")
	ctx, cancel := context.WithTimeout(outer, initTimeout)
	defer cancel()
	findSchemes(ctx, members)
	urls := lists.Map(members, memberAddress.url)
	c := etcd.Survey(ctx, engine.Look{
		Cluster: engine.Cluster{API: 3, TLS: d.TLS, Auth: d.Auth}, Dial: dialWithoutHosts(urls),
		Say: func(string, ...any) {}, Progress: func(int64, int64) {},
	}, urls)
	switch {
	case outer.Err() != nil:
		return runs.ErrInterrupted
	case c.Refused && etcd.CheckCredentials(engine.Cluster{TLS: d.TLS, Auth: d.Auth}) != nil:
		return engine.Tag(errors.New(c.Why), runs.ErrInput)
	case c.Refused:
		return engine.Tag(fmt.Errorf("%s. Pass the credentials with the flags of init, or let init find the certificate on the member's host: %s", c.Why,
			advice.Inline("init", discovery.Address{User: cmp.Or(d.User, "USER"), Host: members[0].host}.String())), conn.ErrRefused)
	case c.Split:
		return draftFromSeparate(ctx, urls, c, d)
	case !c.Known:
		return engine.Tag(errors.New(c.Why), conn.ErrUnreachable)
	}
	d.ID = c.ID
	for _, m := range c.Members {
		d.Members = append(d.Members, engine.MemberSpec{Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	if s := sandboxOf(d.Members); s != nil {
		d.Sandbox = s.Dir
		nameBySandbox(d.Members, s)
		return nil
	}
	return keepRoutes(d, c)
}

// initPatience gives a busy host time, because the inventory would lack its settings for good.
var initPatience = discovery.Patience{Login: 15 * time.Second, Total: time.Minute}

// draftFromHost completes the draft with the cluster of the member on a host. The caller closes the pool.
func draftFromHost(ctx context.Context, ui *console.Console, at discovery.Address, d *inventory.Draft) (*hosts.Pool, error) {
	found, err := discovery.Find(ctx, &ui.Site, at, *d, initPatience)
	if err != nil {
		return nil, err
	}
	if etcd.CredentialsRefused(found.NotListed) {
		ui.Notice("refused", "", exit.Sentence(found.NotListed)+" If the member needs other credentials, see --etcd-user, --cacert, --cert and --key.")
	}
	if found.NotListed != nil {
		ui.Notice("members", "", "No member has answered. The member list was read from the data on "+found.ListedOn+", which may be outdated.")
	}
	for _, name := range slices.Sorted(maps.Keys(found.Unread)) {
		noteUnread(ui, name, found.Unread[name])
	}
	noteOthers(ui, found)
	if found.Outsider != "" {
		ui.Notice("host-outside-cluster", "", fmt.Sprintf("%s has an etcd, but no member of cluster %s, which was found from there. "+
			"Its data may be a copy. Jobs with this inventory change the original cluster, and not %[1]s.", found.Outsider, found.ID))
	}
	*d = found.Draft
	return found.Pool, nil
}

func noteUnread(ui *console.Console, host string, why error) {
	if errors.Is(why, context.DeadlineExceeded) {
		why = errors.New("the host has not answered in time")
	}
	ui.Notice("unread", "", fmt.Sprintf("Cannot read how etcd is installed on %s. %s", host, exit.Sentence(why)))
}

// findFolderOf returns the folder of the file that the shell has redirected out to, if that is an .hcl
// file in the working folder or directly below it; else "".
func findFolderOf(out io.Writer) string {
	f, ok := out.(*os.File)
	if !ok {
		return ""
	}
	written, err := f.Stat()
	if err != nil || !written.Mode().IsRegular() {
		return ""
	}
	for _, pattern := range []string{"*.hcl", "*/*.hcl"} {
		paths, _ := filepath.Glob(pattern) // the pattern is valid
		for _, path := range paths {
			folder, _ := os.Lstat(filepath.Dir(path)) // ".." does not lead back from a link
			if info, err := os.Lstat(path); err == nil && os.SameFile(info, written) && folder != nil && folder.IsDir() {
				return filepath.Dir(path)
			}
		}
	}
	return ""
}

// makeRelative has absolute paths begin at the folder of the inventory. If that is "", they stay.
func makeRelative(paths []*string, folder string) {
	if folder == "" || site.MakeAbsolute(&folder) != nil {
		return
	}
	for _, p := range paths {
		if rel, err := filepath.Rel(folder, *p); err == nil {
			*p = rel
		}
	}
}

// nameBySandbox names the members that have no name, because they have never started, like
// their hosts.
func nameBySandbox(members []engine.MemberSpec, s *sandbox.Sandbox) {
	for i := range members {
		for _, h := range s.Hosts() {
			if members[i].Name == "" && slices.Contains(members[i].PeerURLs, h.PeerURL()) {
				members[i].Name = h.Name
			}
		}
	}
}

// sandboxOf returns this user's sandbox that has the members; nil if none has.
func sandboxOf(members []engine.MemberSpec) *sandbox.Sandbox {
	all, err := sandbox.Find()
	if err != nil {
		return nil // then there are none that could be used
	}
	for _, s := range all {
		ours := lists.Map(s.Hosts(), sandbox.Host.PeerURL)
		if !slices.ContainsFunc(members, func(m engine.MemberSpec) bool {
			return !slices.ContainsFunc(m.PeerURLs, func(u string) bool { return slices.Contains(ours, u) })
		}) {
			return s
		}
	}
	return nil
}

// findInstallations reads how etcd is installed on the members' hosts, and reports those
// that cannot be read. The caller closes the pool.
func findInstallations(ctx context.Context, ui *console.Console, d *inventory.Draft) (*hosts.Pool, error) {
	ctx, cancel := context.WithTimeout(ctx, initPatience.Total)
	defer cancel()
	login, endLogin := context.WithTimeout(ctx, initTimeout) // the first login may have to ask the user
	defer endLogin()
	specs, err := d.Hosts()
	if err == nil && d.User == "" && d.Sandbox == "" {
		d.Login = findLogin(login, ui, specs)
		specs, err = d.Hosts()
	}
	if err != nil {
		return nil, err
	}
	pool := newReadingPool(ui, specs)
	var unread map[string]error
	d.Found, unread = site.ReadInstallations(ctx, specs, initPatience.Total, site.FindMember(pool, specs).AfterLogin(login, pool))
	site.DropOtherClusters(d.Found, unread, specs)
	noteOthersOnHosts(ctx, ui, pool, specs, *d)
	for _, spec := range specs {
		if err := unread[spec.Name]; err != nil {
			noteUnread(ui, spec.Name, err)
		}
	}
	return pool, nil
}

// newReadingPool returns a pool for hosts that are only read, each for itself.
func newReadingPool(ui *console.Console, specs []engine.HostSpec) *hosts.Pool {
	pool := ui.Site.NewPool(engine.Cluster{}, specs, &runs.Scrubber{})
	pool.KeysApart = true
	return pool
}

// findLogin returns the user that the SSH configuration logs in as, from the first host that
// answers; "" if none does.
func findLogin(ctx context.Context, ui *console.Console, specs []engine.HostSpec) string {
	pool := newReadingPool(ui, specs)
	defer pool.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	users := make(chan string, len(specs))
	for _, spec := range specs {
		go func() {
			user := ""
			if host, err := pool.Host(ctx, spec); err == nil {
				if r, err := host.Query(ctx, conn.Command{Argv: []string{"id", "-un"}}); err == nil {
					user = strings.TrimSpace(string(r.Stdout))
				}
			}
			users <- user
		}()
	}
	for range specs {
		if user := <-users; user != "" {
			return user
		}
	}
	return ""
}
