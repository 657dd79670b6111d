package operation

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// Source names the files of a binding.
type Source struct {
	Playbook string
	site.Target
	// Past is a recorded run, whose playbook and target are taken. Vars are added to its values.
	Past *runs.Record
	// TakesOnlyCluster takes nothing of Past but its inventory and cluster, since its playbook may not load any more.
	TakesOnlyCluster bool
	// Rehearsed is set for the plan that a rehearsal makes against the real hosts.
	Rehearsed bool
	// WithoutSecrets lets sensitive variables lack their values, for a binding that is not planned.
	WithoutSecrets bool
	// Advised means that Vars are etcdplay's own values for a shipped playbook, not those of a person.
	Advised bool

	id        engine.Identity // zero for a new one
	saved     *planfile.Plan  // with which the files have to agree; may be nil
	asBegun   bool            // see readInventory
	timeouts  []string        // see Request
	job       *Job
	askValues func(*Missing) ([]string, error)

	takesMemberIDs bool // in place of hosts, for which the cluster has to be asked
	skipsHooks     bool
	usesCopies     bool // see loadPlaybook
	leavesCluster  bool // the playbook changes hosts, but not the cluster, so it has no hooks
}

// Binding is a playbook bound to a cluster, with the connections to its hosts. It can be planned;
// only an Operation runs it.
type Binding struct {
	Program *engine.Program
	// Bound is the inventory of the file and Invocation.Leaving, without what is read from the hosts.
	Bound      *inventory.Inventory
	Sources    map[string][]byte // all files that were read, by path as given
	Scrub      *runs.Scrubber
	Invocation runs.Invocation
	Hosts      *hosts.Pool
	Identity   engine.Identity

	site           site.Site
	state          string
	playbook       *hcl.Playbook
	hooks          *hcl.Hooks // nil if there are none, or if they are left out
	values         hcl.Values
	jobOfFile      jobs.Job        // "" unless Invocation.Leaving has hosts, which would make a move look like a replacement
	isFollowed     bool            // the cluster's ID and endpoints are those that a timer or a recorder has found
	hasBegun       bool            // the run is a past one, and its inventory has not changed
	inventoryFiles []string        // those of the sources that are the inventory
	ended          context.Context // by end: at Close, after a refused host key, or when a job is lost
	end            context.CancelFunc

	resolved map[string]error // the hosts whose DNS names were to be resolved, and why that has failed
}

// Bind reads and checks playbook, inventory and values. It contacts no host. The caller has to call Close.
func Bind(s site.Site, src Source) (_ *Binding, err error) {
	if src.Past != nil {
		if err := src.takeRecorded(&s); err != nil {
			return nil, err
		}
	}
	b := &Binding{site: s, Identity: src.id, Sources: map[string][]byte{}, Scrub: &runs.Scrubber{}}
	b.site.UseStandIns(func(text string) string { return b.Scrub.String(text) })
	if b.state, err = s.StateDir(); err != nil {
		return nil, err
	}
	if b.Identity.ID == "" {
		if b.Identity, err = s.NewIdentity(); err != nil {
			return nil, err
		}
	}
	if err := b.readFiles(&src); err != nil {
		return nil, err
	}
	b.Identity.Rehearsal = b.isRehearsal(&src)
	src.Vars = src.listVars(b.playbook)
	b.values = hcl.Values{Files: b.Invocation.VarsFiles, Env: s.Environ, Vars: src.Vars, Cluster: src.Cluster, SecretsLater: src.WithoutSecrets}
	b.makePathsAbsolute(&src)
	if src.Past == nil && src.job == nil { // a job has neither the directory nor the time of its command
		if b.values.Vars, err = PinSources(b.playbook, b.values, b.Identity.StartedAt); err != nil {
			return nil, err
		}
	}
	program, ds := b.bindValues(&src)
	if ds.HasErrors() && src.askValues != nil {
		if missing := b.findMissing(); missing != nil {
			values, err := src.askValues(missing)
			if err != nil {
				return nil, err
			}
			b.values.Vars = slices.Concat(b.values.Vars, values)
			program, ds = b.bindValues(&src)
		}
	}
	maps.Copy(b.Sources, b.playbook.Sources()) // Bind has read the variable files too
	if err := exit.CheckFindings(ds, b.Sources); err != nil {
		return nil, err
	}
	s.View.Findings(ds, b.Sources)
	program, ds = b.includeLeaving(&src, program)
	if err := exit.CheckFindings(ds, b.Sources); err != nil {
		return nil, err
	}
	adoptAccess(program)
	b.Program = program
	if err := b.addHooks(b.Bound); err != nil {
		return nil, err
	}
	b.hasBegun = src.Past != nil && src.Past.Inventory == program.Inventory
	b.keepPlainBackups(&program.Cluster)
	if src.job != nil {
		b.Scrub = &src.job.Scrub
	}
	b.separateSecrets()
	b.ended, b.end = context.WithCancel(context.Background())
	b.Hosts = b.site.NewPool(program.Cluster, program.Hosts, b.Scrub)
	b.Hosts.OnKeyRefused = b.end
	b.Hosts.AvoidsRefused = b.onlyBacksUp()
	if src.Past != nil {
		if err := b.completeAsRecorded(src.Past.Invocation); err != nil {
			b.Close()
			return nil, err
		}
	}
	return b, nil
}

// isRehearsal is false for a scenario, whose commands behave like those on the real cluster.
func (b *Binding) isRehearsal(src *Source) bool {
	return src.Rehearsed || (site.IsRehearsal(b.Bound) && !b.site.IsOfScenario(b.Bound))
}

// bindValues binds the playbook to its values, with the hosts of any member IDs among them.
func (b *Binding) bindValues(src *Source) (*engine.Program, engine.Diagnostics) {
	if src.takesMemberIDs {
		vars, ds := b.resolveMemberIDs(b.values.Vars)
		if ds.HasErrors() {
			return nil, ds
		}
		b.values.Vars = vars
	}
	return b.playbook.Bind(b.Bound, b.values, b.Identity)
}

// makePathsAbsolute has path.playbook begin at the folder where the run was started.
func (b *Binding) makePathsAbsolute(src *Source) {
	if b.Invocation.AbsolutePaths = b.playbook.UsesPath(); !b.Invocation.AbsolutePaths {
		return
	}
	b.values.Dir = b.Invocation.Dir
	if src.Past != nil {
		b.values.Dir = src.Past.Invocation.Dir
	}
}

// takeRecorded sets the files of the past run. Their paths begin at the folder where it was started.
func (src *Source) takeRecorded(s *site.Site) error {
	r := src.Past
	inv := r.Invocation
	if r.Mirrored && s.Sent == nil { // for purge: a worker has only the run's copies
		s.Sent = r.Source
	}
	_, missing := os.Stat(inv.Dir)
	if isElsewhere := src.job != nil || r.Mirrored && missing != nil; !isElsewhere {
		if err := s.Enter(inv.Dir); err != nil {
			return engine.Tag(fmt.Errorf("cannot change to the directory in which the run was started, %s: %w. "+
				"If its files are now in another directory, create the old path as a symbolic link to that directory", inv.Dir, err), runs.ErrInput)
		}
	}
	src.id, src.skipsHooks = r.Identity, src.skipsHooks || inv.SkipHooks
	src.Target = site.Target{Inventory: inv.Inventory, Cluster: r.Cluster, Vars: src.Vars}
	if !src.TakesOnlyCluster {
		s.UsePlaybooksOf(r)
		src.Playbook, src.VarsFiles = inv.Playbook, inv.VarsFiles
	}
	return nil
}

// readFiles reads playbook and inventory, and sets the invocation but for its values.
func (b *Binding) readFiles(src *Source) (err error) {
	if b.playbook, err = b.loadPlaybook(src); err != nil {
		return err
	}
	path, err := b.site.ChooseInventory(&src.Target, src.Playbook)
	if err != nil {
		return err
	}
	switch { // the operator's shell may be in another folder, with another environment
	case src.job != nil:
		b.site.View.Select(site.SelectionOf(runs.Invocation{Dir: src.job.Spec.Dir, Inventory: path, Cluster: src.job.Cluster}))
	case src.Past != nil:
		b.site.View.Select(site.SelectionOf(src.Past.Invocation))
	case src.saved != nil:
		b.site.View.Select(site.SelectionOf(src.saved.Invocation))
	}
	inv, ds, err := b.readInventory(src, path)
	if err != nil {
		return err
	}
	b.site.View.Findings(ds, b.Sources)
	b.Bound, b.inventoryFiles = inv, slices.Collect(maps.Keys(b.Sources))
	if err := b.choosePlaybook(src); err != nil {
		return err
	}
	b.Invocation = runs.Invocation{Tool: site.Version(), Playbook: src.Playbook, Inventory: path, Cluster: src.Cluster, VarsFiles: src.VarsFiles}
	if c, err := inv.Choose(src.Cluster); err == nil { // else Bind reports it
		b.Invocation.VarsFiles = site.ExpandVarsFiles(src.VarsFiles, c.Name)
	}
	if err := b.loadHooks(src); err != nil {
		return err
	}
	if b.Invocation.Dir, err = os.Getwd(); err != nil || src.saved == nil {
		return err
	}
	// They are compared now, since otherwise a playbook that does not fit the inventory would be blamed.
	return refuseDifferences(src.saved, planfile.CompareFiles(src.saved, &planfile.Plan{
		Etcdplay: site.Version(), Invocation: runs.Invocation{Dir: b.Invocation.Dir, Inventory: path}, Inventory: b.hooks.DigestWith(inv.DigestOf(src.Cluster)),
		Playbook: planfile.Playbook{Name: b.playbook.Header.Name, Version: b.playbook.Header.Version, Digest: b.playbook.Digest()},
	}))
}

// choosePlaybook takes the file that the inventory has for the playbook's name. A past run, a saved plan, a job
// and a rehearsal have made that choice before.
func (b *Binding) choosePlaybook(src *Source) (err error) {
	if src.Past != nil || src.saved != nil || src.job != nil || b.isRehearsal(src) {
		return nil
	}
	named := src.Playbook
	if src.Playbook, err = b.site.ChoosePlaybook(named, b.Bound); err == nil && src.Playbook != named {
		err = b.loadOwnPlaybook(src, named)
	}
	if err == nil {
		b.site.WarnOfShippedCalls(b.playbook, b.Bound)
	}
	return err
}

// loadOwnPlaybook replaces the shipped playbook of this name with the site's file. A copy may lack a
// variable that check advises. Only the operator can then decide to do without the site's steps.
func (b *Binding) loadOwnPlaybook(src *Source, name string) (err error) {
	shipped := b.playbook
	if b.playbook, _, err = b.site.LoadPlaybook(src.Playbook); err != nil {
		return err
	}
	for _, v := range site.ListMissingVariables(b.playbook, shipped) {
		if findValue(src.Vars, v.Name) >= 0 {
			remedy := "To use the shipped playbook without your changes, run " + site.ShippedDir + name + " with the same variables."
			return exit.Usagef(remedy, "The inventory names %s for %s, but only the shipped playbook has the variable %q.", src.Playbook, name, v.Name)
		}
	}
	return nil
}

// readInventory reads the inventory at path. With asBegun it is the past run's copy, and the files
// only say how to connect: a run can be closed whatever has become of them.
func (b *Binding) readInventory(src *Source, path string) (*inventory.Inventory, engine.Diagnostics, error) {
	read := site.ReadInventory
	if b.site.Sent != nil {
		read = b.site.Sent.LoadInventory
	}
	now, ds, err := read(path, src.Cluster, b.Sources)
	if !src.asBegun {
		return now, ds, err
	}
	copies := map[string][]byte{}
	before, _, unusable := site.Reader(src.Past.Source).LoadInventory(path, src.Cluster, copies)
	if unusable != nil {
		return now, ds, err
	}
	before.Notices = nil // the copy does not have their URLs
	if maps.Copy(b.Sources, copies); err == nil {
		before = before.ReachedAs(now, src.Past.Cluster)
	}
	return before, nil, nil
}

// Close closes the connections.
func (b *Binding) Close() {
	b.end()
	b.Hosts.Close()
}
