package rehearsecmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"golang.org/x/crypto/bcrypt"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
	"github.com/etcdplay/etcdplay/tasks/export/snapshot"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

// beginWithSnapshot has the members of new sandboxes begin with the data of the snapshot that
// --snapshot names, which it checks first. A backup is fetched into the folder dir.
func beginWithSnapshot(ctx context.Context, ui *console.Console, r *rehearsing, dir string, o *sandbox.Options) error {
	file, what, err := findSnapshot(ctx, ui, r, dir)
	if err != nil {
		return err
	}
	ui.ShowWork("checking the snapshot")
	contents, err := snapshot.Inspect(ctx, file)
	ui.EndWork()
	if err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	r.file, r.result.Data = file, what+", "+size.Format(contents.Size)
	if contents.Auth && r.site.Auth.Username == "" {
		ui.Notice("rehearsal", "", "The snapshot has authentication enabled, but the inventory names no user. The sandbox has its own credentials, but the real cluster will need those of the snapshot.")
	}
	o.Since = contents.Version
	if contents.Size > etcdflags.DefaultQuota/2 {
		o.Quota = 2 * contents.Size
	}
	var hash []byte
	if r.password != "" {
		if hash, err = bcrypt.GenerateFromPassword([]byte(r.password), bcrypt.MinCost); err != nil { // the password is random
			return err
		}
	}
	o.Seed = func(ctx context.Context, m sandbox.NewMember) error {
		err := snapshot.PracticeMember{
			Snapshot: file, Contents: contents, Name: m.MemberName(), PeerURL: m.PeerURL(), InitialCluster: m.InitialCluster,
			Token: m.Token, DataDir: m.DataDir, Version: m.Version, RootHash: hash,
		}.Seed(ctx)
		if err != nil {
			return fmt.Errorf("the data of %s: %w", m.Name, err)
		}
		return nil
	}
	return nil
}

// pinSnapshot turns the value of --snapshot into an absolute path, a backup or a moment. A file that exists wins over
// any other meaning of its name.
func (r *rehearsing) pinSnapshot() (err error) {
	if r.snapshot == "" {
		return nil
	}
	if _, err := os.Stat(r.snapshot); !errors.Is(err, fs.ErrNotExist) {
		r.snapshot, err = filepath.Abs(r.snapshot)
		return err
	}
	if r.snapshot, err = keyspace.PinSnapshot(r.snapshot, r.result.Began); err != nil {
		return exit.Usagef("", "%s", exit.Sentence(err))
	}
	source, err := keyspace.ParseSource(r.snapshot)
	switch {
	case err != nil:
		return exit.Usagef("", "%s", exit.Sentence(err))
	case source.NeedsInventory() && !source.IsBackup():
		return exit.Usagef("Copy it to this machine, and pass its path.", "%s is on a real host, from which a rehearsal copies no data.", r.snapshot)
	}
	return nil
}

// findSnapshot returns the path of the snapshot, and what it is.
func findSnapshot(ctx context.Context, ui *console.Console, r *rehearsing, dir string) (file, what string, err error) {
	if filepath.IsAbs(r.snapshot) {
		return r.snapshot, "snapshot " + r.snapshot, nil
	}
	r.fetched = true
	ui.ShowWork("fetching the backup")
	defer ui.EndWork()
	scrub := ui.Site.NewScrubber()
	all := r.inv.Hosts(r.site)
	pool := ui.Site.NewPool(r.site, all, scrub)
	defer pool.Close()
	state, _ := ui.Site.StateDir() // without one, no segments wait
	look := runs.ReadOnlyLook(&engine.Program{Cluster: r.site, Hosts: all}, runs.Env{
		Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept, StateDir: state, Version: site.Version(),
	})
	fetched, err := backup.FetchSource(ctx, ui.WithProgress(look), r.snapshot, dir)
	if err != nil {
		return "", "", err
	}
	file, b, notes := fetched.Path, fetched.Backup, fetched.Notes
	if strings.HasPrefix(r.snapshot, keyspace.SpellMoment("")) {
		for _, n := range notes {
			ui.Notice("rehearsal", "", fmt.Sprintf("Revision %d: %s.", b.Revision, n))
		}
		return file, fmt.Sprintf("revision %d of the continuous backup", b.Revision), nil
	}
	for _, n := range notes {
		ui.Notice("rehearsal", "", "Backup "+b.Name+": "+n+".")
	}
	return file, "backup " + b.Name + " from " + b.Place, nil
}

// findNamedBackup returns the backup or the moment that the playbook is told to restore; "" if there is none.
func (r *rehearsing) findNamedBackup(pb *hcl.Playbook, environ []string) string {
	inputs, _ := pb.Inputs(nil, hcl.Values{Files: r.VarsFiles, Env: environ, Vars: r.Vars}) // the run reports wrong values
	for _, in := range inputs {
		switch {
		case namesBackup(pb, in):
			return in.Value.AsString()
		case namesMoment(pb, in):
			return keyspace.SpellMoment(in.Value.AsString())
		}
	}
	return ""
}

// namesBackup reports whether the value of a variable chooses one of the cluster's backups.
func namesBackup(pb *hcl.Playbook, in engine.Input) bool {
	kind := pb.Variable(in.Name).Source
	return (kind == sourcename.OfSnapshot || kind == sourcename.OfKeys) && isBackup(in.Value)
}

// namesMoment reports whether the value of a variable chooses a moment of the cluster's continuous backup.
func namesMoment(pb *hcl.Playbook, in engine.Input) bool {
	isText := in.Value.Type() == cty.String && in.Value.IsKnown() && !in.Value.IsNull() && !in.Value.IsMarked()
	isSource := pb.Variable(in.Name).Source == sourcename.OfMoment
	return isSource && isText && backup.IsChoice(keyspace.SpellMoment(in.Value.AsString()))
}
