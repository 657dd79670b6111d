package schedulecmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// scheduleHost returns the host that --on names.
func scheduleHost(on string, all []engine.HostSpec) (engine.HostSpec, error) {
	if on == "" || on == timers.Here {
		if os.Geteuid() != 0 && on != "" {
			return engine.HostSpec{}, exit.Usagef("With sudo, paths that begin with ~/ are those of root.", "Only root can install a timer on this machine. Use sudo.")
		}
		return inventory.LocalhostSpec(), nil
	}
	var names []string
	for _, h := range all {
		if h.Name == on {
			return h, nil
		}
		names = append(names, h.Name)
	}
	return engine.HostSpec{}, exit.Usagef("Its hosts are: "+strings.Join(names, ", ")+". This machine is --on "+timers.Here+".", "The inventory has no host %q.%s", on, diag.DidYouMean(on, names))
}

// onScheduleHost calls do with the host that --on names, and with the cluster's name. An inventory is
// needed only for another host, or for the name.
func onScheduleHost(ui *console.Console, f scheduleFlags, do func(ctx context.Context, host conn.Host, cluster string) error) error {
	file, err := ui.Site.FindInventory(&f.Target, "")
	if err != nil {
		return err
	}
	inv, cluster, err := site.ReadCluster(file, f.Cluster)
	if err != nil {
		return err
	}
	all := inv.Hosts(cluster)
	spec, err := scheduleHost(f.on, all)
	if err != nil {
		return err
	}
	in := ui.CatchSignals()
	defer in.Stop()
	pool := ui.Site.NewPool(cluster, all, &runs.Scrubber{})
	defer pool.Close()
	host, err := pool.Host(in.Ctx, spec)
	if err != nil {
		return err
	}
	return do(in.Ctx, host, cluster.Name)
}

// scheduleScript checks the time, and prints three lines: its normalized form, the host's time zone, and the
// folder for metrics. $1 is the time, and $2 the
// folder that the operator wants.
const scheduleScript = `
[ -z "$SANDBOX_ROOT" ] && [ -d /run/systemd/system ] || exit 3
if [ -n "$1" ] && command -v systemd-analyze >/dev/null; then
  said=$(systemd-analyze calendar "$1" 2>&1) || { echo "$said" | head -n 1 >&2; exit 4; }
fi
echo "$(echo "$said" | sed -n 's/^ *Normalized form: //p')"
echo "$(readlink /etc/localtime | sed 's|.*zoneinfo/||')"
if [ -n "$2" ]; then
  [ -d "$2" ] || exit 5
  printf '%s\n' "$2"
  exit
fi
for d in /var/lib/prometheus/node-exporter /var/lib/node_exporter/textfile_collector; do
  [ -d "$d" ] && echo "$d" && break
done
exit 0
`

// observeScheduleHost checks that the host can have the timer, and returns the folder for metrics; ""
// for none. It changes nothing.
func observeScheduleHost(ctx context.Context, ui *console.Console, host conn.Host, f scheduleFlags) (string, error) {
	title := timers.HostTitle(f.on)
	res, err := host.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", scheduleScript, "sh", f.at, f.textfile}})
	if err != nil {
		return "", err
	}
	said := strings.TrimSpace(string(res.Stderr))
	switch res.ExitCode {
	case 0:
		calendar, rest, _ := strings.Cut(string(res.Stdout), "\n")
		name, folder, _ := strings.Cut(rest, "\n")
		zone, _ := time.LoadLocation(name) // nil if this machine does not know it
		ui.Findings(timers.WarnOfSkipped([]string{calendar}, zone, time.Now()), nil)
		return strings.TrimSuffix(folder, "\n"), nil
	case 3:
		return "", exit.Usagef("", "A timer needs systemd, which does not run on %s.", title)
	case 4:
		return "", exit.Usagef(`Write for example "04:30", "Sun 04:00" or "*-*-* 00/6:00".`, "--at %q is not a time that systemd understands: %s.", f.at, said)
	case 5:
		return "", exit.Usagef("", "There is no directory %s on %s.", f.textfile, title)
	}
	return "", fmt.Errorf("checking %s failed with exit code %d: %s", title, res.ExitCode, said)
}

// obsoleteFiles returns the names of the job's earlier files on the host that it no longer has. They
// can be keys.
func obsoleteFiles(ctx context.Context, host conn.Host, job schedule.Job, files schedule.Files) ([]string, error) {
	entries, err := host.ReadDir(ctx, job.Settings())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, e := range entries {
		if name := path.Base(e.Path); !files.Has(name) {
			names = append(names, name)
		}
	}
	return names, err
}
