package check

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
	"github.com/etcdplay/etcdplay/tasks/configure"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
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

	DataDir   string
	NoData    bool  // DataDir has no data of a member
	Free      int64 // bytes on the disk of DataDir
	FreeKnown bool

	// Evidence is read if no member serves on the host, or the cluster may be the wrong one; else it is nil.
	Evidence *Evidence

	start          *etcdunit.Start // nil if the unit starts nothing
	pid            int
	more           *hostDetails // see details
	exitCode       int          // of its last process
	otherDataDir   string       // how the settings differ from the inventory in the data directory; "" if they do not
	leftData       bool         // they do, and the inventory's data directory has data
	logLacksWrites bool         // see snapshot.Holdings; read only of the leader, and only if there is a reason
}

// hostDetails are the facts that are lists. They are apart so that HostFacts can be compared.
type hostDetails struct {
	probed
	unit         conn.Unit
	certificates hostCertificates
	// certificateProblems says what in the host's files for TLS keeps its member from starting, from
	// joining or from serving clients, now or after its next start.
	certificateProblems []string
	advertised          []string // the peer URLs in its settings
	cutOff              []string // see findCutOff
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

// isIdle reports whether the host shows that no etcd runs there.
func (h HostFacts) isIdle() bool { return h.Why == "" && h.Manager == "" && h.State != "" && !h.runs() }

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
		if h.Unit == engine.StaticPod && h.State == "inactive" {
			text += ": " + cmp.Or(h.describeParked(), "kubelet does not run")
		}
		switch {
		case h.HeldBy != "":
			text += ", masked by run " + h.HeldBy + " of etcdplay"
		case h.Masked != "":
			text += ", and masked so that nothing can start it"
		}
		if h.Failure != "" {
			text += " (" + strings.TrimRight(h.Failure, ". ") + ")"
		}
	}
	if h.evidence().Frozen {
		text += ", and its process is frozen"
	}
	if h.isFull() {
		text += ", and the disk with its data is full"
	}
	return strings.TrimPrefix(text, ", and ")
}

// isStarting reports whether etcd runs and has not said yet that it is ready.
func (h *HostFacts) isStarting() bool { return h.State == "activating" && !h.Loops }

// noAnswer is why a host could not be read that is switched off, or cut off from the network.
const noAnswer = "it does not answer"

// hostTimeout limits the look at a host, with the time to log in there.
const hostTimeout = 5 * time.Second

// readHosts reads all hosts at once.
func readHosts(ctx context.Context, look engine.Look, specs []engine.HostSpec) []HostFacts {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	found := make([]HostFacts, len(specs))
	var all sync.WaitGroup
	for i, spec := range specs {
		all.Go(func() {
			look := look
			look.Cluster = look.Cluster.On(spec.Name)
			h := HostFacts{Host: spec.Name, Unit: look.Cluster.Unit, DataDir: look.Cluster.DataDir, more: &hostDetails{}}
			late := net.Error(nil) // also context.DeadlineExceeded
			if err := h.read(ctx, look, specs); errors.As(err, &late) && late.Timeout() {
				h.Why = noAnswer
			} else if err != nil {
				h.Why = strings.TrimPrefix(strings.TrimPrefix(strings.TrimSuffix(err.Error(), "."), "host "), h.Host+": ")
			}
			found[i] = h
		})
	}
	all.Wait()
	return found
}

// findLostSpares returns the spares that cannot be read. A machine that was replaced stays in the inventory as one.
func findLostSpares(ctx context.Context, look engine.Look, spares []engine.HostSpec) (lost []string) {
	look.Cluster.Unit, look.Cluster.DataDir, look.Cluster.Setups = "", "", nil // the login is enough
	ctx, cancel := context.WithTimeout(ctx, hostTimeout/2)
	defer cancel()
	for _, h := range readHosts(ctx, look, spares) {
		if h.Why != "" {
			lost = append(lost, h.Host)
		}
	}
	return lost
}

func (h *HostFacts) read(ctx context.Context, look engine.Look, all []engine.HostSpec) error {
	if look.At == nil {
		return errors.New("connections to hosts are not available here")
	}
	r, err := look.At(ctx, h.Host)
	if err != nil {
		return err
	}
	r = conn.Remember(r) // so that what is needed later can be asked for at once
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { h.details().cutOff = findCutOff(ctx, r, all) })
	if h.Unit != "" {
		reading.Go(func() { etcdunit.ReadUsualFiles(ctx, r) }) // while systemd answers
	}
	if h.Unit != "" {
		if err := h.readUnit(ctx, r, look.Cluster); err != nil {
			return err
		}
	}
	if h.State != "active" && h.Unit != engine.StaticPod {
		m, err := etcdunit.FindManager(ctx, r)
		if err != nil {
			return err
		}
		h.Manager = m.Name
	}
	if h.DataDir == "" {
		return nil
	}
	reading.Go(func() {
		_, err := r.Stat(ctx, path.Join(h.DataDir, "member"))
		h.NoData = errors.Is(err, fs.ErrNotExist)
	})
	free, err := r.FreeBytes(ctx, h.DataDir)
	h.Free, h.FreeKnown = int64(free), err == nil
	return err
}

// refusedFlag matches what etcd says of a flag that it does not know, or whose value it cannot
// parse.
var refusedFlag = lazyregexp.New(`^(?:flag provided but not defined:|invalid .* for(?: flag)?) -+([a-z0-9-]+)`)

// manyRestarts is how often systemd has started a unit again if it probably fails each time.
// Fewer restarts can be those after single crashes.
const manyRestarts = 3

// readUnit reads the state of the unit, and the settings that etcd would start with.
func (h *HostFacts) readUnit(ctx context.Context, r conn.Reader, c engine.Cluster) error {
	u, err := r.Unit(ctx, h.Unit)
	if errors.Is(err, conn.ErrNoUnit) {
		return nil
	}
	if err != nil {
		return err
	}
	h.State, h.pid, h.exitCode = u.ActiveState, u.MainPID, u.ExecMainStatus
	// The log also has the former failures of a unit that was just started by hand.
	again := u.SubState == "auto-restart" || u.NRestarts > 0
	if u.ActiveState == "failed" || u.ActiveState == "activating" && again {
		if h.Failure, err = systemd.LastFailure(ctx, probe.LastStart(r, u), h.Unit); err != nil {
			return err
		}
	}
	h.Loops = u.ActiveState == "activating" && (h.Failure != "" || u.NRestarts >= manyRestarts)
	if strings.HasPrefix(u.UnitFileState, "masked") {
		h.Masked = u.UnitFileState
	}
	h.AtBoot = u.UnitFileState != "disabled" && h.Masked == ""
	if h.HeldBy, err = systemd.MaskedBy(ctx, r, u); err != nil {
		return err
	}
	if u, err = etcdunit.Unmasked(ctx, r, u, h.Unit); err != nil {
		return err
	}
	start, err := etcdunit.Read(ctx, r, u)
	if err != nil || len(start.Argv) == 0 {
		return err
	}
	h.details().unit = u
	h.details().pod, _ = start.Pod()
	if refused := refusedFlag.FindStringSubmatch(h.Failure); refused != nil {
		if set, _ := start.Setting(refused[1]); set.At != "" {
			h.Failure += ", in " + set.At
		}
	}
	h.start, h.otherDataDir = &start, start.DataDirConflict(c)
	if h.otherDataDir != "" {
		_, err := r.Stat(ctx, path.Join(c.DataDir, "member"))
		h.leftData = err == nil
	}
	peerURLs, _ := start.Setting("initial-advertise-peer-urls")
	h.details().advertised = strings.Split(peerURLs.Value, ",")
	h.ForcesNew, _ = start.ForcesNewCluster()
	if dir, _ := start.DataDir(); dir.Value != "" {
		h.DataDir = dir.Value
	}
	state, unclear := start.Setting("initial-cluster-state")
	if unclear == "" && state.Value == "new" {
		h.NewCluster = state.String()
	} else if unclear == "" && state.Value == "" && h.Unit == engine.StaticPod {
		h.NewCluster = "no --initial-cluster-state in " + h.pod().File
	}
	initial, _ := start.Setting("initial-cluster")
	h.Alone = !strings.Contains(initial.Value, ",")
	h.readStart(ctx, r, start, u)
	return nil
}
