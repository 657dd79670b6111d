package rehearsecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/sandboxcmd"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/reenact"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// reproduced is a sandbox at the step at which a run stopped.
type reproduced struct {
	box      *sandbox.Sandbox
	operator *rehearsal.Operator
	run      *runs.Record // the one in the sandbox
}

// repetition is everything that is needed to repeat a run, as often as wanted.
type repetition struct {
	*recording
	playbook *hcl.Playbook
	values   string     // for --vars-file
	like     rehearsing // the cluster when the run began
	sample   string     // the variable that names a snapshot which is not here, so one of the sandbox takes its place; else ""
}

// prepareRepetition reads what the run has recorded, and says what the sandbox cannot have of it.
func prepareRepetition(ui *console.Console, r *recording, f reproduction) (*repetition, error) {
	p := &repetition{recording: r}
	var err error
	if p.playbook, err = ui.Site.LoadRecorded(r.Record); err != nil {
		return nil, err
	}
	var missing []string
	if p.values, missing, err = recordedValues(r.Record, f.sensitive); err != nil {
		return nil, err
	}
	if len(missing) > 0 {
		ui.Notice("reproduce", "", fmt.Sprintf("The run journal stores no sensitive values, so the sandbox uses substitutes for %s. To use the real values, pass them with --var.", strings.Join(missing, ", ")))
	}
	files, err := os.MkdirTemp("", "etcdplay-reproduce-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(files)
	if err := writeRecordedFiles(files, p.playbook, r.Record); err != nil {
		return nil, err
	}
	p.like.Inventory, p.like.Cluster, p.like.etcds = below(files, r.Invocation.Dir, r.Invocation.Inventory), r.Cluster, f.etcds
	if err := readClusterAtStart(ui, r, p.playbook, &p.like); err != nil {
		return nil, err
	}
	p.findSnapshot(ui)
	return p, nil
}

// findSnapshot finds the snapshot that the run began with: a file on this machine, or a sample.
func (p *repetition) findSnapshot(ui *console.Console) {
	i := slices.IndexFunc(p.Inputs, func(in runs.RecordedInput) bool {
		isSource := in.Name == "snapshot" || (in.Name == "at" && p.playbook.Serves(engine.FetchesBackup))
		return isSource && !in.Sensitive && in.Value.Type() == cty.String && !in.Value.IsNull()
	})
	if i < 0 {
		return
	}
	file := site.Locate(p.Invocation.Dir, p.Inputs[i].Value.AsString())
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && !p.foreign {
		p.like.Vars = append(p.like.Vars, p.Inputs[i].Name+"="+file)
		return
	}
	p.sample = p.Inputs[i].Name
	ui.Notice("reproduce", "", fmt.Sprintf("The snapshot %s is not here: the sandbox uses one of its own.", p.Inputs[i].Value.AsString()))
}

// bringToStep creates a sandbox in dir, and runs there what the run did until it stopped. With unsent
// the changes that were begun are not made. progress is called with what is done.
func bringToStep(ctx context.Context, ui *console.Console, p *repetition, dir string, unsent bool, progress func(string)) (b *reproduced, err error) {
	s, err := makeTwin(ctx, ui, &p.like, dir, progress)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, sandboxcmd.Remove(ctx, s))
		}
	}()
	like := p.like
	if like.addSource(ctx, p.playbook, s, nil); changesEtcd(p.playbook) && !slices.ContainsFunc(like.Vars, func(v string) bool { return strings.HasPrefix(v, "source=") }) &&
		!startsContainer(ctx, s, s.Hosts()[0].Name) {
		return nil, exit.Usagef("Write for example --etcd '/srv/etcd/{version}/etcd'.", "%s changes the version of etcd. It needs the etcd binaries, in one directory per version.", p.Playbook.Name)
	}
	if err := like.addAuthority(p.playbook, s, nil); err != nil {
		return nil, err
	}
	dir = filepath.Join(s.Dir, replayDir)
	if err := writeReplay(dir, p, replay{
		Dir: p.Invocation.Dir, Playbook: replayedPlaybook(filepath.Join(dir, replayFiles), p.Record), Vars: like.Vars, Stop: p.stop, Unsent: unsent,
	}); err != nil {
		return nil, err
	}
	if p.sample != "" {
		if err := saveSample(ctx, s, filepath.Join(dir, sampleFile)); err != nil {
			return nil, err
		}
	}
	b = &reproduced{box: s, operator: &rehearsal.Operator{State: filepath.Join(s.Dir, "state"), Environ: ownEnviron(ui.Site.Environ)}}
	return b, b.replayUntilStop(ctx, p.recording, progress)
}

// saveSample saves a snapshot of a sandbox, from the first member that gives one.
func saveSample(ctx context.Context, s *sandbox.Sandbox, file string) error {
	var last error
	for _, h := range s.Hosts() {
		if h.Spare {
			continue
		}
		if last = saveSnapshot(ctx, s, h, file); last == nil {
			return nil
		}
	}
	return fmt.Errorf("no member of the sandbox returns a snapshot: %w", last)
}

func saveSnapshot(ctx context.Context, s *sandbox.Sandbox, h sandbox.Host, file string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client, err := dialTwin(s, h.ClientURL())
	if err != nil {
		return err
	}
	defer client.Close() // only read
	from, err := client.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer from.Close()
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	return errors.Join(err, f.Close())
}

// replayedPlaybook returns the playbook of the run as its replay names it: a file in dir, or one that
// comes with the program.
func replayedPlaybook(dir string, r *runs.Record) string {
	if filepath.IsAbs(r.Invocation.Playbook) {
		return below(dir, "", r.Invocation.Playbook)
	}
	return r.Invocation.Playbook
}

func writeReplay(dir string, p *repetition, r replay) error {
	if err := writeRecordedFiles(filepath.Join(dir, replayFiles), p.playbook, p.Record); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(dir, replayOriginal), os.DirFS(p.Record.Dir)); err != nil {
		return err
	}
	if p.sample != "" {
		r.Vars = append(slices.Clone(r.Vars), p.sample+"="+filepath.Join(dir, sampleFile))
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, replayVars), []byte(p.values), 0o600),
		os.WriteFile(filepath.Join(dir, replayFile), text, 0o600),
	)
}

// ownEnviron returns the environment without what it says about values and inventories: those of the
// run count.
func ownEnviron(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(e string) bool {
		return strings.HasPrefix(e, "ETCDPLAY_VAR_") || strings.HasPrefix(e, "ETCDPLAY_INVENTORY=")
	})
}

// replayUntilStop runs the playbook in the sandbox, and compares how that stopped with the run.
func (b *reproduced) replayUntilStop(ctx context.Context, r *recording, progress func(string)) error {
	end, err := b.operator.Do(ctx, func(e rehearsal.Event) {
		if e.Type == "task_start" {
			progress("running " + e.Task)
		}
	}, "sandbox", "replay", b.box.Dir)
	if err != nil {
		return err
	}
	if end.Run == "" {
		return fmt.Errorf("the playbook cannot be run in the sandbox: %s", reasonOf(end))
	}
	if b.run, err = b.operator.Record(end.Run); err != nil {
		return err
	}
	lines, err := journal.Read(b.run.Dir)
	if err != nil {
		return engine.Tag(err, runs.ErrState)
	}
	stop, err := reenact.Read(lines)
	if err != nil {
		return err
	}
	if !stop.SameStep(r.stop) {
		return fmt.Errorf("in the sandbox the run did not reach the same step: %s", stop)
	}
	return nil
}

// reasonOf returns why a command of the operator failed.
func reasonOf(end rehearsal.Ending) string {
	for _, e := range slices.Backward(end.Events) {
		switch {
		case e.Failure != nil:
			return strings.TrimPrefix(e.Failure.Task+prose.OnHost(e.Failure.Host)+": "+e.Failure.Cause, ": ")
		case e.Diagnostic.Detail != "" && e.Level == "error":
			return e.Diagnostic.Detail
		}
	}
	return end.Text
}
