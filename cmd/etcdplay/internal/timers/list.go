package timers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// Timer is a scheduled playbook or fleet run on a host, as --json prints it.
type Timer struct {
	Playbook string    `json:"playbook"`
	Cluster  string    `json:"cluster"` // "" for a fleet run
	Unit     string    `json:"unit"`
	Last     time.Time `json:"last,omitzero"` // when its last run ended
	Result   string    `json:"result"`        // of that run: "ok" or "failed", or "running"; "" if it is not known
	Next     time.Time `json:"next,omitzero"`
	Active   bool      `json:"active"`             // else it starts nothing
	Outdated []string  `json:"outdated,omitempty"` // see Compare
	Recorder *Recorder `json:"recorder,omitempty"` // nil without a continuous backup

	Origin *Origin `json:"-"` // nil for a fleet run, and for a timer that has not stored one

	observed  string    // the content of its file of members; "" if that was not read
	installed time.Time // when the file of Origin was written; zero if that is not known
}

// Recorder is the service of a continuous backup beside a timer.
type Recorder struct {
	Unit  string `json:"unit"`
	State string `json:"state"` // "running", "restarting" or "stopped"

	// LastSegment is the end of the newest segment in the backup destination that lags most. If it is zero,
	// LastSegmentProblem says why. List sets neither.
	LastSegment        time.Time `json:"last_segment,omitzero"`
	LastSegmentProblem string    `json:"last_segment_problem,omitempty"`
}

// Compare sets Outdated. on is the host that has the timer. It does nothing for a timer of another cluster, or
// for one that was installed from the host itself, with an inventory that may differ on purpose.
func (t *Timer) Compare(on string, s Subject) {
	if o := t.Origin; o != nil && o.On == on && o.IsFor(s) {
		t.Outdated = o.FindOutdated(s)
	}
}

// ListWaysToFollow is that of Origin, for the result of Compare.
func (t *Timer) ListWaysToFollow(s Subject) []string {
	return t.Origin.ListWaysToFollow(t.Outdated, s, t.observed)
}

// DescribeDifference returns sentences about the result of Compare. Digests do not show which side is newer, so the
// sentences say whom to ask.
func (t *Timer) DescribeDifference() string {
	o := t.Origin
	installed := "It was installed"
	if !t.installed.IsZero() {
		installed += " at " + t.installed.Format("2006-01-02 15:04Z")
	}
	return fmt.Sprintf("The %s differs from your inventory in: %s. %s by %s on %s, from %s. etcdplay cannot tell which side is newer.",
		o.Title(), strings.Join(t.Outdated, ", "), installed, cmp.Or(o.Operator, "an unrecorded user"), cmp.Or(o.Machine, "an unknown machine"), o.Inventory)
}

// listScript prints what is known of the timers of etcdplay and of their services, also of those of the
// user. The files have those that systemd has not loaded. Only root can read how the last run has ended.
// $1 is the pattern of their names, and $2 the name of the file with that result.
const listScript = `
[ -z "$SANDBOX_ROOT" ] || exit 0
for f in /etc/systemd/system/$1.timer "${XDG_CONFIG_HOME:-$HOME/.config}"/systemd/user/$1.timer; do
  [ -r "$f" ] && printf '\nId=%s\n%s\n\n' "${f##*/}" "$(grep -m 1 ^Description= "$f")"
done
[ -d /run/systemd/system ] || exit 0
p=--property=Id,Description,ActiveState,NextElapseUSecRealtime,InactiveEnterTimestamp
[ -z "$XDG_RUNTIME_DIR" ] || systemctl --user show --all $p "$1.timer" "$1.service" 2>/dev/null
echo
systemctl show --all $p "$1.timer" "$1.service" || exit
for f in /var/lib/$1/"$2"; do
  d=${f%/*}
  [ -r "$f" ] && printf '\nId=%s.timer\nEnded=%s\nResult=%s\n' "${d##*/}" "$(stat -c %Y "$f")" "$(head -n 1 "$f" | head -c 40)"
done
for f in /var/lib/$1/etcdplay/members.json; do
  d=${f%/etcdplay/*}
  [ -f "$f" ] && [ -r "$f" ] && printf '\nId=%s.timer\nObserved=%s\n' "${d##*/}" "$(head -c 65536 "$f" | tr -d '\n')"
done
for f in /opt/$1/origin.json; do
  d=${f%/*}
  [ -r "$f" ] && printf '\nId=%s.timer\nInstalled=%s\nOrigin=%s\n' "${d##*/}" "$(stat -c %Y "$f")" "$(tr -d '\n' <"$f")"
done
exit 0
`

// List returns what is scheduled on a host, by the names of the units: for one cluster, or with "" all. env is
// the operator's environment if the host is this machine, else nil.
func List(ctx context.Context, host conn.Reader, cluster string, env map[string]string) ([]Timer, error) {
	pattern := schedule.Prefix + "*"
	if cluster != "" {
		pattern += "-" + cluster
	}
	own := map[string]string{"TZ": "UTC", "LC_ALL": "C"}
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "XDG_RUNTIME_DIR"} {
		if env[name] != "" {
			own[name] = env[name]
		}
	}
	res, err := host.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", listScript, "sh", pattern, schedule.LastResult}, Env: own})
	if err != nil {
		return nil, err
	}
	if res.ExitCode != 0 {
		return nil, fmt.Errorf("cannot list the timers of %s: %s", host.Name(), strings.TrimSpace(string(res.Stderr)))
	}
	return slices.DeleteFunc(parseList(string(res.Stdout)), func(t Timer) bool { return cluster != "" && t.Cluster != cluster }), nil
}

// parseList reads the output of listScript. Empty lines separate its paragraphs, of which a unit can have several.
func parseList(text string) (all []Timer) {
	units := map[string]map[string]string{}
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		p := map[string]string{}
		for line := range strings.Lines(paragraph) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			p[name] = value
		}
		if units[p["Id"]] == nil {
			units[p["Id"]] = p
		}
		maps.Copy(units[p["Id"]], p)
	}
	for _, id := range slices.Sorted(maps.Keys(units)) {
		p := units[id]
		name, isTimer := strings.CutSuffix(id, ".timer")
		playbook, cluster, isJob := schedule.ParseDescription(p["Description"])
		ofFleet, isFleet := strings.CutPrefix(p["Description"], "Fleet run of etcdplay: ")
		if !isTimer || !isJob && !isFleet {
			continue
		}
		t := Timer{
			Playbook: cmp.Or(playbook, ofFleet), Cluster: cluster, Unit: name, Active: p["ActiveState"] == "active",
			Next: parseTimestamp(p["NextElapseUSecRealtime"]), Origin: ParseOrigin([]byte(p["Origin"])), observed: p["Observed"],
		}
		t.Last, t.Result = findResult(p, units[name+".service"])
		if seconds, err := strconv.ParseInt(p["Installed"], 10, 64); err == nil {
			t.installed = time.Unix(seconds, 0).UTC()
		}
		t.Recorder = findRecorder(t, units)
		all = append(all, t)
	}
	return all
}

// findRecorder also takes the word of the origin, because systemd does not list a service that is stopped and disabled.
func findRecorder(t Timer, units map[string]map[string]string) *Recorder {
	name := schedule.Recorder{Job: schedule.Job{Playbook: t.Playbook, Cluster: t.Cluster}}.Name()
	switch state := units[name+".service"]["ActiveState"]; {
	case state == "active":
		return &Recorder{Unit: name, State: "running"}
	case state == "activating", state == "deactivating":
		return &Recorder{Unit: name, State: "restarting"}
	case t.Origin != nil && t.Origin.IsContinuous():
		return &Recorder{Unit: name, State: "stopped"}
	}
	return nil
}

// findResult returns when and how the last run has ended. The file with the result outlasts a reboot, but
// a fleet run has none, and a full disk keeps it from being written.
func findResult(timer, service map[string]string) (last time.Time, result string) {
	last = parseTimestamp(service["InactiveEnterTimestamp"])
	if !last.IsZero() {
		result = "ok"
	}
	if seconds, err := strconv.ParseInt(timer["Ended"], 10, 64); err == nil {
		last, result = time.Unix(seconds, 0).UTC(), "failed"
		if timer["Result"] == "success" {
			result = "ok"
		}
	}
	switch service["ActiveState"] {
	case "activating", "deactivating":
		result = "running"
	case "failed":
		result = "failed"
	}
	return last, result
}

// parseTimestamp reads a time of systemctl; zero if there is none.
func parseTimestamp(text string) time.Time {
	t, err := time.Parse("Mon 2006-01-02 15:04:05 MST", text)
	if err != nil {
		return time.Time{}
	}
	return t.UTC()
}
