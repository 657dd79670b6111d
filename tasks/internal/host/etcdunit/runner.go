package etcdunit

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/compose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
)

// Runner is what runs a member on a host: a unit of systemd, a static pod of kubelet, or a service of Docker
// Compose. It does not know whether a change is safe; the task types decide that.
type Runner interface {
	// State describes the member's process. The error wraps conn.ErrNoUnit if nothing of that name
	// exists. Task types ask conn.Reader.Unit instead, which also knows what a plan changes: see WithRunners.
	State(ctx context.Context, r conn.Reader) (conn.Unit, error)
	// Log returns what the member has written. Task types ask conn.Reader.Journal instead.
	Log(ctx context.Context, r conn.Reader, q conn.JournalQuery) ([]conn.JournalEntry, error)
	// Next determines what the next start gets. u is the State; more is read in the same round trip.
	Next(ctx context.Context, r conn.Reader, u conn.Unit, more ...*conn.Glance) (Start, error)

	// Edit reads the files that determine the next start, to try edits on them. dropin is the name of a
	// unit's drop-in for settings whose place is in a file of a package.
	Edit(ctx context.Context, r conn.Reader, dropin string) (*Configuration, error)
	// Write replaces one of these files. That never restarts etcd: it counts from the next Start or Restart.
	Write(ctx context.Context, h conn.Host, path, text string, attr conn.Attr) error
	// Reload follows the writes of files that systemd reads.
	Reload(ctx context.Context, h conn.Host) error

	// Start, Stop, Restart and Enable are those of conn.Units.
	Start(ctx context.Context, h conn.Host, wait bool) error
	Stop(ctx context.Context, h conn.Host) error
	Restart(ctx context.Context, h conn.Host, wait bool) error
	Enable(ctx context.Context, h conn.Host) error
	// AwaitDependents waits until what a restart has stopped beside etcd works again.
	AwaitDependents(ctx context.Context, r conn.Reader) error

	// Mask lets nothing start the member once it is stopped, not even a boot, in the name of a run.
	Mask(ctx context.Context, h conn.Host, run string) error
	// Unmask ends that, and starts nothing. It takes the State before, and returns the one after it.
	Unmask(ctx context.Context, h conn.Host, before conn.Unit) (conn.Unit, error)
	// DescribeUnmask says how a person removes the mask in a file on the host.
	DescribeUnmask(file string) string
}

// RunnerOf returns the runner for the name of a unit, or for one that engine.StandsForUnit.
func RunnerOf(unit string) Runner {
	if unit == engine.StaticPod {
		return podRunner{}
	}
	if service, ok := compose.Parse(unit); ok {
		return composeRunner{service, unit}
	}
	return unitRunner(unit)
}

// Traits is what a supervisor can do, and what it needs. Code outside the supervisors' own files asks for these, and
// never for the kind of supervisor, so that a further one is not taken for another.
type Traits struct {
	Kind      string // for messages, such as "a static pod"
	Service   string // the unit that a boot has to start
	IsUnit    bool   // it has drop-ins and a journal, systemctl starts it, and its files can be copied to a new host
	IsManaged bool   // another tool has made it, and owns its version
	Manager   string // that tool
	Missing   string // what to do on a host without it; "" if it can be installed

	HasHostNetwork      bool   // its container is known to use the network of the host
	StagesEdits         bool   // edited settings are used only after a start by a playbook, and not after a boot
	IsSlowToRestart     bool   // a restart takes longer than etcd waits for a new member
	NeedsTransientUnits bool   // it is stopped and started through systemd-run
	WhyNoProbe          string // why the start of a new member cannot be tried first; "" if it can
	WhyNotAtBoot        string // what a boot also needs, beside Service; "" if nothing
	SlowStart           string // sentences on a limit for the start that cannot be lifted, and how to raise it; "" if there is none
	LogScript           string // a shell command that shows etcd's log; "" if the journal of Service has it

	// For a rehearsal, in which a unit stands in for the supervisor.
	Files        string // that have the settings, such as "the manifests"
	SandboxLacks string // such as "no kubelet"
	Unrehearsed  string // sentences on what is different in the real run

	Usual map[string]engine.Usual // by the state that it is brought into
	Notes map[string]string       // what else that does on the host
}

// TraitsOf returns those of RunnerOf(unit).
func TraitsOf(unit string) Traits { return RunnerOf(unit).(interface{ traits() Traits }).traits() }

// WithRunners returns h, whose methods Unit and Journal know all runners, and not only systemd.
func WithRunners(h conn.Host) conn.Host { return runnersHost{h} }

type runnersHost struct{ conn.Host }

func (h runnersHost) Glance(ctx context.Context, all []*conn.Glance) {
	conn.LookAt(ctx, h.Host, all...)
}

func (h runnersHost) Unit(ctx context.Context, name string) (conn.Unit, error) {
	return RunnerOf(name).State(ctx, h.Host)
}

func (h runnersHost) Journal(ctx context.Context, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	return RunnerOf(q.Unit).Log(ctx, h.Host, q)
}

// PutBack replaces a file of a unit by its kept original. Where there is no original with this text,
// it writes the text. So it does for a static pod, whose manifest changes only with its next start.
func PutBack(ctx context.Context, h conn.Host, unit, original, file, text string, attr conn.Attr) error {
	runner := RunnerOf(unit)
	if _, isPod := runner.(podRunner); !isPod && original != "" {
		if isBack, err := preserve.PutBack(ctx, h, original, text, file); isBack || err != nil {
			return err
		}
	}
	return runner.Write(ctx, h, file, text, attr)
}
