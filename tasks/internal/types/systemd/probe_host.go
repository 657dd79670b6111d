package systemd

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

//go:embed probe.sh
var probeScript string

// probeRecord returns the file that lists what a probe has changed. systemd ignores names that begin with a dot.
func probeRecord(unit string) string { return "/etc/systemd/system/.etcdplay-probe-" + unit }

// probeFlag returns the file that exists while the lock is held. A reboot removes it.
func probeFlag(unit string) string { return "/run/etcdplay-probe-" + unit }

// probeMask replaces the mask of the unit during a probe.
const probeMask = `# Written by run %s of etcdplay for a start probe. Nothing else starts this unit.
# To end the probe and put back the settings, resume or abort that run.
[Unit]
ConditionPathExists=%s
StartLimitIntervalSec=0

[Service]
Restart=no
`

// probeLimit ends that mask, except in a sandbox, which does not support it. A segment of a WAL has 64,000,000 bytes.
const probeLimit = "LimitFSIZE=63000000\n"

// lockDatabase keeps the files that the probe is going to change, takes the lock, and lets the unit start while that
// is held. It returns the inode of the locked database.
func (t *probe) lockDatabase(ctx context.Context, files []probeFile) (inode uint64, err error) {
	c := t.Cluster
	if c.DataDir == "" {
		return 0, notProbed("the data directory is not known")
	}
	owner := c.User
	if c.User != "" && c.Group != "" {
		owner += ":" + c.Group
	}
	// The mask comes first, so that it is put back last.
	maskFile, mask := etcdunit.MaskPath(c.Unit), fmt.Sprintf(probeMask, t.RunID, probeFlag(c.Unit))
	if !t.inSandbox {
		mask += probeLimit
	}
	args := []string{c.DataDir, owner, conn.HashText(mask), maskFile}
	for _, f := range files {
		args = append(args, conn.HashText(f.text), f.path)
	}
	t.hasChanged = true
	printed, err := runProbeScript(ctx, t.Hands, "begin", args...)
	if err != nil {
		return 0, err
	}
	if inode, err = strconv.ParseUint(printed, 10, 64); err != nil {
		return 0, fmt.Errorf("the inode of the locked database: %w", err)
	}
	t.Say("start probe: replacing the mask")
	return inode, t.Host.WriteFile(ctx, maskFile, conn.TextFile(mask, conn.Attr{Mode: 0o644}))
}

// end stops etcd, and puts back all files.
func (t *probe) end(ctx context.Context) error {
	if t.hasStarted {
		t.Say("start probe: stopping etcd")
		if err := stopIfPresent(ctx, t.Hands); err != nil {
			return err
		}
	}
	if !t.hasChanged {
		return nil
	}
	t.Say("start probe: putting back the files")
	return putBackFiles(ctx, t.Hands, "ours")
}

// putBackFiles undoes what the record lists. The record stays until systemd has read the old files, because it
// does not notice by itself that a file has become older.
func putBackFiles(ctx context.Context, h engine.Hands, ours string) error {
	if _, err := runProbeScript(ctx, h, "end", ours); err != nil {
		return err
	}
	h.Say("start probe: reloading systemd")
	if err := h.Host.Units().Reload(ctx); err != nil {
		return err
	}
	return pathstate.Remove(ctx, h.Host, probeRecord(h.Cluster.Unit))
}

// Withdraw implements engine.StartProber.
func (prober) Withdraw(ctx context.Context, h engine.Hands) error {
	unit := h.Cluster.Unit
	record := conn.Glance{What: conn.Stat, Path: probeRecord(unit)}
	mask := conn.Glance{What: conn.ReadFile, Path: etcdunit.MaskPath(unit)}
	conn.LookAt(ctx, h.Host, &record, &mask)
	if errors.Is(record.Err, fs.ErrNotExist) {
		return nil
	}
	if mask.Err != nil && !errors.Is(mask.Err, fs.ErrNotExist) {
		return mask.Err
	}
	ours := ""
	if strings.Contains(string(mask.Data), probeFlag(unit)) { // else the unit may run a member again
		ours = "ours"
		if err := stopIfPresent(ctx, h); err != nil {
			return err
		}
	}
	return putBackFiles(ctx, h, ours)
}

func stopIfPresent(ctx context.Context, h engine.Hands) error {
	if err := h.Host.Units().Stop(ctx, h.Cluster.Unit); !errors.Is(err, conn.ErrNoUnit) {
		return err
	}
	return nil
}

// runProbeScript returns what a verb of probe.sh prints.
func runProbeScript(ctx context.Context, h engine.Hands, verb string, args ...string) (string, error) {
	const impossible = 3
	argv := []string{"sh", "-c", hostshell.Sync + hostshell.Owner + probeScript, "sh", verb, probeRecord(h.Cluster.Unit), probeFlag(h.Cluster.Unit)}
	r, err := h.Host.Run(ctx, conn.Command{Argv: append(argv, args...)})
	complaint := strings.TrimSpace(string(r.Stderr))
	switch {
	case err != nil:
		return "", err
	case r.ExitCode == impossible:
		return "", notProbed(complaint)
	case r.ExitCode != 0:
		return "", fmt.Errorf("%s (exit code %d)", complaint, r.ExitCode)
	}
	return strings.TrimSpace(string(r.Stdout)), nil
}
