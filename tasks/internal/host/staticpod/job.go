package staticpod

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/engine/shellword"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
)

var (
	//go:embed processes.sh
	processesScript string
	//go:embed job.sh
	jobScript string
)

// launchScript runs the script on its input as a unit, after one that is under way, and prints why it has failed.
const launchScript = `job=/run/etcdplay-pod.sh
while is_job_running; do sleep 0.2; done
rm -f $job.why && cat >$job || exit
systemd-run --quiet --collect --service-type=oneshot --unit=etcdplay-pod /bin/sh $job && exit
cat $job.why
rm -f $job $job.why
exit 1`

// writeScript returns a script with the functions of processes.sh, and with variables for them and for itself.
func (p Pod) writeScript(script string, variables ...string) string {
	m, _ := Parse(p.current) // without one, the values are those that kubeadm writes
	data := cmp.Or(m.HostPath(m.Flag("data-dir")), "/var/lib/etcd")
	variables = append(variables,
		"etcd_argument", cmp.Or(m.findArgument("listen-peer-urls", "config-file"), "--peer-cert-file="+peerCert),
		"database", rawformat.DefaultDirs(data).Database(),
	)
	var b strings.Builder
	for i := 0; i < len(variables); i += 2 {
		fmt.Fprintf(&b, "%s=%s\n", variables[i], shellword.Quote(variables[i+1]))
	}
	return b.String() + processesScript + script
}

// ServesOnlyHere reports whether the API server of the host uses no other member than that of the host.
// It is then stopped and started with etcd.
func (p Pod) ServesOnlyHere() bool {
	servers := p.server.Flag("etcd-servers")
	return servers != "" && !strings.Contains(servers, ",")
}

// Stop parks the manifest, and waits until etcd has no process and its database no lock.
func (p Pod) Stop(ctx context.Context, h conn.Host) error {
	if rivals := p.describeRivals(); len(rivals) > 0 {
		return engine.Definite(errors.New(strings.Join(rivals, "; ")))
	}
	return p.runJob(ctx, h, "yes", "")
}

// Start puts the staged or parked manifest in place, and waits until etcd has a process.
func (p Pod) Start(ctx context.Context, h conn.Host) error { return p.runStart(ctx, h, "") }

// Restart is Stop and Start, which the host finishes also if the connection is lost.
func (p Pod) Restart(ctx context.Context, h conn.Host) error { return p.runStart(ctx, h, "yes") }

func (p Pod) runStart(ctx context.Context, h conn.Host, stops string) error {
	if obstacles := p.FindObstacles(); len(obstacles) > 0 {
		return engine.Definite(errors.New(strings.Join(obstacles, "; ")))
	}
	if p.Parked && p.File != p.in(parkedName) { // the file stays where a person has put it
		if _, err := preserve.Keep(ctx, h, p.File, p.current, p.in(parkedName)); err != nil { // for its attributes
			return err
		}
		if err := h.WriteFile(ctx, p.in(parkedName), conn.TextFile(p.current, conn.Attr{Mode: p.Info.Mode.Perm()})); err != nil {
			return err
		}
	}
	return p.runJob(ctx, h, stops, "yes")
}

func (p Pod) runJob(ctx context.Context, h conn.Host, stops, starts string) error {
	server := ""
	if p.ServesOnlyHere() {
		server = p.server.findArgument("secure-port", "etcd-servers")
	}
	script := p.writeScript(hostshell.Sync+jobScript, "dir", p.Dir, "mask", maskName, "server_argument", server, "stops", stops, "starts", starts)
	result, err := h.Run(ctx, conn.Command{Argv: []string{"sh", "-c", processesScript + launchScript}, Stdin: []byte(script)})
	if err != nil || result.ExitCode == 0 {
		return err
	}
	return errors.New(strings.TrimSpace(cmp.Or(string(result.Stdout), string(result.Stderr), "the unit etcdplay-pod.service has failed")))
}

// Mask writes the marker that forbids a start, once the manifest is parked. A pod that does not run is
// parked at once; for another one that is left to Stop.
func (p Pod) Mask(ctx context.Context, h conn.Host, text string) error {
	if err := h.WriteFile(ctx, p.MaskFile(), conn.TextFile(text, conn.Attr{Mode: 0o644})); err != nil {
		return err
	}
	u, err := p.State(ctx, h)
	if err != nil || u.ActiveState != "inactive" {
		return err
	}
	return p.Stop(ctx, h)
}

// Unmask removes the marker. The manifest stays parked until Start.
func (p Pod) Unmask(ctx context.Context, h conn.Host) error { return removeFiles(ctx, h, p.MaskFile()) }

// MaskFile returns the marker of Mask.
func (p Pod) MaskFile() string { return p.in(maskName) }

// Enable lets the host start kubelet at each boot.
func Enable(ctx context.Context, h conn.Host) error { return h.Units().Enable(ctx, kubelet) }
