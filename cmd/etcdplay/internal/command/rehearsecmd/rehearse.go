// Package rehearsecmd has the commands that run a playbook on a copy of a cluster: rehearse before a
// change, and reproduce after one. It changes nothing on real hosts. It must not know how hosts are copied: package
// twin does that.
package rehearsecmd

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/sandboxcmd"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/page"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// rehearsing is what the flags of rehearse say, and what became of it.
type rehearsing struct {
	site.Target
	etcds       []string // of --etcd
	snapshot    string
	wreck, stop []string // names of hosts
	readHosts   bool
	faults      bool
	html        string

	inv     *inventory.Inventory // with the real hosts
	site    engine.Cluster       // the real one
	options sandbox.Options      // of every sandbox
	real    *realHosts           // nil unless the real hosts were read
	file    string               // the snapshot that the members begin with; "" if there is none
	fetched bool                 // it is from the real backups
	scrub   *runs.Scrubber       // of the plan against the real hosts; nil if there is none
	result  rehearsal.Result

	password            string // of root in a sandbox with real data; "" for any other
	hasWrongCredentials bool   // the inventory's do not fit the snapshot to restore
}

func Rehearse(ui *console.Console) *cobra.Command {
	var r rehearsing
	cmd := &cobra.Command{
		Use:   "rehearse PLAYBOOK",
		Short: "run a playbook on a local copy of the cluster's layout",
		Long: `Creates a sandbox on this machine with the same members, host names and security
settings as the inventory, but with its own data, certificates and password.
Breaks the hosts given with --wreck and --stop, runs the playbook there without
asking, and removes the sandbox. The real hosts are never contacted, unless
you pass --read-hosts or --faults, and nothing is changed there.

Tasks that a sandbox cannot isolate are left out and listed: commands, downloads,
requests to other addresses, and changes to this machine. An exec or download task
with in_rehearsal = true runs anyway. A playbook can test run.rehearsal.

With --snapshot the members start with the data of a snapshot. Its users are kept,
but root gets the password of the sandbox. Such a sandbox always demands that
password or a certificate, so other accounts of this machine cannot read the keys.
--snapshot latest fetches the newest backup from the inventory's backup
destinations. --snapshot at:latest builds the last moment of a continuous backup,
and compares it with the recorded hash.

With --faults the playbook runs once more for each step that changes something,
each time in a new sandbox. The run is killed at that step, and so is a member.
The result says what an operator would have to do then.

An upgrade needs the etcd binary of each version on the upgrade path. With --etcd
/srv/etcd/3.5.35/etcd the members start with 3.5.35, and get 3.6.16 from
/srv/etcd/3.6.16/etcd. With /srv/etcd/{version}/etcd they start with the oldest
version there that can read the snapshot.`,
		Example: `  etcdplay rehearse replace-member --wreck demo-etcd-2 --var failed=demo-etcd-2
  etcdplay rehearse upgrade --var to=3.7 --etcd /srv/etcd/3.5.35/etcd --snapshot latest --faults`,
		Args:              console.Takes(1, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			return rehearsePlaybook(ui, args[0], r)
		},
	}
	ui.AddTargetFlags(cmd, &r.Target)
	sandboxcmd.AddEtcdFlag(cmd, &r.etcds)
	cmd.Flags().StringVar(&r.snapshot, "snapshot", "", "start with the data of a snapshot `FILE`, a data directory, or a backup: latest, its name, a time, or at:MOMENT")
	cmd.Flags().StringArrayVar(&r.wreck, "wreck", nil, "before the run, kill the member on `HOST` and corrupt its data; may be repeated")
	cmd.Flags().StringArrayVar(&r.stop, "stop", nil, "before the run, power off `HOST`; may be repeated")
	cmd.Flags().BoolVar(&r.readHosts, "read-hosts", false, "first read the real hosts, and set up the sandbox's hosts like them")
	cmd.Flags().BoolVar(&r.faults, "faults", false, "also test what happens if the run stops at each step; reads the real hosts first")
	console.AddPageFlag(cmd, &r.html)
	return cmd
}

// rehearsePlaybook reads what is real, runs the playbook in a sandbox, then tries faults in others,
// and shows what was found.
func rehearsePlaybook(ui *console.Console, ref string, r rehearsing) error {
	r.readHosts = r.readHosts || r.faults
	for _, file := range r.VarsFiles { // their values are only read once the sandbox is up
		if _, err := site.ReadFile(file); errors.Is(err, input.ErrTooLarge) {
			return err
		}
	}
	err := readSite(ui, ref, &r)
	if err == nil {
		ref, err = ui.Site.ChoosePlaybook(ref, r.inv)
	}
	if err != nil {
		return err
	}
	pb, err := checkRehearsal(ui, ref, &r)
	if err != nil {
		return err
	}
	r.Vars, err = operation.PinSources(pb, hcl.Values{Files: r.VarsFiles, Env: ui.Site.Environ, Vars: r.Vars}, r.result.Began)
	if err != nil {
		return err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	if r.readHosts {
		if r.result.Findings, err = readRealHosts(in.Ctx, ui, ref, &r, &r.options); err != nil {
			return err
		}
	}
	work, err := scratch.New(os.TempDir(), "rehearsal")
	if err != nil {
		return err
	}
	defer work.Close() // or a later command removes it
	dir := work.Path
	if err := r.pinSnapshot(); err != nil {
		return err
	}
	r.snapshot = cmp.Or(r.snapshot, r.findNamedBackup(pb, ui.Site.Environ))
	if err := r.requireCredentials(pb, ui.Site.Environ); err != nil {
		return err
	}
	if r.snapshot != "" {
		if err := beginWithSnapshot(in.Ctx, ui, &r, dir, &r.options); err != nil {
			return err
		}
	}
	faults, err := rehearseOnce(in.Ctx, ui, ref, pb, &r, dir)
	if in.Ctx.Err() != nil {
		return cmp.Or(err, runs.ErrInterrupted)
	}
	if r.result.Status == "" { // there was no run, and no plan
		if len(r.result.Findings) == 0 {
			return err
		}
		r.result.Status, r.result.Message = runs.Failed, exit.Sentence(err)
		r.addFinding(rehearsal.Finding{Text: r.result.Message})
	}
	if r.faults && r.result.Status == runs.OK {
		if r.result.Stops, err = rehearseFaults(in.Ctx, ui, &r, faults, dir); err != nil {
			return err
		}
	}
	unit := r.site.Unit
	if r.real != nil {
		unit = r.real.cluster.Spec.Unit
	}
	if note, ok := describeStandIn(unit, r.real != nil); ok {
		if traits := etcdunit.TraitsOf(unit); !r.readHosts {
			note.Help += " --read-hosts takes the settings of " + traits.Files + ", and finds what is refused under " + cmp.Or(traits.Manager, "that supervisor") + "."
		}
		r.result.Findings = append(r.result.Findings, note)
	}
	var run *runs.Record
	if faults != nil {
		run = faults.Run
	}
	if pageErr := printRehearsal(ui, &r, run); pageErr != nil {
		return pageErr
	}
	if (r.readHosts || r.hasWrongCredentials) && r.result.Fails() {
		return exit.With(runs.ExitFailed)
	}
	return err
}

// checkRehearsal checks the flags against the inventory and the playbook, and sets the options of the
// sandboxes.
func checkRehearsal(ui *console.Console, ref string, r *rehearsing) (*hcl.Playbook, error) {
	o := &r.options
	if err := sandboxcmd.ChooseEtcd(o, r.etcds); err != nil {
		return nil, err
	}
	if len(r.etcds) == 0 {
		o.API = 3 // of the built-in etcd
	}
	pb, _, _, err := ui.Site.ReadPlaybook(ref) // its warnings are printed by the run
	if err != nil {
		return nil, err
	}
	if len(r.etcds) > 0 && pb.Serves(engine.RecoversCluster) { // which needs the v2 API
		o.API = 2
	}
	if err := checkUpgradable(pb, *o); err != nil {
		return nil, err
	}
	o.OpenHTTP = turnsTLSOn(pb) // else its second run would find nothing to do
	for _, host := range slices.Concat(r.wreck, r.stop) {
		if !slices.Contains(o.Names, host) {
			return nil, exit.Usagef("Its hosts are: "+strings.Join(o.Names, ", ")+".", "The inventory has no host %q.", host)
		}
	}
	r.result = rehearsal.Result{Format: rehearsal.Format, Etcdplay: site.Version(), Playbook: pb.File.Name, Cluster: r.site.Name, Began: time.Now(), Hosts: o.Names}
	return pb, nil
}

// printRehearsal shows the result, and writes its page if there is to be one. run is the one without
// faults; nil if there was none.
func printRehearsal(ui *console.Console, r *rehearsing, run *runs.Record) error {
	r.result.Message = r.scrub.Message(r.result.Message)
	for i := range r.result.Findings { // they quote hosts, and the page does not pass the screen
		f := &r.result.Findings[i]
		f.Text, f.Help = r.scrub.String(r.scrub.Known(f.Text)), r.scrub.String(f.Help)
	}
	ui.Result(ui.Screen.Paint.Rehearsal(&r.result), render.Record{Message: "rehearsal of " + r.result.Playbook, Type: "rehearsal", Status: string(r.result.Status), Data: r.result})
	if r.html == "" {
		return nil
	}
	return ui.WritePage(r.html, page.Content{Rehearsal: &r.result, Run: run})
}
