package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	found "github.com/etcdplay/etcdplay/cmd/etcdplay/rehearsal"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// readSite reads the inventory, and sets the options of a sandbox that resembles its cluster.
func (a *app) readSite(ref string, r *rehearsal) error {
	path, err := r.findInventory(ref, a.env["ETCDPLAY_INVENTORY"])
	if err != nil {
		return err
	}
	inv, _, err := readInventory(path, r.cluster, map[string][]byte{})
	if err != nil {
		return err
	}
	cluster, err := inv.Choose(r.cluster)
	if err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	r.inv, r.site = inv, cluster
	o := &r.options
	o.Cluster, o.Token, o.Members, o.Names = cluster.Name, cluster.Token, len(cluster.Members), slices.Clone(cluster.Members)
	o.API, o.Debian = cluster.API, cluster.Layout == "debian"
	o.TLS, o.Auth = cluster.Scheme == "https", cluster.Auth.Username != ""
	o.Settings = map[string]map[string]string{}
	for _, h := range inv.Hosts(cluster) {
		o.Settings[h.Name] = h.Settings
		if !slices.Contains(o.Names, h.Name) {
			o.Names = append(o.Names, h.Name)
			o.Spares++
		}
	}
	return nil
}

// makeTwin creates a sandbox that is like the real cluster, with the hosts that are broken before
// the run. progress may be nil: then the screen shows it.
func (a *app) makeTwin(ctx context.Context, r *rehearsal, dir string, progress func(string)) (*sandbox.Sandbox, error) {
	o := r.options
	o.Dir, o.Progress = dir, progress
	s, err := a.makeSandbox(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := r.breakHosts(ctx, s); err != nil {
		return nil, errors.Join(err, removeTwin(ctx, s))
	}
	return s, nil
}

// breakHosts completes a new sandbox: it marks it, adds places for backups, and breaks the hosts that the
// operator has named, and those whose real member is down.
func (r *rehearsal) breakHosts(ctx context.Context, s *sandbox.Sandbox) error {
	if err := errors.Join(markRehearsal(s), addBackups(s, r.site.Backups)); err != nil {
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

// removeTwin removes a sandbox, also if ctx has ended.
func removeTwin(ctx context.Context, s *sandbox.Sandbox) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), upTimeout)
	defer cancel()
	return s.Down(ctx, false)
}

// rehearseOnce runs the playbook in a sandbox as it is, and measures it. It returns what it takes to
// try that run with faults; nil if there was none. The error is how the run ended.
func (a *app) rehearseOnce(ctx context.Context, ref string, pb *hcl.Playbook, r *rehearsal, dir string) (faults *found.Faults, err error) {
	s, err := a.makeTwin(ctx, r, filepath.Join(dir, "sandbox"), nil)
	if r.real != nil { // also if no member starts
		r.result.Findings = append(r.result.Findings, r.real.starts...)
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, removeTwin(ctx, s)) }()
	a.printNotice("rehearsal", "", fmt.Sprintf("Rehearsing %s on a sandbox with %s.", ref, strings.Join(r.options.Names, ", ")))
	a.printVersions(s)
	for _, host := range r.wreck {
		a.printNotice("rehearsal", "", host+" is killed, and its data corrupted.")
	}
	for _, host := range r.stop {
		a.printNotice("rehearsal", "", host+" is powered off.")
	}
	compareSpace := func() []found.Finding { return nil }
	if r.real != nil {
		compareSpace = r.real.measureSpace(s)
	}
	if r.addSource(ctx, pb, s, a.environ); changesEtcd(pb) && r.downloadsEtcd(pb, a.environ) && !startsContainer(ctx, s, s.Hosts()[0].Name) {
		return nil, usageErrorf("Have a folder with the program of each version: --etcd '/srv/etcd/{version}/etcd'. Or name a file: --var source=FILE.",
			"A rehearsal downloads nothing, so %s needs the programs on this machine.", pb.File.Name)
	}
	t := r.target
	t.inventory, t.cluster = s.Inventory(), ""
	load := found.StartLoad(s, dialTwin)
	here := a.withOwnState(dir)
	err = here.runPlaybook(ref, t, &questions{app: here, answerYes: true, rehearsal: true}, mode{})
	load.Stop()
	r.result.Findings = append(r.result.Findings, compareSpace()...)
	state, stateErr := here.stateDir()
	if stateErr != nil {
		return nil, stateErr
	}
	run, recordErr := runs.OpenRun(state, "")
	a.printNotice("rehearsal", "", "The rehearsal has ended. Removing its sandbox; "+r.describeContacts(pb, run))
	if refused := (*exitError)(nil); errors.As(err, &refused) && len(refused.refused) > 0 {
		r.result.Status = runs.Refused
		for _, d := range refused.refused {
			r.addFinding(findingOf(d))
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
	needs := found.MeasureNeeds(s)
	return &found.Faults{Run: run, Voters: found.Dial(dialTwin).Voters(ctx, s), Needs: needs, Parallel: needs.Parallel(dir)}, err
}

// addFinding adds a finding of the sandbox, unless the real hosts have shown the same.
func (r *rehearsal) addFinding(f found.Finding) {
	if !isExplained(f, r.result.Findings) {
		r.result.Findings = append(r.result.Findings, f)
	}
}

// dialTwin connects to a member of a sandbox as its user root.
func dialTwin(s *sandbox.Sandbox, endpoint string) (*clientv3.Client, error) {
	password, err := sandboxPassword(s)
	if err != nil {
		return nil, err
	}
	if s.API() == 2 { // that has users of its own
		password = ""
	}
	return sandboxClient(s, []string{endpoint}, password)
}
