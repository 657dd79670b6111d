package check

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// minFree is the space that a host with a member should have: room for a few files of
// the log, a snapshot and some growth.
const minFree = 1 << 30

// judgeHosts is for the hosts of members. If the members are not known, only a setting
// that would destroy the cluster counts.
func (j *judge) judgeHosts() {
	var disabled []string
	var reasons []unreadReason
	unread := map[unreadReason][]string{} // hosts
	for i := range j.Hosts {
		h := &j.Hosts[i]
		m := j.Cluster.OnHost(h.Host)
		if h.ForcesNew != "" && (m != nil || !j.Cluster.Known || !j.isRetired(h)) {
			j.add(Critical, "force-new-cluster", h.Host, fmt.Sprintf("The next start of etcd on %s removes all other members from the cluster (%s).", h.Host, h.ForcesNew),
				"Remove that setting before etcd starts again. It is needed for one start only.").require(NeedSettings, h.Host)
		}
		if m == nil {
			continue
		}
		why := unreadReason{h.unread, h.Why}
		if h.Why == "" && h.details().cutShort {
			why = unreadReason{answeredLate, lateAnswer}
		}
		if why.text != "" && m.Health == world.Healthy {
			reasons = lists.AppendNew(reasons, why)
			unread[why] = append(unread[why], h.Host)
		}
		if h.Why != "" || h.Manager != "" {
			continue
		}
		if h.State != "" && !h.AtBoot && m.Health == world.Healthy && !h.seen().Unowned {
			disabled = append(disabled, h.Host)
		}
		if m.Health == world.Healthy && j.servesDeleted(h) {
			j.judgeDeletedData(h, *m)
		}
		if o := describeUnmounted(h); h.details().unmounted.AtBoot && m.Health == world.Healthy {
			j.add(Warning, "disk-not-mounted", h.Host, fmt.Sprintf("etcd on %s serves, but %s.", h.Host, o.why), o.cure).require(o.need, h.Host)
		}
		j.judgeDisk(h, m)
	}
	for _, why := range reasons {
		j.judgeUnread(unread[why], why)
	}
	if len(disabled) > 0 {
		unit := etcdunit.TraitsOf(j.Client.Unit).Service
		j.add(Warning, "not-at-boot", j.names(disabled), fmt.Sprintf("After a boot, etcd does not start on %s: %s is not enabled.", j.names(disabled), unit), "Enable the unit.").offer(j.startMembers(disabled...))
	}
	if etcdunit.TraitsOf(j.Client.Unit).IsManaged {
		j.judgeFoundingPods()
	} else {
		j.judgeInitialState()
	}
}

// unreadReason is what the hosts in one finding of judgeUnread have in common.
type unreadReason struct {
	cause unreadCause
	text  string
}

// judgeUnread is for hosts whose members serve, and which could not be read for the same reason. Nothing is
// hidden by that if the inventory names neither a unit nor a data directory.
func (j *judge) judgeUnread(hosts []string, why unreadReason) {
	cure := "Check that sshd is running on the host, and that its connection in the inventory is correct."
	if why.cause == answeredLate {
		cure = "Check the load and the mounts on the host."
	}
	cause := fmt.Sprintf("Could not read %s (%s).", j.names(hosts), why.text)
	if j.Client.Unit == "" && j.Client.DataDir == "" {
		j.add(Note, "host-unread", j.names(hosts), cause, cure)
		return
	}
	f := j.add(Warning, "host-unread", j.names(hosts), cause+" So it is not known whether the disk has free space, or whether etcd would start again.", cure)
	f.require(NeedHost, hosts...).Passing = why.cause == timedOut || why.cause == answeredLate // its member answers, so it may only be busy
}

// judgeDisk is for the space on the disk of the data. A defragmentation writes a second
// copy of the database. A member that does not serve because its disk is full has a
// finding for that.
func (j *judge) judgeDisk(h *HostFacts, m *world.Member) {
	if !h.FreeKnown || m.Health != world.Healthy {
		return
	}
	needs := max(minFree, j.observedMember(m.ID).InUse)
	level := Warning
	if h.Free < 256<<20 {
		level = Critical
	}
	if h.Free < needs {
		f := j.add(level, "disk-full", h.Host, fmt.Sprintf("The disk with %s on %s has %s left.", h.DataDir, h.Host, size.Format(h.Free)),
			"Remove files that do not belong on that disk, or enlarge it.", j.onHost(h.Host, "du", "-xahd2", h.DataDir))
		if level == Critical {
			f.require(NeedDisk, h.Host)
		}
	}
}

// servesDeleted reports whether the files were deleted or moved from which the member on a host serves.
func (j *judge) servesDeleted(h *HostFacts) bool {
	return h != nil && h.Manager == "" && h.describeLoss() != ""
}

// describeLoss says which of these files are gone; "" if none is seen to be. If the login does not see what etcd has
// open, the data directory has to show it.
func (h *HostFacts) describeLoss() string {
	if p := h.seen().Process; p != nil && p.Database.Inode != 0 {
		return h.seen().Lost
	}
	if h.NoData && h.State == "active" && h.start != nil && (!h.start.InContainer() || h.isPod()) && h.otherDataDir == "" {
		return h.DataDir + " has no data any more"
	}
	return ""
}

// judgeDeletedData is for such a member.
func (j *judge) judgeDeletedData(h *HostFacts, m world.Member) {
	cause := fmt.Sprintf("etcd on %s serves, but would not find its data again after a restart: %s.", h.Host, h.describeLoss())
	j.offerReplacement(j.add(Critical, "next-start-fails", h.Host, cause, "Replace the member: it then gets the data of the others."), m.ID)
}

// judgeDataDirs is for members that serve from another data directory than the inventory's. No playbook
// moves their data, so this counts with any other fault, and comes after those.
func (j *judge) judgeDataDirs() {
	broken := slices.ContainsFunc(j.findings, Finding.IsFault)
	for _, h := range j.Hosts {
		if m := j.Cluster.OnHost(h.Host); m == nil || m.Health != world.Healthy || h.otherDataDir == "" || !broken && !h.leftData {
			continue
		}
		cause := fmt.Sprintf("On %s, %s.", h.Host, h.otherDataDir)
		if h.leftData {
			cause += " That directory has data too."
		}
		j.add(Warning, "data-dir-differs", h.Host, cause, cureDataDir).require(NeedSettings, h.Host)
	}
}

// judgeInitialState is for settings that still call the cluster new. etcd notices that
// the cluster exists if the settings name another member that knows this one under the
// same ID. Otherwise a member without data starts a cluster of its own.
func (j *judge) judgeInitialState() {
	var hosts, places []string
	level := Note
	for _, h := range j.Hosts {
		if h.NewCluster == "" || j.Cluster.OnHost(h.Host) == nil {
			continue
		}
		hosts, places = append(hosts, h.Host), append(places, h.NewCluster)
		if h.Alone && len(j.Cluster.Members) > 1 {
			level = Warning
		}
	}
	if len(hosts) == 0 || !j.hasQuorum() {
		return
	}
	j.add(level, "initial-cluster-state-new", j.names(hosts),
		fmt.Sprintf("On %s, etcd is still set to start a new cluster (%s). If the data there is lost, etcd may start another, empty cluster.", j.names(hosts), places[0]),
		"Change the setting to existing. This restarts no member.", j.etcdplay("run", "configure", "--var", "set=initial-cluster-state=existing")...)
}
