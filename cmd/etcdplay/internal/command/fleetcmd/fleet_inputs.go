package fleetcmd

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// fleetSite is the playbook and the inventory of a fleet run, as they are on this machine.
type fleetSite struct {
	*fleets
	spec      *fleet.Spec
	named     string // the playbook as the operator has named it; "" unless the fleet run is new
	playbook  *hcl.Playbook
	files     fleet.Files // of the playbook, without those that come with the program
	inventory *site.WholeInventory
	machines  inventory.Machines
	withheld  []string // files of values that are not sent

	// keepsGoing makes a cluster whose files cannot be used one of the broken ones, instead of an error.
	keepsGoing bool
	broken     map[string]string // why, by cluster
	values     map[string]string // see fleet.Cluster.Values, by cluster
	strictest  string            // a cluster that needs the most approvals
	required   int               // how many
	// checkPlan compares a cluster with the saved plan of a new fleet run; nil if there is none.
	checkPlan func(p *engine.Program, inventoryDigest string, files fleet.Files) error
}

// openSite reads playbook and inventory, and sets the name and the digest of spec.
func (p *fleets) openSite(spec *fleet.Spec) (_ *fleetSite, err error) {
	if p.ui.Site.Env["GOGC"] == "" { // the runs do the work, and need the memory more
		debug.SetGCPercent(40)
	}
	s := &fleetSite{fleets: p, spec: spec, machines: inventory.Machines{}, broken: map[string]string{}, values: map[string]string{}}
	if err := s.readPlaybook(); err != nil {
		return nil, err
	}
	if s.inventory, err = site.OpenWholeInventory(spec.Inventory); err != nil {
		return nil, err
	}
	p.ui.Findings(s.inventory.Warnings, map[string][]byte{s.inventory.Main.Path: s.inventory.Main.Text})
	return s, nil
}

// readPlaybook reads the playbook, and sets the name and the digest of the spec.
func (s *fleetSite) readPlaybook() (err error) {
	spec := s.spec
	if s.playbook, _, err = s.ui.Site.LoadPlaybook(spec.Playbook); err != nil {
		return err
	}
	if _, shipped, _ := s.ui.Site.FindPlaybook(spec.Playbook); shipped == nil { // it was found just now
		s.files = site.OwnSources(s.playbook, nil)
	}
	if where := s.playbook.FindSecret(); where != "" && s.usesTemporal() {
		return exit.Usagef("Use a sensitive variable without a default, and set "+hcl.EnvPrefix+"NAME on each worker.", "The playbook would send a secret to Temporal: %s.", where)
	}
	spec.Name, spec.Digest = s.playbook.Header.Name, fmt.Sprintf("sha256:%x", sha256.Sum256(report.JSON(s.files)))
	return nil
}

// choosePlaybook takes the file that the main file of the inventory has for the playbook's name.
func (s *fleetSite) choosePlaybook() (err error) {
	s.named = s.spec.Playbook
	if s.spec.Playbook, err = s.ui.Site.ChoosePlaybook(s.named, s.inventory.Shared()); err != nil || s.spec.Playbook == s.named {
		return err
	}
	return s.readPlaybook()
}

// takeValues sets the values of a new fleet run, from --var and from the environment. Of sensitive ones it
// keeps only the names.
func (s *fleetSite) takeValues(given []string) (err error) {
	s.spec.Secrets = map[string]bool{}
	for _, v := range s.playbook.Variables() {
		inGiven := slices.ContainsFunc(given, func(g string) bool {
			value, ok := strings.CutPrefix(g, v.Name+"=")
			return ok && hasSecret(value)
		})
		if v.Sensitive || inGiven || hasSecret(s.ui.Site.Env[hcl.EnvPrefix+v.Name]) {
			s.spec.Secrets[v.Name] = false
		}
	}
	if s.spec.Vars, err = s.moveSecrets(given, s.spec.Secrets); err != nil {
		return err
	}
	for _, v := range s.playbook.Variables() {
		_, isSecret := s.spec.Secrets[v.Name]
		switch value, isSet := s.ui.Site.Env[hcl.EnvPrefix+v.Name]; {
		case isSecret:
			s.spec.Secrets[v.Name] = isSet
		case isSet && !slices.ContainsFunc(given, func(g string) bool { return strings.HasPrefix(g, v.Name+"=") }):
			s.spec.Vars = append(s.spec.Vars, v.Name+"="+value)
		}
	}
	return nil
}

// hasSecret reports whether a value has what looks like a secret, such as a password in a URL.
func hasSecret(value string) bool { return len(secret.Find(value)) > 0 }

// moveSecrets moves sensitive values of --var to the environment, where jobs find them. It returns the others.
func (p *fleets) moveSecrets(given []string, secrets map[string]bool) (others []string, err error) {
	for _, v := range given {
		name, value, hasValue := strings.Cut(v, "=")
		name = strings.TrimSpace(name)
		switch _, isSecret := secrets[name]; {
		case !isSecret || !hasValue:
			others = append(others, v)
		case p.usesTemporal():
			return nil, exit.Usagef("Omit it here, and set "+hcl.EnvPrefix+name+" on each worker.", "var.%s is sensitive, so its value is not sent to Temporal.", name)
		default:
			p.ui.Site.Env[hcl.EnvPrefix+name], p.ui.Site.Environ = value, append(slices.Clip(p.ui.Site.Environ), hcl.EnvPrefix+name+"="+value)
		}
	}
	return others, nil
}

// mostReported is of how many clusters the mistakes are shown.
const mostReported = 3

// readInputs reads the files of these clusters, and checks all that needs no host. So a mistake in the
// values of the last cluster is found before the first is changed. With keepsGoing, only a mistake that
// leaves no cluster is an error.
func (s *fleetSite) readInputs(clusters []string) (fleet.Inputs, error) {
	in := fleet.Inputs{Playbook: s.files, Clusters: map[string]fleet.Files{}, Shared: readShared(s.inventory)}
	var wrong, reported []string
	code := 0
	for _, name := range clusters {
		files := fleet.Files{}
		err := s.readCluster(name, files)
		if err == nil {
			in.Clusters[name] = files // those of a broken one may have a secret that was not found
			continue
		}
		wrong, s.broken[name] = append(wrong, name), shortenNote(err.Error())
		if len(reported) < mostReported && !slices.Contains(reported, err.Error()) {
			reported, code = append(reported, err.Error()), s.ui.ReportError(err)
		}
	}
	if len(wrong) > 0 && (!s.keepsGoing || len(wrong) == len(clusters)) {
		s.ui.Notice("fleet_notice", "", "Nothing was done. This concerns "+fleet.ListNames(wrong)+".")
		return in, &exit.ShownError{Code: code, Cause: fmt.Errorf("%s: %s", fleet.ListNames(wrong), s.broken[wrong[0]])}
	}
	if len(wrong) > 0 {
		s.ui.Notice("fleet_notice", "", "This counts as a failure of "+fleet.ListNames(wrong)+". The other clusters continue.")
	}
	if len(s.withheld) > 0 {
		s.ui.Notice("fleet_notice", "", "Files with sensitive values are not sent to Temporal. Each worker needs its own "+fleet.ListNames(s.withheld)+".")
	}
	return in, nil
}

// addDone adds the inventories of the clusters that are done, and that later gates check again.
func (s *fleetSite) addDone(f *fleet.Fleet, in fleet.Inputs) {
	for _, c := range f.Clusters {
		if !c.State.IsFinal() || !f.NeedsFiles(c) {
			continue
		}
		// Without its files, the gate reports that it cannot check the cluster.
		files := fleet.Files{}
		if inv, _, err := s.inventory.OpenCluster(c.Name, files); err == nil && s.refuseSecrets(inv, maps.Clone(files)) == nil {
			in.Clusters[c.Name] = files
		}
	}
}

// readCluster adds the inventory and the values of a cluster to files.
func (s *fleetSite) readCluster(name string, files fleet.Files) error {
	inv, cluster, err := s.inventory.OpenCluster(name, files)
	if err != nil {
		return err
	}
	if own, has := inv.Playbooks[s.named]; has && own.Path != s.spec.Playbook {
		return exit.Usagef("Exclude the cluster with --select, and run that file for it.", "%s has its own file for %s, %s, and a fleet run has one playbook.", own.Range.File, s.named, own.Path)
	}
	values := hcl.Values{Files: site.ExpandVarsFiles(s.spec.VarsFiles, name), Env: s.ui.Site.Environ, Vars: s.spec.Vars, Cluster: name, Dir: s.spec.Dir}
	if s.named == "" { // the values of the environment were recorded at the beginning
		values.Env = keepSecrets(values.Env, *s.spec)
	}
	program, ds := s.checkValues(inv, values)
	if ds = append(ds, s.machines.Add(inv, cluster)...); ds.HasErrors() {
		maps.Copy(files, s.playbook.Sources())
		return exit.CheckFindings(ds, files)
	}
	if err := s.refuseSecrets(inv, maps.Clone(files)); err != nil {
		return err
	}
	hooks, err := s.addHookFiles(inv, files)
	if err != nil {
		return err
	}
	changes := runs.ChangesCluster(program)
	s.spec.Changes, s.values[name] = s.spec.Changes || changes, digestValues(program, inv, hooks, changes)
	if s.strictest == "" || inv.Approval.Required > s.required {
		s.strictest, s.required = name, inv.Approval.Required
	}
	if inv.Approval.Required > 0 && !operation.LeavesCluster(program) && !s.spec.Dry && s.spec.Plan == "" {
		return refuseWithoutPlan()
	}
	if s.checkPlan != nil {
		if err := s.checkPlan(program, hooks.DigestWith(inv.DigestOf(name)), files); err != nil {
			return err
		}
	}
	for _, path := range values.Files {
		if s.usesTemporal() && s.hasSecret(inv, name, path) {
			s.withheld = lists.AppendNew(s.withheld, path)
		} else if files[path], err = site.ReadFile(path); err != nil {
			return err
		}
	}
	return nil
}

// refuseSecrets returns an error if the inventory, whose files are given, would take a secret to Temporal.
// Skipped hooks count too, since their text is sent.
func (s *fleetSite) refuseSecrets(inv *inventory.Inventory, files fleet.Files) error {
	if !s.usesTemporal() {
		return nil
	}
	for _, n := range inv.Notices {
		if n.URL != "" {
			return exit.Usagef("Write url_env or url_file, and give each worker that variable or file.", "The url of notify %q in %s may be a secret, so the inventory is not sent to Temporal.", n.Name, n.Range.File)
		}
	}
	hooks, err := s.ui.Site.LoadHooks(inv, nil, files)
	if where := hooks.FindSecret(); err == nil && where != "" {
		return exit.Usagef("Use a sensitive variable without a default, and set "+hcl.EnvPrefix+"NAME on each worker.", "A hook would send a secret to Temporal: %s.", where)
	}
	return err
}

// addHookFiles checks the hooks of an inventory, and adds the files that they need. It returns nil if they are skipped.
func (s *fleetSite) addHookFiles(inv *inventory.Inventory, files fleet.Files) (*hcl.Hooks, error) {
	if s.spec.SkipHooks {
		return nil, nil
	}
	hooks, err := s.ui.Site.LoadHooks(inv, nil, files)
	maps.DeleteFunc(files, func(name string, _ []byte) bool { return strings.HasPrefix(name, hcl.Shipped+"/") })
	return hooks, err
}

// hasSecret reports whether a file of values has a sensitive one.
func (s *fleetSite) hasSecret(inv *inventory.Inventory, cluster, path string) bool {
	inputs, _ := s.playbook.Inputs(inv, hcl.Values{Files: []string{path}, Cluster: cluster}) // checkValues has the findings
	return slices.ContainsFunc(inputs, func(in engine.Input) bool { return in.Sensitive && strings.HasPrefix(in.Source, path+" line ") })
}

// checkValues binds the playbook to a cluster. Sensitive values may be known to workers only.
func (s *fleetSite) checkValues(inv *inventory.Inventory, values hcl.Values) (*engine.Program, engine.Diagnostics) {
	values.SecretsLater = s.usesTemporal()
	return s.playbook.Bind(inv, values, engine.Identity{ID: s.spec.ID, StartedAt: s.spec.Created, User: s.spec.User})
}
