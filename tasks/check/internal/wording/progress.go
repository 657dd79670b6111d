package wording

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

// describeProgress returns a sentence for each member that gets ahead.
func (w Writer) describeProgress(all []diagnose.Progress) string {
	return strings.Join(lists.Map(all, func(p diagnose.Progress) string {
		return w.LabelOf(p.Member) + " " + p.Describe() + "."
	}), " ")
}

const afterStall = " A restart does not help. The member continues by itself afterwards."

// describeStall is describeObstacle for the resource that a running etcd waits for; nil for any other obstacle.
func (w Writer) describeStall(o *diagnose.Obstacle) *Text {
	h, a := o.Host, w.Pace.On(o.Host.Name)
	switch o.Kind {
	case diagnose.DatabaseLocked:
		return say(fmt.Sprintf("etcd waits for the lock of its database, which %s holds", describeProgram(a.LockedBy)),
			"Let that process finish, or stop it."+afterStall, w.onHost(h.Name, "ps", "-fp", strconv.Itoa(a.LockedBy.PID)))
	case diagnose.DiskHangs:
		return say("its disk does not answer: "+describeBlockedThread(a),
			"Look for I/O errors in the kernel's log, for a frozen file system (fsfreeze), and for network storage that is away."+afterStall,
			w.onHost(h.Name, "journalctl", "-k", "-n", "50", "--no-pager"))
	case diagnose.DiskCrawls:
		fsync := w.Pace.Members[w.Cluster.OnHost(h.Name).ID].Fsync
		return say(fmt.Sprintf("its disk takes %s for each fsync of the WAL", brief(fsync.Mean())),
			"Find out what else uses the disk, and whether it is throttled or failing."+afterStall, w.Command("check", "--slow"))
	case diagnose.PacketsDropped:
		pair := diagnose.Pair{A: h.Name, B: o.Items[0], Link: w.Pace.Between(h.Name, o.Items[0])}
		cure, commands := w.adviseOnLoss(h.Name, pair)
		return say(fmt.Sprintf("between its host and %s, %s", prose.List(o.Items), describeLoss(pair.Link)), cure+afterStall, commands...)
	case diagnose.MemoryExhausted:
		return say("etcd waits for memory: "+describeMemory(a), adviseOnMemory(a)+afterStall, w.onHost(h.Name, "free", "-h"))
	case diagnose.CPUExhausted:
		return say("etcd gets almost no CPU time: "+describeCPU(a), adviseOnCPU(a)+afterStall)
	}
	return nil
}
