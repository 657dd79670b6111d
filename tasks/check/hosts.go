package check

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
	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
	"github.com/etcdplay/etcdplay/tasks/configure"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
	"github.com/etcdplay/etcdplay/tasks/staticpod"
	"github.com/etcdplay/etcdplay/tasks/systemd"
)

// HostFacts is what was read on a host of the inventory. What could not be read is zero.
type HostFacts struct {
	Host string
	Why  string // why nothing could be read; "" if it was

	Manager string // the tool that runs etcd there instead of a unit: kubeadm, k3s or rke2
	Unit    string // that the inventory names
	State   string // of the unit, such as "active" or "failed"; "" if the host has no such unit
	Loops   bool   // etcd ends soon after each start, and systemd starts it again
	AtBoot  bool   // the host starts the unit when it boots
	Masked  string // "masked", or "masked-runtime" until the next boot, if nothing can start the unit
	HeldBy  string // the run of etcdplay that lets nothing start the unit before its own end; "" if none does
	Failure string // why the process of the unit ended, if it does not run; "" if its log does not say

	// NewCluster is the setting that calls the cluster new, with its place; "" if none does.
	NewCluster string
	// Alone says that the initial cluster of the settings has no other member.
	Alone bool
	// ForcesNew is the setting that would remove all other members at the next start.
	ForcesNew string

	// Next is what etcd would start with, if it runs; nil if that is not known.
	Next *configure.NextStart

	DataDir   string // "" if it is not known
	NoData    bool   // DataDir is shown to have no data of a member
	Free      int64  // bytes on the disk of DataDir
	FreeKnown bool

	// Evidence is read if no member serves on the host, or the cluster may be the wrong one; else it is nil.
	Evidence *Evidence

	unread         unreadCause     // the kind of Why
	start          *etcdunit.Start // nil if the unit starts nothing
	more           *hostDetails    // see details
	exitCode       int             // of its last process
	otherDataDir   string          // how the settings differ from the inventory in the data directory; "" if they do not
	leftData       bool            // they do, and the inventory's data directory has data
	logLacksWrites bool            // see snapshot.Holdings; read only of the leader, and only if there is a reason
}

// hostDetails are the observations that are lists. They are apart so that HostFacts can be compared.
type hostDetails struct {
	probed
	reach
	noteCut      sync.Once     // sets cutShort, since probes run side by side
	seen         *inspect.Host // nil if the host was not read
	unit         conn.Unit
	certificates hostCertificates
	// certificateProblems says what in the host's files for TLS keeps its member from starting, from
	// joining or from serving clients, now or after its next start.
	certificateProblems []string
	advertised          []string // the peer URLs in its settings
	pod                 staticpod.Pod
	// clientFile is the certificate with which this program logs in from there, which ends at clientUntil.
	clientFile  string
	clientUntil time.Time
}

func (h *HostFacts) details() *hostDetails {
	if h.more == nil {
		h.more = &hostDetails{}
	}
	return h.more
}

// seen returns what the reader of hosts has found; an empty Host if there is nothing.
func (h *HostFacts) seen() *inspect.Host {
	if h == nil || h.more == nil || h.more.seen == nil {
		return &inspect.Host{}
	}
	return h.more.seen
}

// isIdle reports whether the host shows that no etcd runs there.
func (h HostFacts) isIdle() bool {
	return h.Why == "" && h.Manager == "" && h.State != "" && !h.runs() && !h.seen().Unowned
}

// runs reports whether the unit has a process that does not end by itself.
func (h *HostFacts) runs() bool { return h.State == "active" || h.isStarting() }

// isFull reports whether etcd cannot write its log: it creates files of 64 MB for that.
func (h *HostFacts) isFull() bool { return h.FreeKnown && h.Free < 64e6 }

// describe says why etcd does not run on the host; "" if it may.
func (h *HostFacts) describe() string {
	text := ""
	switch {
	case h.Why != "":
		return h.Why
	case h.Manager != "" || h.Unit == "":
		return ""
	case h.State == "":
		return "there is no " + h.Unit
	case h.State != "active":
		state := map[string]string{"inactive": "is stopped", "failed": "has failed", "activating": "is starting", "deactivating": "is stopping"}[h.State]
		if h.Loops {
			state = "fails soon after each start"
		}
		text = h.Unit + " " + cmp.Or(state, "is "+h.State)
		if h.isPod() && h.State == "inactive" {
			text += ": " + cmp.Or(h.describeParked(), "kubelet does not run")
		}
		switch {
		case h.HeldBy != "":
			text += ", masked by run " + h.HeldBy + " of etcdplay"
		case h.Masked != "":
			text += ", and masked so that nothing can start it"
		}
		if h.Failure != "" && !h.repeatsProblem() {
			text += " (" + strings.TrimRight(h.Failure, ". ") + ")"
		}
	}
	if h.observation().Frozen {
		text += ", and its process is frozen"
	}
	if h.isFull() {
		text += ", and the disk with its data is full"
	}
	if h.DataDir == "" && h.start != nil && h.State != "active" {
		text += ", and neither its settings nor the inventory (data_dir) show its data directory"
	}
	return strings.TrimPrefix(text, ", and ")
}

// repeatsProblem reports whether etcd has refused a flag that a known problem of its settings names too.
func (h *HostFacts) repeatsProblem() bool {
	flag := namedFlag.FindStringSubmatch(h.Failure)
	return flag != nil && settingWords.MatchString(h.Failure) && strings.Contains(strings.Join(h.observation().Settings, " "), flag[1])
}

var namedFlag = lazyregexp.New(` --?([a-z][a-z0-9-]+)`)

// isStarting reports whether etcd runs and has not said yet that it is ready.
func (h *HostFacts) isStarting() bool { return h.State == "activating" && !h.Loops }

// noAnswer is why a host could not be read that is switched off, or cut off from the network.
const noAnswer = "it does not answer"

// lateAnswer is why a host was read only in part.
const lateAnswer = "some checks timed out"

// hostTimeout limits the first answers of a host, with the time to log in there. A host that has given them gets as
// much again for the rest.
const hostTimeout = 5 * time.Second

// readHosts reads all hosts at once.
func readHosts(ctx context.Context, l engine.Look, specs []engine.HostSpec) []HostFacts {
	first, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	found, ways := make([]HostFacts, len(specs)), newWays(l, specs)
	var all sync.WaitGroup
	for i, spec := range specs {
		all.Go(func() {
			c := l.Cluster.On(spec.Name)
			h := HostFacts{Host: spec.Name, Unit: c.Unit, DataDir: c.DataDir, more: &hostDetails{}}
			r, seen, err := inspectHost(first, l, spec.Name, c)
			if ways.arrive(i, r, seen); err == nil {
				var trying sync.WaitGroup
				trying.Go(func() { h.more.reach = ways.try(first, i) })
				err = h.read(ctx, r, seen, c)
				trying.Wait()
			}
			h.unread, h.Why = classifyUnread(err), describeUnread(spec.Name, err)
			found[i] = h
		})
	}
	all.Wait()
	return found
}

// unreadCause is the kind of reason for which a host was not read completely.
type unreadCause int

const (
	otherCause   unreadCause = iota // also if it was read
	timedOut                        // it has not answered at all
	unreachable                     // the connection has failed
	answeredLate                    // it was read only in part
)

func classifyUnread(err error) unreadCause {
	late, isNetwork := errors.AsType[net.Error](err) // also context.DeadlineExceeded
	switch {
	case isNetwork && late.Timeout():
		return timedOut
	case errors.Is(err, conn.ErrUnreachable):
		return unreachable
	}
	return otherCause
}

// describeUnread returns the Why of a host.
func describeUnread(host string, err error) string {
	if classifyUnread(err) == timedOut {
		return noAnswer
	} else if err != nil {
		return strings.TrimPrefix(strings.TrimPrefix(strings.TrimSuffix(err.Error(), "."), "host "), host+": ")
	}
	return ""
}

// findLostSpares returns the spares that cannot be read. A machine that was replaced stays in the inventory as one.
func findLostSpares(ctx context.Context, l engine.Look, spares []engine.HostSpec) []string {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout/2)
	defer cancel()
	lost := lists.MapParallel(namesOf(spares), func(host string) string {
		if r, err := openHost(ctx, l, host); err == nil {
			if _, err := r.Stat(ctx, "/"); err == nil {
				return ""
			}
		}
		return host
	})
	return lists.Without(lost, "")
}

func openHost(ctx context.Context, l engine.Look, host string) (conn.Reader, error) {
	if l.At == nil {
		return nil, errors.New("connections to hosts are not available here")
	}
	return l.At(ctx, host)
}

// inspectHost returns what runs on a host and what would start, and a reader that remembers its answers.
func inspectHost(ctx context.Context, l engine.Look, host string, c engine.Cluster) (conn.Reader, *inspect.Host, error) {
	r, err := openHost(ctx, l, host)
	if err != nil {
		return nil, nil, err
	}
	r = conn.Remember(r) // so that what is needed later can be asked for at once
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { etcdunit.ReadUsualFiles(ctx, r) }) // while systemd answers
	seen, err := inspect.Read(ctx, r, c)
	if err = cmp.Or(err, seen.Unread); err != nil {
		return nil, nil, err
	}
	if seen.Unit.ActiveState == "active" && seen.Unit.NeedDaemonReload { // a boot reads the files
		if files, err := etcdunit.ReadConfiguration(ctx, r, c.Unit, ""); err == nil && files.Starts() {
			seen.Next = files.Start()
		}
	}
	seen.FindDataDir(ctx)
	return r, seen, nil
}

// read takes what was seen on a host, and reads the rest of its observation in the same round trips.
func (h *HostFacts) read(ctx context.Context, r conn.Reader, seen *inspect.Host, c engine.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	d, data := h.details(), *seen
	h.Manager, h.DataDir, h.otherDataDir, d.seen, d.unit = seen.Manager.Name, seen.DataDir, seen.Conflict, &data, seen.Loaded
	var reading sync.WaitGroup
	reading.Go(func() { data.ReadData(ctx) })
	if h.otherDataDir != "" {
		reading.Go(func() {
			_, err := r.Stat(ctx, path.Join(c.DataDir, "member"))
			h.leftData = err == nil
		})
	}
	if len(seen.Next.Argv) > 0 {
		h.setStart(seen.Next)
		reading.Go(func() { d.runProbes(ctx, r, func(r conn.Reader) { h.readStart(ctx, r, seen.Next, seen.Unit) }) })
	}
	var noSpace error
	if h.DataDir != "" {
		reading.Go(func() {
			var free uint64
			free, noSpace = r.FreeBytes(ctx, h.DataDir)
			h.Free, h.FreeKnown = int64(free), noSpace == nil
		})
	}
	err := h.readUnit(ctx, r, seen)
	reading.Wait()
	d.cutShort = d.cutShort || ctx.Err() != nil
	h.DataDir, h.NoData = data.DataDir, data.NoData
	h.FreeKnown = h.FreeKnown && h.DataDir != ""
	return cmp.Or(err, noSpace)
}

// refusedFlag matches what etcd says of a flag that it does not know, or whose value it cannot
// parse.
var refusedFlag = lazyregexp.New(`^(?:flag provided but not defined:|invalid .* for(?: flag)?) -+([a-z0-9-]+)`)

// manyRestarts is how often systemd has started a unit again if it probably fails each time.
// Fewer restarts can be those after single crashes.
const manyRestarts = 3

// readUnit sets the state of the unit. If that does not run, it reads why.
func (h *HostFacts) readUnit(ctx context.Context, r conn.Reader, seen *inspect.Host) (err error) {
	u := seen.Unit
	h.State, h.exitCode = u.ActiveState, u.ExecMainStatus
	// The log also has the former failures of a unit that was just started by hand.
	if u.ActiveState == "failed" || seen.Restarts() {
		if h.Failure, err = systemd.LastFailure(ctx, probe.LastStart(r, u), h.Unit); err != nil {
			return err
		}
	}
	hasExited := u.SubState == "auto-restart" && u.Result == "exit-code" // a program that cannot be run says nothing
	h.Loops = u.ActiveState == "activating" && (h.Failure != "" || hasExited || u.NRestarts >= manyRestarts)
	if refused := refusedFlag.FindStringSubmatch(h.Failure); refused != nil {
		if set, _ := seen.Next.Setting(refused[1]); set.At != "" {
			h.Failure += ", in " + set.At
		}
	}
	if strings.HasPrefix(u.UnitFileState, "masked") {
		h.Masked = u.UnitFileState
	}
	h.AtBoot = seen.StartsAtBoot()
	h.HeldBy, err = systemd.MaskedBy(ctx, r, u)
	return err
}

// setStart sets what the settings of the next start say.
func (h *HostFacts) setStart(start etcdunit.Start) {
	h.start = &start
	h.details().pod, _ = start.Pod()
	h.details().advertised, _ = start.AdvertisedURLs()
	h.ForcesNew, _ = start.ForcesNewCluster()
	state, unclear := start.Setting("initial-cluster-state")
	if unclear == "" && state.Value == "new" {
		h.NewCluster = state.String()
	} else if unclear == "" && state.Value == "" && h.isPod() {
		h.NewCluster = "no --initial-cluster-state in " + h.pod().File
	}
	h.Alone = !strings.Contains(start.Value("initial-cluster"), ",")
}
