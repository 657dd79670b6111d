package wording

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/pace"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// paceProblem returns nil for a problem that was not measured in the window.
func (w Writer) paceProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.DiskSlow:
		return w.describeSlowDisk(f.About, p)
	case diagnose.DiskSeemsSlow:
		change := w.Pace.Members[p.Member.ID]
		return say(fmt.Sprintf("On %s, an fsync takes up to %s and a commit up to %s, but etcd's figures include its wait for a CPU.",
			f.About, brief(change.Fsync.P99()), brief(change.Commit.P99())), "Fix the shortage of CPU time, then measure again.")
	case diagnose.CPUShort:
		a := w.Pace.On(p.Member.Host)
		return say(fmt.Sprintf("etcd on %s is short of CPU time: %s.", f.About, describeCPU(a)), adviseOnCPU(a))
	case diagnose.MemoryShort:
		a := w.Pace.On(p.Member.Host)
		return say(fmt.Sprintf("etcd on %s is short of memory: %s.", f.About, describeMemory(a)), adviseOnMemory(a))
	case diagnose.LoadHeavy:
		return w.describeLoad(f.About, p.Member)
	case diagnose.PacketsLost:
		pairs := lists.Map(p.Pairs, func(pair diagnose.Pair) string {
			return fmt.Sprintf("between %s and %s, %s", pair.A, pair.B, describeLoss(pair.Link))
		})
		cure, commands := w.adviseOnLoss(p.Hosts[0], p.Pairs[0])
		return say(fmt.Sprintf("The network of %s loses packets: %s.", w.names(f.Names), strings.Join(pairs, "; ")), cure, commands...)
	case diagnose.RoundTripsSlow:
		pairs := lists.Map(p.Pairs, func(pair diagnose.Pair) string {
			return fmt.Sprintf("%s between %s and %s", brief(pair.RoundTrip), pair.A, pair.B)
		})
		return say(fmt.Sprintf("The network of %s is slow: a round trip takes %s, which is more than the heartbeat interval of %s.",
			w.names(f.Names), prose.List(pairs), brief(w.Pace.On(p.Pairs[0].A).Heartbeat)),
			"Look for a saturated link. If the distance is the reason, set heartbeat-interval to the round-trip time, and election-timeout to ten times that, on all members.")
	case diagnose.LeaderChangesNow:
		return say(fmt.Sprintf("The leader has changed %d times in %s. Writes pause during each election.", p.Count, prose.Duration(w.Pace.Window)),
			"Look for slow disks and high CPU load, especially on the leader, then for network latency.")
	case diagnose.RequestsSlow:
		return w.describeUnexplained(f, p)
	case diagnose.SpeedUnmeasured:
		return say(fmt.Sprintf("The speed of %s could not be measured: no client wrote anything, and ", w.names(f.Names))+
			cmp.Or(when(p.Refused != "", "the test request failed: "+p.Refused), "etcdplay sends no test requests to this cluster")+".",
			"Run the check again while clients write. If authentication is on, a user with the role root can send test requests.")
	}
	return nil
}

func (w Writer) describeSlowDisk(about string, p diagnose.DiskSlow) *Text {
	change, a := w.Pace.Members[p.Member.ID], w.Pace.On(p.Member.Host)
	measured := "is slow: " + describeLatency("an fsync of the WAL", change.Fsync, diagnose.FsyncLimit)
	if p.Hangs {
		measured = "does not answer: " + describeBlockedThread(a)
	} else if p.OnlyCommits {
		measured = "is slow: " + describeLatency("a commit of the database", change.Commit, diagnose.CommitLimit)
	}
	cause := fmt.Sprintf("The disk of %s %s.", about, measured)
	forNow := when(w.Cluster.Leader == p.Member.ID && len(w.Cluster.Members) > 1, " Until then, move the leadership to another member.")
	if p.Neighbour != nil {
		return say(cause+fmt.Sprintf(" On its host, %s writes %s, and etcd %s.", describeProgram(p.Neighbour.Program),
			bytesPerSecond(a.PerSecond(p.Neighbour.Amount)), bytesPerSecond(a.PerSecond(a.Disk.ByEtcd))),
			"Stop or throttle that process, or give etcd a disk of its own."+w.adviseMove(p.Member.Host)+forNow)
	}
	if !a.IsKnown() {
		return say(cause, "Check what else uses the disk, and whether it is throttled, shared or failing."+w.adviseMove(p.Member.Host)+forNow+w.adviseHosts())
	}
	return say(cause+" No other process of the host writes much to it.",
		"Check whether the disk is throttled (an IOPS limit, or used-up burst credits), shared with other machines, or failing. If it stays slow, give etcd a local SSD."+w.adviseMove(p.Member.Host)+forNow)
}

// adviseMove returns a sentence after a space; "" for a host on which move-data would be refused, or would leave the WAL behind.
func (w Writer) adviseMove(host string) string {
	h := w.Host(host)
	isPlainUnit := h.WasRead() && h.Supervisor().IsUnit && !h.Start.InContainer
	hasOwnWALDir := rawformat.Dirs{Data: h.DataDir, WAL: h.WALDir}.HasSeparateWAL()
	return when(isPlainUnit && !hasOwnWALDir, " To move its data to another disk: "+advice.Run("move-data", "members="+host, "to=DIR")+".")
}

// adviseHosts returns a sentence after a space; "" if the check has read hosts.
func (w Writer) adviseHosts() string {
	return when(!w.HasInventory(), " With an inventory or an ssh:// address, the check also measures the hosts.")
}

func describeLatency(what string, h pace.Histogram, limit time.Duration) string {
	return fmt.Sprintf("%s takes %s on average, and up to %s (99th percentile of %d; etcd recommends at most %s)",
		what, brief(h.Mean()), brief(h.P99()), h.Count, brief(limit))
}

func describeBlockedThread(a *facts.Activity) string {
	return fmt.Sprintf("a thread of etcd was blocked in the kernel%s for all of the %s that the check watched",
		when(a.BlockedIn != "?", " ("+a.BlockedIn+")"), a.Window.Round(time.Second))
}

func describeProgram(p facts.Program) string { return fmt.Sprintf("%s (PID %d)", p.Name, p.PID) }

func describeCPU(a *facts.Activity) string {
	cpu := a.CPU
	var signs []string
	if cpu.Throttled >= diagnose.ThrottleLimit {
		signs = append(signs, fmt.Sprintf("its quota of %s of one CPU stopped it in %s of all periods", percent(cpu.Quota), percent(cpu.Throttled)))
	}
	if cpu.Steal >= diagnose.StealLimit {
		signs = append(signs, fmt.Sprintf("the hypervisor took %s of the host's CPU time (steal)", percent(cpu.Steal)))
	}
	signs = append(signs, fmt.Sprintf("in %s, its threads ran for %s and waited for a CPU for %s", a.Window.Round(time.Second), brief(cpu.Ran), brief(cpu.Waited)))
	if users := describeCPUUsers(a); users != "" && cpu.Throttled < diagnose.ThrottleLimit {
		signs = append(signs, "the other processes that use most are "+users)
	}
	return strings.Join(signs, "; ")
}

// describeCPUUsers leaves out what uses less than a tenth of a CPU.
func describeCPUUsers(a *facts.Activity) string {
	const ticksPerSecond = 100
	busy := lists.Filter(a.CPU.Users, func(u facts.Usage) bool { return a.PerSecond(u.Amount) >= ticksPerSecond/10 })
	return prose.List(lists.Map(busy, func(u facts.Usage) string {
		return describeProgram(u.Program) + " with " + percent(a.PerSecond(u.Amount)/ticksPerSecond)
	}))
}

func adviseOnCPU(a *facts.Activity) string {
	switch {
	case a.CPU.Throttled >= diagnose.ThrottleLimit:
		return "Raise or remove the quota: CPUQuota= of the unit or its slice, or the CPU limit of the container."
	case a.CPU.Steal >= diagnose.StealLimit:
		return "Give the virtual machine dedicated CPUs, or move it to a less busy hypervisor."
	}
	return "Move other work off the host, or give etcd priority with CPUWeight= in its unit. If the host is idle, look for a CPU limit on its container or virtual machine."
}

func describeMemory(a *facts.Activity) string {
	m := a.Memory
	text := "it has " + size.Format(m.Resident) + " in memory" + when(m.Swapped > 0, " and "+size.Format(m.Swapped)+" in swap")
	text += when(m.Limit > 0, ", its limit is "+size.Format(m.Limit)) + ", and the host has " + size.Format(m.Available) + " available"
	text += when(m.MajorFaults > 0, fmt.Sprintf("; it reads %.0f pages a second back from the disk", a.PerSecond(m.MajorFaults)))
	return text + when(m.Pressure >= diagnose.MemoryPressureLimit, "; memory pressure is "+percent(m.Pressure))
}

func adviseOnMemory(a *facts.Activity) string {
	if a.Memory.Limit > 0 && a.Memory.Limit < a.Memory.Resident+a.Memory.Available {
		return "Raise the limit (MemoryMax= and MemoryHigh= of the unit, or that of the container), so that the whole database fits into memory."
	}
	return "Free memory on the host or add more, so that the whole database fits into memory."
}

// ethernetSegment is the most data that a packet has with the usual MTU of 1500 bytes.
const ethernetSegment = 1460

// dropsLargePackets reports whether full segments stall on a link that carries small ones.
func dropsLargePackets(link facts.Link) bool {
	const headers = 100 // at most, with options
	isFull := link.StalledSegment > ethernetSegment || link.StalledSegment >= link.MTU-headers
	return link.Stalls && isFull
}

func describeLoss(link facts.Link) string {
	switch {
	case dropsLargePackets(link):
		return fmt.Sprintf("small packets arrive, but large ones do not (the hosts use an MTU of %d)", link.MTU)
	case link.Loss() < diagnose.LossLimit:
		return "a connection stalls although others work"
	}
	return fmt.Sprintf("%s of the TCP segments had to be sent again (%d of %d)", percent(link.Loss()), link.Resent, link.Segments)
}

func (w Writer) adviseOnLoss(host string, pair diagnose.Pair) (cure string, commands []string) {
	const ipHeaders = 28 // which ping adds
	to := w.Spec(pair.Other(host)).Address
	if dropsLargePackets(pair.Link) {
		return "Use the same MTU on the hosts and on every switch or tunnel between them, or lower it on the hosts. This ping gets answers once that is fixed.",
			[]string{w.onHost(host, "ping", "-c", "3", "-M", "do", "-s", strconv.Itoa(pair.MTU-ipHeaders), to)}
	}
	return "Look for errors and dropped packets on the host's network interface and switch port, and for a saturated link or firewall.",
		[]string{w.onHost(host, "ip", "-s", "link")}
}

func (w Writer) describeLoad(about string, m world.Member) *Text {
	c, a := w.Pace.Members[m.ID], w.Pace.On(m.Host)
	cause := fmt.Sprintf("Clients put a heavy load on %s: it gets %s, and sends %s.", about, describeRequests(c), bytesPerSecond(c.PerSecond(c.SentBytes)))
	cause += when(c.Last.SlowWatchers > 0, fmt.Sprintf(" Of its %d watchers, %d are behind.", c.Last.Watchers, c.Last.SlowWatchers))
	if large := lists.Filter(a.SlowRanges, diagnose.IsLarge); len(large) > 0 {
		cause += " The most expensive read is " + describeRange(large[0]) + "."
	}
	if len(a.Clients) > 0 {
		cause += " The busiest client is " + describeClient(a, a.Clients[0]) + "."
	}
	return say(cause, "Make that client ask less: read large ranges in pages (limit) or with keys only, watch instead of polling, and spread clients over all members."+w.adviseHosts())
}

// describeRequests lists the most frequent methods.
func describeRequests(c pace.Change) string {
	const most = 3
	methods := slices.Sorted(maps.Keys(c.Requests))
	slices.SortStableFunc(methods, func(a, b string) int { return cmp.Compare(c.Requests[b], c.Requests[a]) })
	rates := lists.Map(methods[:min(len(methods), most)], func(method string) string { return method + " " + rate(c.PerSecond(c.Requests[method])) })
	return rate(c.PerSecond(c.CountRequests())) + " requests a second" + when(len(rates) > 0, " ("+strings.Join(rates, ", ")+")")
}

func describeRange(r facts.Range) string {
	keys := `"` + r.Key + `"` + when(r.End != "", ` to "`+r.End+`"`)
	return fmt.Sprintf("%s, with %s and %s, which was slow %s and took up to %s", keys, prose.Count(int(r.Keys), "key"), size.Format(r.Bytes), prose.Count(r.Count, "time"), brief(r.Longest))
}

func describeClient(a *facts.Activity, c facts.Client) string {
	return fmt.Sprintf("%s, with %s and %s", c.Address, prose.Count(c.Connections, "connection"), bytesPerSecond(a.PerSecond(c.Sent)))
}

func (w Writer) describeUnexplained(f *diagnose.Finding, p diagnose.RequestsSlow) *Text {
	var slowest time.Duration
	var logged int64
	for _, m := range p.Members {
		slowest = max(slowest, w.Pace.Writes[m.ID].Percentile(0.9))
		logged += w.Pace.Members[m.ID].SlowApplies
	}
	signs := lists.Without([]string{
		when(slowest > diagnose.WriteLimit, "one test request in ten took "+brief(slowest)+" or more"),
		when(logged > 0, fmt.Sprintf("etcd logged that %s took too long", prose.Count(int(logged), "request"))),
	}, "")
	cause := fmt.Sprintf("Requests to %s are slow: %s. ", w.names(f.Names), strings.Join(signs, ", and "))
	if !w.HasInventory() {
		return say(cause+"The members' metrics show neither a slow disk nor a heavy load, so the cause may be CPU, memory or the network.", strings.TrimSpace(w.adviseHosts()))
	}
	return say(cause+"No figure that was measured explains that.",
		"Check again. Look for the requests that took too long in etcd's log, and for a compaction, defragmentation or backup at that time.", w.logOn(w.Host(p.Members[0].Host))...)
}

// brief writes a duration with two or three digits.
func brief(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return d.Round(100 * time.Microsecond).String()
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	}
	return d.Round(100 * time.Millisecond).String()
}

func percent(share float64) string { return rate(100*share) + "%" }

// rate writes a decimal only for small numbers.
func rate(n float64) string {
	if n >= 10 {
		return strconv.FormatFloat(n, 'f', 0, 64)
	}
	return strings.TrimSuffix(strconv.FormatFloat(n, 'f', 1, 64), ".0")
}

func bytesPerSecond(n float64) string { return size.Format(int64(n)) + "/s" }
