package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// Host is the etcd that runs on a member's host, and the one that its unit would start. What could not be read
// is zero, never a default.
type Host struct {
	NoUnit  bool
	Unit    conn.Unit // its state; zero with NoUnit
	Loaded  conn.Unit // the same as it is without a mask
	Manager Manager   // read only if the unit is not active

	Next   Start // what the unit would start; empty if it starts nothing
	Unread error // why Next or Manager could not be read; nil if they were

	Process *proc.Process // the etcd of the member; nil if none is seen
	Now     Start         // what Process was started with
	// Unowned says that the unit has not started Process, so that a stop of the unit would not end it.
	Unowned bool

	Listing proc.Host // all that /proc has shown
}

// ReadHost is the one reader of a member's host. It takes the round trips of the unit and its files, and reads more
// with them. If the unit has started no etcd, the member's is the first that has its data, or for which isMember
// holds. The error is that of asking for the unit.
func ReadHost(ctx context.Context, r conn.Reader, unit string, isMember func(proc.Process, Start) bool, more ...*conn.Glance) (h Host, err error) {
	processes := beginListing(ctx, r)
	defer processes()
	u, err := r.Unit(ctx, unit)
	h.NoUnit = errors.Is(err, conn.ErrNoUnit)
	if err == nil {
		h.Unit = u
	} else if !h.NoUnit {
		return h, err
	}
	var noManager error
	var reading sync.WaitGroup
	if h.Unit.ActiveState != "active" && TraitsOf(unit).IsUnit {
		reading.Go(func() { h.Manager, noManager = FindManager(ctx, r) })
	}
	if err == nil {
		h.Loaded, h.Next, h.Unread = readNext(ctx, r, u, unit, more...)
	}
	reading.Wait()
	h.Unread = cmp.Or(h.Unread, noManager)
	h.Listing = processes()
	h.findProcess(ctx, r, h.Listing.Processes, isMember)
	return h, nil
}

// processGrace returns how much longer than systemd the list of processes may take. A busy host needs several
// seconds for it, but a process that waits for a dead disk can block its reader for ever. So the list gets a part
// of the time that the caller has left.
func processGrace(ctx context.Context) time.Duration {
	end, _ := ctx.Deadline() // without one, a person waits
	return min(max(time.Until(end)/4, 3*time.Second), 20*time.Second)
}

// beginListing asks for the etcd that runs, and returns the function that waits for the answer.
func beginListing(ctx context.Context, r conn.Reader) func() proc.Host {
	ctx, stop := context.WithCancel(ctx)
	var running proc.Host
	var listing sync.WaitGroup
	listing.Go(func() {
		defer stop()
		running, _ = proc.List(ctx, r) // without it no process is seen
	})
	return func() proc.Host {
		defer time.AfterFunc(processGrace(ctx), stop).Stop()
		listing.Wait()
		return running
	}
}

func (h *Host) findProcess(ctx context.Context, r conn.Reader, all []proc.Process, isMember func(proc.Process, Start) bool) {
	own := h.Next.FindProcess(all, h.Unit)
	if own != nil {
		all = []proc.Process{*own}
	}
	next, _ := h.Next.DataDir()
	for _, p := range all {
		now, err := ReadProcess(ctx, r, p)
		if err != nil {
			now = Start{}
		}
		dir, _ := now.DataDir()
		hasMemberData := dir.Value != "" && dir.Value == next.Value
		if own != nil || hasMemberData || (isMember != nil && isMember(p, now)) {
			// A daemon may run a container for the unit, and a process without a cgroup may be newer than the unit's state.
			idle := h.Unit.ActiveState != "active" && h.Unit.MainPID == 0
			inOtherUnit := !p.Contained && p.Unit != ""
			h.Process, h.Now = &p, now
			h.Unowned = own == nil && (idle || inOtherUnit)
			return
		}
	}
}

// value returns a setting of the next start. If the files do not show it, the process does. It is "" if it is
// not set, or not known.
func (h Host) value(flag string) string {
	set, why := h.Next.Setting(flag)
	if why != "" || (set.Name == "" && !h.Next.ShowsAll()) {
		set, _ = h.Now.Setting(flag)
	}
	return set.Value
}

// isOwnUnit reports whether the unit is there for etcd, whatever its name. One that only happens to have started
// it, such as that of cron or sshd, must never be stopped in its place.
func (h Host) isOwnUnit() bool {
	if h.Process == nil || h.Unit.Name == "rc-local.service" || h.Unit.UnitFileState == "transient" {
		return false
	}
	return h.Process.PID == h.Unit.MainPID || h.Next.etcdProgram() != ""
}

// StartsAtBoot reports whether the host starts the unit at each boot. A unit without section [Install] is left to
// whatever starts it. The mask of a run does not count, since that run removes it.
func (h Host) StartsAtBoot() bool {
	return !h.NoUnit && h.Unit.UnitFileState != "disabled" && !strings.HasPrefix(h.Unit.UnitFileState, "masked") && h.Unit.LoadState != "masked"
}

// WhyNotEditable says why no edit of a file can change the settings of the host's member; "" if nothing shows that.
func (h Host) WhyNotEditable() string {
	next := h.Next
	if why := next.whyStored(h.Unit.Name); why != "" {
		return why
	}
	hidesMember := len(next.Argv) > 0 && next.Unclear() == "" && !next.ShowsAll() && !next.HasMember()
	if !hidesMember {
		return ""
	}
	unfollowed := fmt.Sprintf("%s starts %s, which etcdplay cannot follow to etcd", h.Unit.Name, next.Program())
	if file := h.Now.Value("config-file"); file != "" && next.Value("config-file") == "" {
		return unfollowed + ": the etcd that runs has read its settings from " + file
	}
	if h.Now.HasMember() {
		return unfollowed + ": the etcd that runs has settings that are in none of the unit's files"
	}
	return ""
}

// whyStored says that only the engine has the settings of the unit's container; "" if files have them, or if they are
// not known.
func (s Start) whyStored(unit string) string {
	if s.run.Stored == "" || s.whyUnread != "" {
		return ""
	}
	return unit + " only starts the container " + s.run.Stored + ", whose settings and image are in no file: another tool has created it with them"
}
