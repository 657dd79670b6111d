package gather

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// hostReader fills one facts.Host. Its other fields serve further reads, may hold secrets, and never leave this package.
type hostReader struct {
	*facts.Host
	spec     engine.HostSpec
	peers    []engine.HostSpec // all members' hosts
	seen     *inspect.Host     // empty if the host was not read
	reader   conn.Reader       // nil if the host was not read
	tlsFiles *trust.CertificateFiles
	noting   sync.Mutex // guards NotRead, since readings run side by side

	repetition int // see Options

	failedStart time.Time // when the process began that has logged Failure
}

// noAnswer is why a host could not be read that is switched off, or cut off from the network.
const noAnswer = "it does not answer"

// hostTimeout limits the first answers of a host, with the time to log in there. A host that has given them gets as
// much again for the rest.
const hostTimeout = 5 * time.Second

// readHosts reads all hosts at once.
func (g *Reading) readHosts(ctx context.Context, l engine.Look) {
	repetition := g.options.Repetition
	first, cancel := context.WithTimeout(ctx, stretch(hostTimeout, min(repetition, 1))) // a lost host must not delay each repetition more
	defer cancel()
	network := newNetwork(l, g.options.Hosts)
	var all sync.WaitGroup
	for i, spec := range g.options.Hosts {
		c := l.Cluster.On(spec.Name)
		h := &hostReader{Host: &facts.Host{Name: spec.Name, Unit: c.Unit, DataDir: c.DataDir}, spec: spec, peers: g.options.Hosts, seen: &inspect.Host{}}
		h.repetition = repetition
		g.hosts = append(g.hosts, h)
		g.Facts.Hosts = append(g.Facts.Hosts, h.Host)
		all.Go(func() {
			r, seen, err := inspectHost(ctx, first, l, spec.Name, c, repetition)
			network.arrive(i, r, seen)
			if err == nil {
				var trying sync.WaitGroup
				if first.Err() == nil {
					trying.Go(func() { h.Reach = network.try(first, i) })
				}
				trying.Go(func() { h.Neighbours = readNeighbours(ctx, r, c) })
				err = h.read(ctx, r, seen, c)
				trying.Wait()
			}
			h.Unread = classifyUnread(err)
			h.Login = findRefusedLogin(err)
			h.Why = describeUnread(spec.Name, err)
		})
	}
	all.Wait()
}

// ReadEphemeral reads only whether a stop or a reboot would delete the data on these hosts.
func ReadEphemeral(ctx context.Context, l engine.Look, hosts []string) []*facts.Host {
	ctx, cancel := context.WithTimeout(ctx, 2*hostTimeout)
	defer cancel()
	return lists.MapParallel(hosts, func(host string) *facts.Host {
		r, seen, err := inspectHost(ctx, ctx, l, host, l.Cluster.On(host), 0)
		if err != nil {
			return &facts.Host{Name: host, Why: describeUnread(host, err)}
		}
		lostAtBoot, err := inspect.WhyLostAtBoot(ctx, r, seen.BootSettings(), seen.DataDir)
		return &facts.Host{Name: host, Why: describeUnread(host, err), Ephemeral: seen.Ephemeral, LostAtBoot: lostAtBoot}
	})
}

func classifyUnread(err error) facts.UnreadCause {
	late, isNetwork := errors.AsType[net.Error](err) // also context.DeadlineExceeded
	switch {
	case isNetwork && late.Timeout():
		return facts.TimedOut
	case errors.Is(err, conn.ErrUnreachable):
		return facts.Unreachable
	}
	return facts.OtherCause
}

// describeUnread returns the Why of a host.
func describeUnread(host string, err error) string {
	var delay interface{ DescribeDelay() string }
	if errors.As(err, &delay) {
		return delay.DescribeDelay()
	}
	if classifyUnread(err) == facts.TimedOut {
		return noAnswer
	} else if err != nil {
		return strings.TrimPrefix(strings.TrimPrefix(strings.TrimSuffix(err.Error(), "."), "host "+host+": "), host+": ")
	}
	return ""
}

func openHost(ctx context.Context, l engine.Look, host string) (conn.Reader, error) {
	if l.At == nil {
		return nil, errors.New("connections to hosts are not available here")
	}
	return l.At(ctx, host)
}

// inspectHost returns what runs on a host and what would start, and a reader that remembers its answers. The host has to
// answer before first ends. If it does, it gets more time for the rest, since a busy container engine is not a dead host.
func inspectHost(ctx, first context.Context, l engine.Look, host string, c engine.Cluster, repetition int) (conn.Reader, *inspect.Host, error) {
	r, err := openHost(first, l, host)
	if err != nil {
		return nil, nil, err
	}
	r = conn.Remember(r) // so that what is needed later can be asked for at once
	var (
		reading     sync.WaitGroup
		hasAnswered bool
	)
	reading.Go(func() { // while systemd answers
		etcdunit.ReadUsualFiles(first, r)
		hasAnswered = first.Err() == nil
	})
	seen, err := inspectMember(first, r, c)
	reading.Wait()
	if hasAnswered && first.Err() != nil {
		ctx, cancel := context.WithTimeout(ctx, stretch(suspectTimeout, repetition))
		defer cancel()
		seen, err = inspectMember(ctx, r, c)
	}
	if err != nil {
		return nil, nil, err
	}
	return r, seen, nil
}

func inspectMember(ctx context.Context, r conn.Reader, c engine.Cluster) (*inspect.Host, error) {
	seen, err := inspect.Read(ctx, r, c)
	if err := cmp.Or(err, seen.Unread); err != nil {
		return nil, err
	}
	seen.ReadPendingReload(ctx)
	seen.FindDataDir(ctx)
	return seen, nil
}

// read takes what was seen on a host, and reads the rest in the same round trips.
func (h *hostReader) read(ctx context.Context, r conn.Reader, seen *inspect.Host, c engine.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, stretch(hostTimeout, h.repetition))
	defer cancel()
	h.seen = seen
	h.reader = r
	h.Manager = seen.Manager.Name
	h.DataDir = seen.DataDir
	h.OtherDataDir = seen.Conflict
	withData := *seen // a copy, since the other reads use seen meanwhile
	var reading sync.WaitGroup
	reading.Go(func() { withData.ReadData(ctx) })
	if h.OtherDataDir != "" {
		reading.Go(func() {
			member, err := r.Stat(ctx, path.Join(c.DataDir, "member"))
			h.LeftData = err == nil && !member.Mode.IsRegular() // move-data leaves a file
		})
	}
	if len(seen.BootSettings().Argv) > 0 {
		noteStart(h.Host, seen.BootSettings())
		h.Unapplied = listUnapplied(h.spec, seen.BootSettings())
		reading.Go(func() { h.runProbes(ctx, r, func(r conn.Reader) { h.readStart(ctx, r) }) })
	}
	reading.Go(func() { h.Incompatible = onhost.WhyIncompatible(ctx, r) })
	var noSpace error
	if h.DataDir != "" {
		reading.Go(func() {
			var free uint64
			free, noSpace = r.FreeBytes(ctx, h.DataDir)
			h.Free = int64(free)
			h.FreeKnown = noSpace == nil
		})
		reading.Go(func() {
			h.runProbes(ctx, r, func(r conn.Reader) {
				h.LostAtBoot, _ = inspect.WhyLostAtBoot(ctx, r, seen.BootSettings(), h.DataDir) // runProbes notes a missing answer
			})
		})
	}
	err := h.readUnit(ctx, r, seen)
	reading.Wait()
	h.noteNotRead(ctx, facts.HostProbes, ctx.Err())
	h.seen = &withData
	h.DataDir = withData.DataDir
	h.NoData = withData.NoData
	h.FreeKnown = h.FreeKnown && h.DataDir != ""
	noteInspection(h.Host, &withData)
	return cmp.Or(err, noSpace)
}

// refusedFlag matches what etcd says of a flag that it does not know, or whose value it cannot
// parse.
var refusedFlag = lazyregexp.New(`^(?:flag provided but not defined:|invalid .* for(?: flag)?) -+([a-z0-9-]+)`)

// manyRestarts is how often systemd has started a unit again if it probably fails each time.
// Fewer restarts can be those after single crashes.
const manyRestarts = 3

// readUnit sets the state of the unit. If that does not run, it reads why.
func (h *hostReader) readUnit(ctx context.Context, r conn.Reader, seen *inspect.Host) (err error) {
	u := seen.Unit
	h.State, h.ExitCode = u.ActiveState, u.ExecMainStatus
	// The log also has the former failures of a unit that was just started by hand.
	if u.ActiveState == "failed" || seen.Restarts() {
		exit, err := probe.ReadExit(ctx, r, h.Unit, u)
		if err != nil {
			return err
		}
		h.Failure, h.FailedAt, h.failedStart = exit.Text, exit.Time, exit.Begun
	}
	hasExited := u.SubState == "auto-restart" && u.Result == "exit-code" // a program that cannot be run says nothing
	h.Loops = u.ActiveState == "activating" && (h.Failure != "" || hasExited || u.NRestarts >= manyRestarts)
	if refused := refusedFlag.FindStringSubmatch(h.Failure); refused != nil {
		if set, _ := seen.BootSettings().Setting(refused[1]); set.At != "" {
			h.Failure += ", in " + set.At
		}
	}
	if strings.HasPrefix(u.UnitFileState, "masked") {
		h.Masked = u.UnitFileState
	}
	h.AtBoot = seen.StartsAtBoot()
	h.HeldBy, err = inspect.MaskedBy(ctx, r, u)
	return err
}

// readStart reads what the next start of the unit depends on: its TLS files, its mounts, and, if it runs,
// what has changed since its last start.
func (h *hostReader) readStart(ctx context.Context, r conn.Reader) {
	start, u := h.seen.BootSettings(), h.seen.Unit
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { h.tlsFiles = trust.ReadCertificateFiles(ctx, r, start) })
	p := h.newProbe(r)
	h.WALDir = p.LogDir()
	reading.Go(func() { h.Unmounted = p.FindMissingMount(ctx) })
	if u.ActiveState != "active" {
		return
	}
	// r remembers these answers, and whoever needs them gets their errors.
	reading.Go(func() { _, _ = start.FindObstacles(ctx, r) })
	reading.Go(func() { _, _, _ = start.Version(ctx, r, nil) })
	if next, err := nextstart.ReadNextStart(ctx, r, start, u.MainPID); err == nil { // else the other observations still count
		h.Next = &next
	}
}

// readActivity reads what a recovery playbook reads to judge the quorum.
func (h *hostReader) readActivity(ctx context.Context, l engine.Look) {
	ctx, cancel := context.WithTimeout(ctx, suspectTimeout)
	defer cancel()
	activity, dial := world.HostEvidence{Host: h.Name}, l.Dial
	if h.WasRead() {
		activity = h.seen.Evidence(h.Name)
		dial = h.reader.Dial
		h.OpenWALUnknown = h.seen.FindOpenWAL() == ""
	}
	peerURLs := inspect.URLsOnHost(h.seen.Unit.Name, h.spec.Member.PeerURLs)
	_ = inspect.ProbePeerPort(ctx, &activity, dial, peerURLs, h.seen.Unowned) // only a plan gets an error
	h.Activity = &activity
}
