package main

import (
	"bytes"
	"maps"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/approval"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// target selects the cluster and the values for a playbook: the flags that plan and run
// share.
type target struct {
	inventory string
	cluster   string
	vars      []string // NAME=VALUE
	varsFiles []string
	// closes is the run that is to be closed; nil for any other purpose.
	closes *runs.Record
	// saved is the plan that is to be carried out; nil for any other purpose.
	saved *planfile.Plan
	// rehearsed is set for the plan that a rehearsal makes against the real hosts.
	rehearsed bool
}

func (a *app) addTargetFlags(cmd *cobra.Command, t *target) {
	cmd.Flags().StringVar(&t.cluster, "cluster", "", "`NAME` of the cluster, if the inventory has several")
	a.addValueFlags(cmd, t)
}

// addValueFlags adds the flags of a target, without that for the cluster.
func (a *app) addValueFlags(cmd *cobra.Command, t *target) {
	f := cmd.Flags()
	f.StringVarP(&t.inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl beside the playbook, then in this folder)")
	f.StringArrayVar(&t.vars, "var", nil, "set a variable, `NAME=VALUE`; may be repeated")
	// It fails only if there is no such flag, or two functions for it.
	_ = cmd.RegisterFlagCompletionFunc("var", a.completeVariables)
	f.StringArrayVar(&t.varsFiles, "vars-file", nil, "`FILE` with values of variables, {cluster} for the cluster's name; may be repeated")
}

// operation is a playbook bound to a cluster, with everything needed to plan and run it.
type operation struct {
	program *engine.Program
	// inventory is the one of the file. complete binds the playbook to it again, with what
	// was read from the hosts.
	inventory      *inventory.Inventory
	complete       func(found map[string]engine.Installation) error
	sources        map[string][]byte // all files that were read, by path as given
	inventoryFiles []string          // those of the inventory
	scrub          *runs.Scrubber
	invocation     runs.Invocation
	hosts          *hosts.Pool
	rehearsal      bool // nothing is left of the run, neither to resume nor to do afterwards
	rehearsed      bool // see engine.Identity
	notices        *notices
	signers        *approval.Signers // nil if the run needs no approval
	// expect says how long a task of a new run is expected to take; nil for any other purpose.
	expect func(*runs.Entry) *planfile.Expected
	// outlook is that of a saved plan that is only shown.
	outlook *planfile.Outlook
}

// gcPercent is GOGC unless the environment sets it. A run uses a few MB and takes a
// second or two, and with Go's default would spend a good part of them on garbage
// collection while hosts wait.
const gcPercent = 400

// memoryLimit is GOMEMLIMIT unless the environment sets it. It counts while a backup passes
// through: what one member sends fast would make the heap grow to gcPercent of it.
const memoryLimit = 64 << 20

// prepareOperation reads and checks playbook, inventory and values. It contacts no host.
func (a *app) prepareOperation(ref string, t target, id engine.Identity) (*operation, error) {
	if a.env["GOGC"] == "" {
		debug.SetGCPercent(gcPercent)
	}
	if a.env["GOMEMLIMIT"] == "" {
		debug.SetMemoryLimit(memoryLimit)
	}
	pb, _, err := a.loadPlaybook(ref)
	if err != nil {
		return nil, err
	}
	path, err := t.findInventory(ref, a.env["ETCDPLAY_INVENTORY"])
	if err != nil {
		return nil, err
	}
	sources := map[string][]byte{}
	inv, ds, err := a.readInventory(t, path, sources)
	if err != nil {
		return nil, err
	}
	a.printFindings(ds, sources)
	inventoryFiles := slices.Collect(maps.Keys(sources))
	if c, err := inv.Choose(t.cluster); err == nil { // else Bind reports it
		t.varsFiles = expandVarsFiles(t.varsFiles, c.Name)
	}
	dir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	if t.saved != nil { // otherwise a playbook that does not fit the inventory would be blamed
		inv.DigestsAll = t.saved.Inventory == inv.Digest
		now := planfile.Plan{
			Etcdplay: programVersion(), Invocation: runs.Invocation{Dir: dir, Inventory: path}, Inventory: inv.DigestOf(t.cluster),
			Playbook: planfile.Playbook{Name: pb.Header.Name, Version: pb.Header.Version, Digest: pb.Digest()},
		}
		if err := a.refuseDifferences(t.saved, planfile.CompareFiles(t.saved, &now)); err != nil {
			return nil, err
		}
	}
	id.Rehearsal = t.rehearsed || isRehearsal(inv)
	values := hcl.Values{Files: t.varsFiles, Env: a.environ, Vars: t.vars, Cluster: t.cluster}
	program, ds := pb.Bind(inv, values, id)
	maps.Copy(sources, pb.Sources()) // Bind has read the variable files too
	if err := checkFindings(ds, sources); err != nil {
		return nil, err
	}
	a.printFindings(ds, sources)

	scrub := &runs.Scrubber{}
	if a.job != nil {
		scrub = &a.job.scrub
	}
	op := &operation{
		program: program, inventory: inv, inventoryFiles: inventoryFiles, sources: sources, scrub: scrub, hosts: hosts.New(program.Hosts, login{a, scrub}.sshConfig),
		invocation: runs.Invocation{Tool: programVersion(), Dir: dir, Playbook: ref, Inventory: path, Cluster: t.cluster, VarsFiles: t.varsFiles},
	}
	op.rehearsed = id.Rehearsal
	op.complete = func(found map[string]engine.Installation) error {
		full, ds := pb.Bind(inv.Complete(program.Cluster.Name, found), values, id)
		if err := checkFindings(ds, sources); err != nil {
			return err
		}
		op.program, op.invocation.Installations = full, found
		op.hosts.SetHosts(full.Hosts)
		return nil
	}
	for _, in := range program.Inputs {
		if !in.Sensitive {
			if i := slices.IndexFunc(t.vars, func(v string) bool { return strings.HasPrefix(v, in.Name+"=") }); i >= 0 {
				op.invocation.Vars = append(op.invocation.Vars, t.vars[i])
			}
			continue
		}
		op.scrub.AddInput(in)
	}
	// If it cannot be read, the first task that needs it reports that.
	if password, err := etcd.Password(program.Cluster.Auth); err == nil {
		op.scrub.Add(password)
	}
	for _, n := range program.Notices {
		op.scrub.Add(n.URL)
	}
	a.screen.Scrub(op.scrub.String)
	return op, nil
}

// removedURL takes the place of the URL of a notice.
const removedURL = "https://removed.invalid"

// copies returns the files that the run's folder keeps. They do not have the URLs of notices,
// which may be secrets: these are always taken from the inventory itself. A file with sensitive values
// is not among them.
func (op *operation) copies() map[string][]byte {
	kept := maps.Clone(op.sources)
	for _, path := range op.invocation.VarsFiles {
		if slices.ContainsFunc(op.program.Inputs, func(in engine.Input) bool { return in.Sensitive && sets(kept[path], in.Name) }) {
			delete(kept, path)
		}
	}
	for _, n := range op.program.Notices {
		removeURL(kept, op.inventoryFiles, n.URL)
	}
	return kept
}

// sets reports whether a file of values sets a variable, also if a later value replaces that one.
func sets(file []byte, name string) bool {
	return regexp.MustCompile(`(?m)^\W*` + regexp.QuoteMeta(name) + `\s*=`).Match(file)
}

// removeURL replaces the URL of a notice in some of the files.
func removeURL(files map[string][]byte, paths []string, url string) {
	for _, path := range paths {
		if url != "" {
			files[path] = bytes.ReplaceAll(files[path], []byte(url), []byte(removedURL))
		}
	}
}
