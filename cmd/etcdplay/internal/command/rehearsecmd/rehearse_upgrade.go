package rehearsecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// changesEtcd reports whether a playbook replaces the program of etcd.
func changesEtcd(pb *hcl.Playbook) bool { return pb.Serves(engine.ReplacesProgram) }

// checkUpgradable refuses the rehearsal of an upgrade in a sandbox that would begin with the
// built-in etcd, which is the newest.
func checkUpgradable(pb *hcl.Playbook, o sandbox.Options) error {
	if !changesEtcd(pb) || o.Etcd != "" || len(o.Etcds) > 0 {
		return nil
	}
	return exit.Usagef("Put the etcd binary of each version on the upgrade path in its own directory, and pass the binary that your cluster runs: --etcd /srv/etcd/3.5.35/etcd. "+
		"The version is not read from the real hosts. "+
		"With --etcd '/srv/etcd/{version}/etcd' the rehearsal starts with the oldest version there.",
		"%s changes the version of etcd, so its rehearsal needs the etcd binaries.", pb.File.Name)
}

// printVersions prints which version the hosts of a sandbox begin with, unless it is the
// built-in one.
func printVersions(ui *console.Console, s *sandbox.Sandbox) {
	hosts := map[string][]string{}
	var versions []string
	for _, h := range s.Hosts() {
		if h.Version == "" {
			continue
		}
		versions = lists.AppendNew(versions, h.Version)
		hosts[h.Version] = append(hosts[h.Version], h.Name)
	}
	for _, v := range versions {
		ui.Notice("rehearsal", "", fmt.Sprintf("The rehearsal starts with etcd %s on %s.", v, strings.Join(hosts[v], ", ")))
	}
}

// addSource has a playbook that changes the program of etcd take it from where --etcd leads to, and
// one that restores a backup take the snapshot that the sandbox began with, unless the operator names
// another file. One that writes to a folder of this machine gets that of the sandbox.
func (r *rehearsing) addSource(ctx context.Context, pb *hcl.Playbook, s *sandbox.Sandbox, environ []string) {
	inputs, _ := pb.Inputs(nil, hcl.Values{Files: r.VarsFiles, Env: environ, Vars: r.Vars}) // what is wrong with them is told by the run
	for _, in := range inputs {
		switch {
		case in.Name == site.ShippedVariable(pb, "source") && changesEtcd(pb) && isDownload(in.Value):
			i := slices.IndexFunc(s.Hosts(), func(h sandbox.Host) bool { return strings.Contains(h.Etcd, "{version}") })
			if i >= 0 && !startsContainer(ctx, s, s.Hosts()[i].Name) {
				r.setVar(in.Name, s.Hosts()[i].Etcd)
			}
		case in.Name == site.ShippedVariable(pb, "backup_dir") && pb.Header.Name == "snapshot-v3",
			in.Name == site.ShippedVariable(pb, "directory") && pb.Header.Name == "provision-member":
			if pb.Header.Name == "provision-member" || isSet(inputs, site.ShippedVariable(pb, "to_controller")) { // a folder of this machine
				r.setVar(in.Name, s.Dir)
			}
		case r.file != "" && (namesBackup(pb, in) || namesMoment(pb, in)):
			// The places for backups of a sandbox are empty.
			r.setVar(in.Name, r.file)
		}
	}
}

// isDownload reports whether the value of a variable source is no file of this machine.
func isDownload(v cty.Value) bool {
	v, _ = v.Unmark()
	return v.IsNull() || v.Type() == cty.String && v.IsKnown() && strings.Contains(v.AsString(), "://")
}

// downloadsEtcd reports whether the playbook has a variable source that names no file.
func (r *rehearsing) downloadsEtcd(pb *hcl.Playbook, environ []string) bool {
	inputs, _ := pb.Inputs(nil, hcl.Values{Files: r.VarsFiles, Env: environ, Vars: r.Vars}) // as in addSource
	return slices.ContainsFunc(inputs, func(in engine.Input) bool {
		return in.Name == site.ShippedVariable(pb, "source") && isDownload(in.Value)
	})
}

func isSet(inputs []engine.Input, name string) bool {
	return slices.ContainsFunc(inputs, func(in engine.Input) bool { return in.Name == name && in.Value.RawEquals(cty.True) })
}

// startsContainer reports whether the unit on a host of the sandbox starts an image, which needs no source.
func startsContainer(ctx context.Context, s *sandbox.Sandbox, name string) bool {
	host, err := sandbox.Dial(ctx, s.Dir, name)
	if err != nil {
		return false // the run reports it
	}
	u, _ := host.Unit(ctx, s.Unit()) // as above
	start, _ := etcdunit.Read(ctx, host, u)
	_, ok := start.Image()
	return ok
}

// setVar is as if the operator had given this value with --var, and no other.
func (r *rehearsing) setVar(name, value string) {
	others := slices.DeleteFunc(slices.Clone(r.Vars), func(v string) bool { return strings.HasPrefix(v, name+"=") })
	r.Vars = append(others, name+"="+value)
}

// isBackup reports whether the value of a variable stands for a backup, and not for a file.
func isBackup(v cty.Value) bool {
	return v.Type() == cty.String && v.IsKnown() && !v.IsNull() && !v.IsMarked() && backup.IsChoice(v.AsString())
}
