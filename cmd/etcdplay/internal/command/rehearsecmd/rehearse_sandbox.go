package rehearsecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/sandboxcmd"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// readSite reads the inventory, and sets the options of a sandbox that resembles its cluster.
func readSite(ui *console.Console, ref string, r *rehearsing) error {
	path, err := ui.Site.ChooseInventory(&r.Target, ref)
	if err != nil {
		return err
	}
	inv, cluster, err := site.ReadCluster(path, r.Cluster)
	if err != nil {
		return err
	}
	r.Inventory, r.inv, r.site = path, inv, cluster
	if len(inv.Hooks) > 0 {
		ui.Notice("rehearsal", "", "The hooks of the inventory are left out of the rehearsal.")
	}
	sandboxcmd.Resemble(&r.options, inv, cluster)
	return nil
}

// makeTwin creates a sandbox that is like the real cluster, with the hosts that are broken before
// the run. progress may be nil: then the screen shows it.
func makeTwin(ctx context.Context, ui *console.Console, r *rehearsing, dir string, progress func(string)) (*sandbox.Sandbox, error) {
	o := r.options
	o.Dir, o.Progress = dir, progress
	s, err := sandboxcmd.MakeWithPassword(ctx, ui, o, r.password)
	if err != nil {
		return nil, err
	}
	if err := r.breakHosts(ctx, s); err != nil {
		return nil, errors.Join(err, sandboxcmd.Remove(ctx, s))
	}
	return s, nil
}

// breakHosts completes a new sandbox: it marks it, adds places for backups, and breaks the hosts that the
// operator has named, and those whose real member is down.
func (r *rehearsing) breakHosts(ctx context.Context, s *sandbox.Sandbox) error {
	if err := errors.Join(site.MarkRehearsal(s), addBackups(s, r.site.Backups)); err != nil {
		return err
	}
	for _, host := range r.wreck {
		if err := s.Wreck(ctx, host); err != nil {
			return err
		}
	}
	for _, host := range r.stop {
		if err := s.StopHost(ctx, host); err != nil {
			return err
		}
	}
	if r.real == nil {
		return nil
	}
	return r.real.stopMembers(ctx, s)
}

// rehearseOnce runs the playbook in a sandbox as it is, and measures it. It returns what it takes to
// try that run with faults; nil if there was none. The error is how the run ended.
func rehearseOnce(ctx context.Context, ui *console.Console, ref string, pb *hcl.Playbook, r *rehearsing, dir string) (faults *rehearsal.Faults, err error) {
	s, err := makeTwin(ctx, ui, r, filepath.Join(dir, "sandbox"), nil)
	if r.real != nil { // also if no member starts
		r.result.Findings = append(r.result.Findings, r.real.starts...)
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, sandboxcmd.Remove(ctx, s)) }()
	ui.Notice("rehearsal", "", fmt.Sprintf("Rehearsing %s on a sandbox with %s.", ref, strings.Join(r.options.Names, ", ")))
	printVersions(ui, s)
	for _, host := range r.wreck {
		ui.Notice("rehearsal", "", host+" is killed, and its data corrupted.")
	}
	for _, host := range r.stop {
		ui.Notice("rehearsal", "", host+" is powered off.")
	}
	compareSpace := func() []rehearsal.Finding { return nil }
	if r.real != nil {
		compareSpace = r.real.measureSpace(s)
	}
	if r.addSource(ctx, pb, s, ui.Site.Environ); changesEtcd(pb) && r.downloadsEtcd(pb, ui.Site.Environ) && !startsContainer(ctx, s, s.Hosts()[0].Name) {
		return nil, exit.Usagef("Put the etcd binaries in one directory per version, and pass the path: --etcd '/srv/etcd/{version}/etcd'. Or name a file: --var source=FILE.",
			"A rehearsal downloads nothing, so %s needs the etcd binaries on this machine.", pb.File.Name)
	}
	if err := r.addAuthority(pb, s, ui.Site.Environ); err != nil {
		return nil, err
	}
	r.addPassword(pb, s, ui.Site.Environ)
	r.addClientCertAuth(pb, ui.Site.Environ)
	if err := r.fitCredentials(ctx, ui, pb, dir); err != nil {
		return nil, err
	}
	t := r.Target
	t.Inventory, t.Cluster = s.Inventory(), ""
	load := rehearsal.StartLoad(s, dialTwin)
	here := ui.WithOwnState(dir)
	err = here.Play(operation.Request{Playbook: ref, Target: t, Rehearsal: true})
	load.Stop()
	r.result.Findings = append(r.result.Findings, compareSpace()...)
	run, recordErr := here.Site.OpenRun()
	ui.Notice("rehearsal", "", "The rehearsal has ended. Removing its sandbox; "+r.describeContacts(pb, run))
	if refused, ok := errors.AsType[*exit.ShownError](err); ok && len(refused.Failed) > 0 {
		r.result.Status = runs.Refused
		for _, d := range refused.Failed {
			r.addFinding(findingOf(d))
		}
		if len(r.wreck) == 0 {
			const help = "If the playbook is for failed members, add --wreck HOST for each. That kills the member in the sandbox, and corrupts its data."
			r.result.Findings = append(r.result.Findings, rehearsal.Finding{Note: true, Text: "The rehearsal ran without --wreck.", Help: help})
		}
		return nil, err
	}
	if recordErr != nil {
		return nil, cmp.Or(err, recordErr)
	}
	r.result.Measure(run, load)
	if f := run.Failure; f != nil {
		r.addFinding(failureOf(f))
	}
	needs := rehearsal.MeasureNeeds(s)
	return &rehearsal.Faults{Run: run, Voters: rehearsal.Dial(dialTwin).Voters(ctx, s), Needs: needs, Parallel: needs.Parallel(dir)}, err
}

// addFinding adds a finding of the sandbox, unless the real hosts have shown the same.
func (r *rehearsing) addFinding(f rehearsal.Finding) {
	if !isExplained(f, r.result.Findings) {
		r.result.Findings = append(r.result.Findings, f)
	}
}

// dialTwin connects to a member of a sandbox as its user root.
func dialTwin(s *sandbox.Sandbox, endpoint string) (*clientv3.Client, error) {
	password, err := sandboxcmd.ReadPassword(s)
	if err != nil {
		return nil, err
	}
	if s.API() == 2 { // that has users of its own
		password = ""
	}
	return sandboxcmd.NewClient(s, []string{endpoint}, password)
}
