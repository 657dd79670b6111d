package ssh

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/systemd"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// This file does with systemctl and busctl what bus.go does over D-Bus, for hosts
// without systemd-stdio-bridge.

// runSystemctl runs systemctl as a change.
func (h *Host) runSystemctl(ctx context.Context, args ...string) error {
	r, err := h.Run(ctx, conn.Command{Argv: append([]string{"systemctl", "--quiet", "--no-ask-password"}, args...)})
	if err != nil || r.ExitCode == 0 {
		return err
	}
	stderr := strings.TrimSpace(string(r.Stderr))
	if strings.Contains(stderr, "not found.") || strings.Contains(stderr, "not loaded.") {
		return fmt.Errorf("%w: %s", conn.ErrNoUnit, args[len(args)-1])
	}
	return fmt.Errorf("systemctl %s: exit code %d: %s", strings.Join(args, " "), r.ExitCode, prose.LastLine(stderr))
}

func (h *Host) systemctlMask(ctx context.Context, verb, unit string, runtime bool) error {
	args := []string{verb}
	if runtime {
		args = append(args, "--runtime")
	}
	return h.runSystemctl(ctx, append(args, "--", unit)...)
}

// systemctlJob queues a job and, with wait, waits until it has ended. Before a start it
// resets the unit's start limit, which systemd may have reached with its own restarts.
func (h *Host) systemctlJob(ctx context.Context, what, unit string, wait bool) error {
	if what != "stop" {
		if err := h.runSystemctl(ctx, "reset-failed", "--", unit); err != nil && ctx.Err() != nil {
			return err // the start will return any other error
		}
	}
	if err := h.runSystemctl(ctx, "--no-block", what, "--", unit); err != nil || !wait {
		return err
	}
	for {
		p, err := h.systemctlProperties(ctx, unit)
		if err != nil {
			return fmt.Errorf("%w: %s of %s: %w", conn.ErrOutcomeUnknown, what, unit, err)
		}
		state := p["ActiveState"]
		pending := p["Job"] != "" && p["Job"] != "0" || state == "activating" || state == "deactivating" || state == "reloading"
		switch {
		case pending:
		case what == "stop" && state != "active", state == "active":
			return nil
		case state == "inactive" && p["Result"] == "success":
			return nil // a oneshot service that has ended
		default:
			return fmt.Errorf("%s: the %s failed with result %q; see the unit's log in journalctl", unit, what, p["Result"])
		}
		if pause(ctx, 50*time.Millisecond, nil) != nil {
			return fmt.Errorf("%w: %s of %s: %w", conn.ErrOutcomeUnknown, what, unit, context.Cause(ctx))
		}
	}
}

var shownProperties = "LoadState,ActiveState,SubState,Result,Type,UnitFileState,InvocationID,ExecMainStartTimestampMonotonic,MainPID,ExecMainStatus,NRestarts,NeedDaemonReload,FragmentPath,DropInPaths,Job"

func (h *Host) systemctlProperties(ctx context.Context, unit string) (map[string]string, error) {
	r, err := h.Query(ctx, conn.Command{Argv: []string{"systemctl", "--no-pager", "show", "--property=" + shownProperties, "--", unit}})
	if err != nil {
		return nil, err
	}
	if r.ExitCode != 0 {
		return nil, fmt.Errorf("systemctl show: exit code %d: %s", r.ExitCode, prose.LastLine(string(r.Stderr)))
	}
	p := make(map[string]string)
	for line := range strings.Lines(string(r.Stdout)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		p[name] = value
	}
	return p, nil
}

// systemctlShow describes a unit.
func (h *Host) systemctlShow(ctx context.Context, name string) (conn.Unit, error) {
	p, err := h.systemctlProperties(ctx, name)
	if err != nil {
		return conn.Unit{}, err
	}
	if p["LoadState"] == "not-found" && p["ActiveState"] == "inactive" {
		return conn.Unit{}, fmt.Errorf("%w: %s", conn.ErrNoUnit, name)
	}
	number := func(name string) int {
		n, _ := strconv.Atoi(p[name]) // zero if an older systemd does not have the property
		return n
	}
	u := conn.Unit{
		Name: name, LoadState: p["LoadState"], ActiveState: p["ActiveState"], SubState: p["SubState"],
		Result: p["Result"], Type: p["Type"], UnitFileState: p["UnitFileState"], InvocationID: p["InvocationID"],
		MainPID: number("MainPID"), ExecMainStatus: number("ExecMainStatus"), NRestarts: number("NRestarts"),
		NeedDaemonReload: p["NeedDaemonReload"] == "yes", FragmentPath: p["FragmentPath"],
		DropInPaths: strings.Fields(p["DropInPaths"]),
	}
	if u.InvocationID == "" {
		u.InvocationID = systemd.InvocationByTime(u.ActiveState, uint64(number("ExecMainStartTimestampMonotonic")))
	}
	if strings.HasSuffix(name, ".service") && u.LoadState == "loaded" {
		err = h.busctlService(ctx, &u)
	}
	return u, err
}

// busctlService adds the commands and variables of a service to u. The format in which
// systemctl prints them cannot be parsed.
func (h *Host) busctlService(ctx context.Context, u *conn.Unit) error {
	object := "/org/freedesktop/systemd1/unit/" + dbus.PathBusEscape(u.Name)
	r, err := h.Query(ctx, conn.Command{Argv: []string{
		"busctl", "--json=short", "get-property", "org.freedesktop.systemd1", object,
		"org.freedesktop.systemd1.Service", "ExecStart", "Environment", "EnvironmentFiles", "TimeoutStartUSec",
	}})
	if err != nil {
		return err
	}
	if r.ExitCode != 0 {
		return fmt.Errorf("busctl: exit code %d: %s", r.ExitCode, prose.LastLine(string(r.Stderr)))
	}
	lines := bytes.Split(bytes.TrimSpace(r.Stdout), []byte("\n"))
	if len(lines) != 4 {
		return fmt.Errorf("busctl printed %d properties instead of 4", len(lines))
	}
	var commands, files struct {
		Data [][]json.RawMessage `json:"data"`
	}
	var environment struct {
		Data []string `json:"data"`
	}
	var limit struct {
		Data uint64 `json:"data"`
	}
	for i, into := range []any{&commands, &environment, &files, &limit} {
		if err := json.Unmarshal(lines[i], into); err != nil {
			return fmt.Errorf("busctl printed invalid JSON: %w", err)
		}
	}
	u.Environment, u.TimeoutStart = environment.Data, systemd.Timeout(limit.Data)
	for _, c := range commands.Data {
		var argv []string
		if len(c) > 1 && json.Unmarshal(c[1], &argv) == nil {
			u.ExecStart = append(u.ExecStart, argv)
		}
	}
	for _, f := range files.Data {
		var path string
		if len(f) > 0 && json.Unmarshal(f[0], &path) == nil {
			u.EnvironmentFiles = append(u.EnvironmentFiles, path)
		}
	}
	return nil
}
