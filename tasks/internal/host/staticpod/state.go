package staticpod

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// stateScript prints four lines: whether a job is under way, the newest log, etcd's process, and what
// tells that process from all others.
const stateScript = `is_job_running && echo job || echo
echo "$(list_logs | tail -n 1)"
set -- $(list_etcd)
echo "$1"
[ -z "$1" ] || echo "$1 $(cut -d ' ' -f 22 "/proc/$1/stat") $(cat /proc/sys/kernel/random/boot_id)"`

// State describes the pod in the terms of a service of the type simple. One whose manifest kubelet has,
// and which has no process, is waiting for its next start. It starts at boot if kubelet does.
func (p Pod) State(ctx context.Context, r conn.Reader) (conn.Unit, error) {
	var result conn.Result
	asked := make(chan error, 1)
	go func() {
		var err error
		result, err = r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", p.writeScript(stateScript)}, Unaffected: true})
		asked <- err
	}()
	k, err := r.Unit(ctx, kubelet)
	if errors.Is(err, conn.ErrNoUnit) {
		k.UnitFileState, err = "disabled", nil
	}
	if err := errors.Join(err, <-asked); err != nil {
		return conn.Unit{}, err
	}
	lines := strings.Split(string(result.Stdout), "\n")
	if result.ExitCode != 0 || len(lines) < 4 {
		return conn.Unit{}, fmt.Errorf("cannot list the processes of etcd's pod: %s", strings.TrimSpace(string(result.Stderr)))
	}
	u := conn.Unit{
		Name: engine.StaticPod, LoadState: "loaded", Type: "simple", FragmentPath: p.Path(), UnitFileState: k.UnitFileState,
		ActiveState: "inactive", SubState: "dead", Result: "success",
	}
	if m, err := Parse(p.Text); err == nil {
		u.ExecStart, u.TimeoutStart = [][]string{m.Argv}, m.startLimit
	}
	if p.masked {
		u.DropInPaths = []string{p.MaskFile()}
	}
	if u.MainPID, _ = strconv.Atoi(lines[2]); u.MainPID != 0 {
		u.InvocationID = conn.HashText(lines[3])[:32]
	}
	switch {
	case lines[0] != "":
		u.ActiveState, u.SubState = "deactivating", "stop"
	case u.MainPID != 0:
		u.ActiveState, u.SubState = "active", "running"
	case !p.Parked && (k.ActiveState == "active" || k.ActiveState == "activating"):
		u.ActiveState, u.SubState, u.Result = "activating", "auto-restart", "exit-code"
		u.NRestarts, _ = strconv.Atoi(strings.TrimSuffix(path.Base(lines[1]), ".log"))
	}
	if (p.Parked || p.IsServerParked()) && (u.SubState == "running" || u.SubState == "dead") {
		u.SubState = engine.Parked
	}
	return u, nil
}
