package rehearsecmd

import (
	"context"
	"crypto/rand"
	"maps"
	"path/filepath"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
	"github.com/etcdplay/etcdplay/tasks/export/snapshot"
)

// requireCredentials closes the sandbox if it gets real data, since any account of this machine can reach its ports.
// Its members then demand a password from their first start, also if the real cluster does not.
func (r *rehearsing) requireCredentials(pb *hcl.Playbook, environ []string) error {
	o := &r.options
	hasRealData := r.snapshot != "" || mayReadFile(pb, hcl.Values{Files: r.VarsFiles, Env: environ, Vars: r.Vars})
	needsCertificate := o.TLS && !o.OpenHTTP && o.Twin == nil // a twin admits the clients that the real hosts do
	if !hasRealData {
		return nil
	}
	cannotKeepPassword := o.API == 2 || pb.Serves(engine.SwitchesAuth)
	if cannotKeepPassword && !needsCertificate {
		return exit.Usagef("Rehearse it without a snapshot.",
			"%s needs a sandbox without authentication of the v3 API, where every account of this machine could read the keys of the snapshot.", pb.File.Name)
	}
	o.Auth = o.Auth || !needsCertificate
	if o.Auth {
		r.password = rand.Text()
	}
	return nil
}

// mayReadFile reports whether a playbook may take keys from a file. One that can fetch a backup need not declare its source.
func mayReadFile(pb *hcl.Playbook, values hcl.Values) bool {
	inputs, _ := pb.Inputs(nil, values) // the run reports wrong values
	return slices.ContainsFunc(inputs, func(in engine.Input) bool {
		v, _ := in.Value.Unmark()
		isPath := v.Type() == cty.String && v.IsKnown() && !v.IsNull() && filepath.IsAbs(v.AsString())
		return isPath && (pb.Variable(in.Name).Source != "" || pb.Serves(engine.FetchesBackup))
	})
}

// fitCredentials makes a restore use a copy of its snapshot, in dir, that accepts the credentials of the sandbox. The
// restored cluster would otherwise demand the real ones, which must not be written to a sandbox. Those are compared
// with the snapshot instead.
func (r *rehearsing) fitCredentials(ctx context.Context, ui *console.Console, pb *hcl.Playbook, dir string) error {
	values := hcl.Values{Files: r.VarsFiles, Env: ui.Site.Environ, Vars: r.Vars}
	variable, file := findRestoredFile(pb, values)
	if file == "" {
		return nil
	}
	inputs, _ := pb.Inputs(nil, values) // the run reports wrong values
	fitted := snapshot.PracticeCopy{
		Snapshot: file, To: filepath.Join(dir, "snapshot-for-sandbox.db"), RootPassword: r.password,
		Unhashed: isSet(inputs, site.ShippedVariable(pb, "snapshot_from_data_dir")),
	}
	isWritten, problem, err := fitted.Write(ctx, r.site)
	if !isWritten {
		return err
	}
	r.setVar(variable, fitted.To)
	ui.Notice("rehearsal", "", "The rehearsal restores a copy of the snapshot that has the credentials of the sandbox.")
	if _, err := etcd.Password(r.site.Auth); err != nil {
		r.addFinding(rehearsal.Finding{Note: true, Text: "The inventory's password was not compared with the snapshot.", Help: exit.Sentence(err)})
	}
	if problem != "" {
		r.hasWrongCredentials = true
		r.addFinding(rehearsal.Finding{
			Text: "The restored cluster would refuse the inventory's credentials: " + problem + ".",
			Help: "Before the restore, put credentials from the time of the snapshot into the inventory.",
		})
	}
	return nil
}

// findRestoredFile returns the file of this machine from which a playbook restores a whole cluster, and the variable
// that names it; "" if there is none.
func findRestoredFile(pb *hcl.Playbook, values hcl.Values) (variable, file string) {
	if !pb.Serves(engine.RestoresData) { // restore-keys brings back no users
		return "", ""
	}
	sources := operation.ReadSources(pb, values)
	for _, variable := range slices.Sorted(maps.Keys(sources)) {
		if filepath.IsAbs(sources[variable]) {
			return variable, sources[variable]
		}
	}
	return "", ""
}
