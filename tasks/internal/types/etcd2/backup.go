package etcd2

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func backupType() *engine.Type {
	return engine.Define(engine.Spec[backupArgs, backupState, backupResults]{
		Name: "etcd2_backup",
		Doc: "Copies the data of a stopped member with the host's etcdctl backup, including the v3 API keys if that etcdctl supports it. " +
			"The backup gets its name only once it is complete and on disk. Its file BACKUP.json describes its contents.",
		Effect: engine.Change, Where: engine.OnHost, Timeout: 10 * time.Minute, Usual: engine.Usual{Seconds: 1, PerGiB: 8},
		Check: func(a backupArgs) error {
			if a.BackupDir == a.DataDir || strings.HasPrefix(a.BackupDir+"/", a.DataDir+"/") {
				return &engine.ArgError{Arg: "backup_dir", Text: "The backup would be inside the data directory, and be lost with it. Choose another directory."}
			}
			return nil
		},
		Observe: observeBackup, Plan: plans.Saying("save a copy of the data", planBackup), Guard: guardBackup, Apply: applyBackup, Settle: settleBackup, Staged: listPartial, Verify: verifyBackup,
		Advance: func(host, _ string, a backupArgs, _ backupResults, w *world.World) {
			w.Host(host).MarkUnknown(a.BackupDir)
		},
		Footprint: func(_ context.Context, _ engine.Look, a backupArgs, _ backupState) engine.Footprint {
			return engine.FootprintOf(path.Join(a.BackupDir, markerName))
		},
	})
}

// backupArgs is the arguments of etcd2_backup.
type backupArgs struct {
	DataDir   string  `play:"data_dir,cluster,abspath,nosecret" doc:"The data directory of a stopped member."`
	BackupDir string  `play:"backup_dir,required,abspath,nosecret" doc:"The directory of the backup, which must not exist. Until the backup is complete, its name ends with .partial."`
	Etcdctl   *string `play:"etcdctl,abspath,nosecret" default:"the first in /opt/bin, /usr/local/bin, /usr/bin and /opt/etcd" doc:"The host's etcdctl, of etcd 3.5 or earlier; later ones do not support the v2 API."`
}

func (a backupArgs) stagingDir() string { return a.BackupDir + ".partial" }

func (a backupArgs) results(m backupMarker) backupResults {
	return backupResults{BackupDir: a.BackupDir, Size: m.Size, Files: m.Files, WithV3: m.WithV3}
}

// backupResults is the results of etcd2_backup.
type backupResults struct {
	BackupDir string `play:"backup_dir" doc:"The directory of the backup."`
	Size      int64  `play:"size" doc:"Its size in bytes."`
	Files     int    `play:"files" doc:"The number of files."`
	WithV3    bool   `play:"with_v3" doc:"Whether it also contains the v3 API keys."`
}

// backupState is the state before a backup. The journal keeps it.
type backupState struct {
	Done     *backupMarker `json:"done"`     // of a complete backup; nil if there is none
	Taken    bool          `json:"taken"`    // something else has its name
	Partial  bool          `json:"partial"`  // there is an incomplete backup
	Active   string        `json:"active"`   // ActiveState of the member's unit
	Source   int64         `json:"source"`   // size of the data directory in bytes
	Free     uint64        `json:"free"`     // free bytes for the backup
	Exists   bool          `json:"exists"`   // the data directory contains a member
	Etcdctl  string        `json:"etcdctl"`  // "" if the host has none
	WithV3   bool          `json:"with_v3"`  // etcdctl can back up the keys of API 3 as well
	Problem  string        `json:"problem"`  // why etcdctl cannot be used
	Searched string        `json:"searched"` // the paths at which etcdctl was looked for
}

func observeBackup(ctx context.Context, l engine.Look, a backupArgs) (s backupState, err error) {
	if s.Done, s.Taken, err = readMarker(ctx, l.Host, a.BackupDir); err != nil || s.Done != nil {
		return s, err
	}
	if s.Partial, err = pathstate.Exists(ctx, l.Host, a.stagingDir()); err != nil {
		return s, err
	}
	if u, err := l.Host.Unit(ctx, l.Cluster.Unit); err == nil {
		s.Active = u.ActiveState
	} else if !errors.Is(err, conn.ErrNoUnit) {
		return s, err
	}
	if s.Source, _, err = measureDir(ctx, l.Host, path.Join(a.DataDir, "member")); err == nil {
		s.Exists = true
	} else if !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	if s.Free, err = l.Host.FreeBytes(ctx, a.BackupDir); err != nil {
		return s, err
	}
	return s, s.findEtcdctl(ctx, l.Host, a)
}

// findEtcdctl looks for an etcdctl that can back up v2 data.
func (s *backupState) findEtcdctl(ctx context.Context, r conn.Reader, a backupArgs) error {
	found, err := v2data.FindEtcdctl(ctx, r, a.Etcdctl)
	s.Etcdctl, s.WithV3, s.Problem, s.Searched = found.Path, found.WithV3, found.Problem, found.Searched
	return err
}

func planBackup(p engine.Planning, a backupArgs, s backupState) (engine.Planned, backupResults) {
	if s.Done != nil {
		return engine.Planned{Summary: fmt.Sprintf("%q already exists, %d bytes", a.BackupDir, s.Done.Size)}, a.results(*s.Done)
	}
	planned := engine.Planned{Needed: true, Summary: fmt.Sprintf("%q -> %q", a.DataDir, a.BackupDir), Unknown: []string{"size", "files", "with_v3"}}
	if p.Unknown["data_dir"] || p.Unknown["backup_dir"] {
		planned.Summary, planned.Unknown = "a copy of the data", append(planned.Unknown, "backup_dir")
	}
	if s.Etcdctl != "" {
		with := "only the v2 API keys, which is all that this etcdctl supports"
		if s.WithV3 {
			with = "the v2 API and v3 API keys"
		}
		planned.Details = []engine.Detail{{Name: "by", Value: s.Etcdctl}, {Name: "contains", Value: with}}
	}
	return planned, backupResults{BackupDir: a.BackupDir}
}

func guardBackup(_ string, a backupArgs, s backupState, _ *world.World) world.Verdict {
	if s.Searched == "" || s.Done != nil {
		return world.Verdict{} // not observed, or nothing to do
	}
	checks := []world.Check{
		{ID: "stopped", Holds: s.Active != "active" && s.Active != "activating" && s.Active != "deactivating", Text: "the member is " + s.Active, Help: "stop its unit first; a copy of data in use is inconsistent"},
		{ID: "data", Holds: s.Exists, Text: a.DataDir + " contains a member", Help: "set data_dir to the directory with the member's data"},
		{ID: "etcdctl", Holds: s.Etcdctl != "", Text: "etcdctl: " + s.Etcdctl, Help: "install etcdctl of the member's etcd version on that host, or set its path in the argument etcdctl"},
		{ID: "free", Holds: !s.Taken, Text: a.BackupDir + " does not exist yet", Help: "choose another directory, or move the existing one away"},
		{ID: "space", Holds: s.Free >= uint64(s.Source), Text: fmt.Sprintf("the copy needs %d bytes, %d are free", s.Source, s.Free), Help: "free some space there, or choose another directory"},
	}
	for i := range checks {
		c := &checks[i]
		switch {
		case c.Holds:
			c.Help = ""
		case c.ID == "data":
			c.Text = a.DataDir + " does not contain a member"
		case c.ID == "free":
			c.Text = a.BackupDir + " already exists and is not a complete backup made by etcdplay"
		case c.ID == "etcdctl" && s.Problem != "":
			c.Text = s.Problem
		case c.ID == "etcdctl":
			c.Text = "there is no etcdctl at " + s.Searched
		}
	}
	return world.Verdict{Checks: checks}
}

func applyBackup(ctx context.Context, h engine.Hands, a backupArgs, s backupState) (backupResults, error) {
	if s.Done != nil {
		return a.results(*s.Done), nil
	}
	data, err := readDataDir(ctx, h.Host, rawformat.DefaultDirs(a.DataDir)) // the WAL that etcdctl copies
	if err != nil {
		return backupResults{}, engine.Definite(err)
	}
	if s.Partial { // from an interrupted run
		if err := h.Host.Remove(ctx, a.stagingDir(), true); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return backupResults{}, err
		}
	}
	if err := h.Host.Mkdir(ctx, a.stagingDir(), conn.Attr{Mode: 0o700}); err != nil {
		return backupResults{}, err
	}
	// The paths are relative because a host's root can be a folder of this machine.
	argv := []string{s.Etcdctl, "backup", "--data-dir", "." + a.DataDir, "--backup-dir", "." + a.stagingDir()}
	if s.WithV3 {
		argv = append(argv, "--with-v3")
	}
	progress.Allow(h.Look, 2*s.Source) // it is read and written
	h.Say("copying the data")
	r, err := h.Host.Run(ctx, conn.Command{Argv: argv, Env: map[string]string{"ETCDCTL_API": "2"}, Trusts: []string{s.Etcdctl}})
	if err != nil {
		return backupResults{}, err
	}
	if r.ExitCode != 0 {
		return backupResults{}, fmt.Errorf("%s backup exited with code %d: %s", s.Etcdctl, r.ExitCode, prose.LastLine(string(r.Stdout)+"\n"+string(r.Stderr)))
	}
	if r, err = h.Host.Run(ctx, conn.Command{Argv: []string{"sync"}}); err != nil {
		return backupResults{}, err
	}
	if _, err := h.Host.Stat(ctx, path.Join(a.stagingDir(), "member")); err != nil {
		return backupResults{}, fmt.Errorf("%s backup has written no copy: %w", s.Etcdctl, err)
	}
	m := backupMarker{Run: h.RunID, Member: data.MemberID, WithV3: s.WithV3}
	if m.Size, m.Files, err = measureDir(ctx, h.Host, a.stagingDir()); err != nil {
		return backupResults{}, err
	}
	raw, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return backupResults{}, err
	}
	if err := h.Host.WriteFile(ctx, path.Join(a.stagingDir(), markerName), conn.TextFile(string(raw), conn.Attr{Mode: 0o600})); err != nil {
		return backupResults{}, err
	}
	return a.results(m), h.Host.Rename(ctx, a.stagingDir(), a.BackupDir)
}

func settleBackup(ctx context.Context, l engine.Look, a backupArgs, _ backupState) (engine.Settlement, backupResults, error) {
	m, taken, err := readMarker(ctx, l.Host, a.BackupDir)
	switch {
	case err != nil:
		return "", backupResults{}, err
	case m != nil:
		return engine.Done, a.results(*m), nil
	case taken:
		return engine.Conflict, backupResults{}, nil
	}
	if begun, err := pathstate.Exists(ctx, l.Host, a.stagingDir()); !begun {
		return engine.NotDone, backupResults{}, err
	}
	return engine.Partial, backupResults{}, nil
}

// listPartial returns the incomplete backup. Without the run's ID in its path, it may be that of another run by now.
func listPartial(_ context.Context, l engine.Look, a backupArgs, _ backupState) ([]engine.StagedCopy, error) {
	if !strings.Contains(a.BackupDir, l.RunID) {
		return nil, nil
	}
	return []engine.StagedCopy{{Path: a.stagingDir()}}, nil
}

// verifyBackup compares the files with the marker.
func verifyBackup(ctx context.Context, l engine.Look, a backupArgs, r backupResults) error {
	m, _, err := readMarker(ctx, l.Host, a.BackupDir)
	if err != nil {
		return err
	}
	if m == nil {
		return fmt.Errorf("%s is not a complete backup", a.BackupDir)
	}
	size, files, err := measureDir(ctx, l.Host, path.Join(a.BackupDir, "member"))
	switch {
	case err != nil:
		return err
	case size != m.Size || files != m.Files || r.Size != m.Size:
		return fmt.Errorf("%s has %d files with %d bytes, but according to its marker %d files with %d bytes", a.BackupDir, files, size, m.Files, m.Size)
	}
	return nil
}
