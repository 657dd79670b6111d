package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/snapshot"
)

// Two questions decide what helps a member that does not serve: whether its host can run etcd at all,
// and whether its data can be used. Both are answered from the Evidence. What etcd has written to its
// log counts only where that shows nothing.

// obstacle is what keeps any etcd from serving on a host, and what a person has to do about it.
type obstacle struct {
	need      Need
	why, cure string // why is "" if describe says it
	commands  []string
	elsewhere bool // another finding says it
}

// An etcd that runs keeps its directory, whatever its settings say by now.
const (
	cureDataDir   = "If that setting is wrong, correct it, and stop etcd on that host. Otherwise correct the inventory."
	cureAbandoned = "If the next start would use the right data, stop etcd on that host. Otherwise correct that setting before the host reboots."
)

// findObstacle returns nil if nothing is known to be in the way.
func (j *judge) findObstacle(h *HostFacts) *obstacle {
	if h == nil || h.Manager != "" {
		return nil
	}
	e := h.observation()
	onlyMask, cureMask := etcdunit.WhyOnlyMask(h.seen().Unit, h.seen().Loaded)
	switch {
	case h.Why != "" && j.connectionOf(h.Host).Kind == "none":
		return &obstacle{need: NeedHost, cure: "Check whether its host and etcd are running. If you add a connection for the host to the inventory, etcdplay can look for the cause there."}
	case h.Why != "":
		o := &obstacle{need: NeedHost, cure: "Start its host again, or correct its connection in the inventory."}
		if j.isSandbox(h.Host) {
			o.commands = []string{j.sandbox("start", h.Host)}
		}
		return o
	case h.seen().Unowned && (h.State == "" || j.Cluster.OnHost(h.Host) == nil || j.Cluster.OnHost(h.Host).Version == ""):
		return &obstacle{need: NeedSettings, why: h.seen().DescribeUnowned(), cure: "No playbook can stop or start that process. Stop it manually, or correct the unit in the inventory."}
	case h.seen().Ephemeral != "":
		return &obstacle{need: NeedDisk, why: "a restart may delete its data", cure: "Copy the data out of its container first.", elsewhere: true}
	case h.State == "" && h.isPod():
		return &obstacle{need: NeedProgram, cure: "If the cluster still lists its member, remove the member first. " + j.manager().OwnWay(etcdunit.AddNode)}
	case len(h.pod().Rivals) > 0:
		return &obstacle{need: NeedSettings, why: "its pod has a second manifest", cure: "Move the second manifest out of kubelet's manifest directory first.", elsewhere: true}
	case h.State == "" && h.Unit != "":
		return &obstacle{need: NeedProgram, cure: "Install etcd on that host, or correct the unit in the inventory. If another tool runs etcd, such as Compose, start etcd with that tool."}
	case onlyMask != "":
		return &obstacle{need: NeedSettings, why: onlyMask, cure: cureMask + "."}
	case h.details().unmounted.AtBoot:
		return describeUnmounted(h)
	case h.details().lacksInodes:
		return &obstacle{need: NeedDisk, why: "its data disk has no free inodes", cure: "Remove files that do not belong to etcd from that disk.", commands: []string{j.onHost(h.Host, "df", "-i")}}
	case e.ReadOnly:
		return &obstacle{
			need: NeedDisk, why: "the file system of " + h.DataDir + " is read-only",
			cure: "Find out why: Linux remounts a file system read-only after disk errors. Then remount it read-write.", commands: []string{j.onHost(h.Host, "findmnt", "-T", h.DataDir)},
		}
	case h.isFull():
		return &obstacle{need: NeedDisk, cure: "Free up space on that disk.", commands: []string{j.onHost(h.Host, "df", "-h", h.DataDir)}}
	case len(e.Program) > 0:
		return &obstacle{need: NeedProgram, why: strings.Join(e.Program, "; "), cure: "Reinstall etcd on that host."}
	case j.whyWrongRelease(h) != "":
		return &obstacle{need: NeedProgram, why: j.whyWrongRelease(h), cure: "Install the cluster's etcd version on that host."}
	case len(h.details().certificateProblems) > 0:
		return &obstacle{need: NeedCertificate, why: "its TLS files do not work", cure: "Fix the TLS files.", elsewhere: true}
	case h.ForcesNew != "":
		return &obstacle{need: NeedSettings, why: "its next start would remove all other members", cure: "Remove that setting first.", elsewhere: true}
	case len(e.Settings) > 0:
		return &obstacle{need: NeedSettings, why: strings.Join(e.Settings, "; "), cure: "Correct that setting."}
	case h.otherDataDir != "":
		return &obstacle{need: NeedSettings, why: h.otherDataDir, cure: cureDataDir}
	case h.seen().Abandoned != "": // so the data that was read is not what a run would set aside
		return &obstacle{need: NeedSettings, why: h.seen().Abandoned, cure: cureAbandoned}
	case e.Listening != "" && (!h.runs() && !h.Loops || h.Loops && strings.Contains(h.Failure, "address already in use")):
		return &obstacle{
			need: NeedNetwork, why: "another process listens at " + e.Listening,
			cure: "Stop that process.", commands: []string{j.onHost(h.Host, "ss", "-tlnp")},
		}
	}
	return nil
}

// whyWrongRelease says why the etcd that the host would start does not fit the cluster; "" if it does.
func (j *judge) whyWrongRelease(h *HostFacts) string {
	version, c := h.observation().Version, j.Cluster
	if version == "" || h.runs() && c.OnHost(h.Host) != nil && c.OnHost(h.Host).Version != "" {
		return ""
	}
	if c.Version == "" { // no member answers
		c = world.Cluster{}
		for i := range j.Hosts {
			if o := j.Hosts[i].outline(); o != nil && o.Version != "" && j.Hosts[i].Evidence.Data.Cluster == j.id {
				c.Members = append(c.Members, world.Member{Name: j.Hosts[i].Host, Version: o.Version})
			}
		}
		// A new cluster is at 3.0 until its first leader has spoken. In a downgrade, the data is ready for the lower release.
		c.Members = slices.DeleteFunc(c.Members, func(m world.Member) bool { return m.Version == "3.0.0" })
	}
	if c.MayInstall(version).OK() {
		return ""
	}
	return fmt.Sprintf("its binary is etcd %s, which is incompatible with cluster version %s", version, strings.TrimSuffix(c.OldestUsableRelease(), ".0"))
}

// damageWords match what etcd says at its end if its data is damaged or not its own.
var damageWords = lazyregexp.New(`crc mismatch|cannot be repaired|tocommit\(\d+\) is out of range|invalid database|checksum error|` +
	`failed to recover v3 backend|page \d+ already freed|permanently removed|must be removed|Page expected to be|fatal error: fault|` +
	`cannot use none as id|failed to get all reachable pages|max entry size limit exceeded|illegal wireType|snapshot file doesn't exist`)

// missingSnapWords match what etcd up to 3.6 says if it has no raft snapshot, and a log that does not go back to index 0.
var missingSnapWords = lazyregexp.New(`wal: (file not found|slice bounds out of range)`)

// settingWords match what etcd says at its end if it refuses its settings.
var settingWords = lazyregexp.New(`verify(ing)? flags|flag provided but not defined|invalid value|conflicting environment variable|cannot assign requested address`)

// suspectNeed returns what the last end of etcd on the host points to; "" if nothing. It may have been
// mended since, so it counts only if another start fails.
func (h *HostFacts) suspectNeed() Need {
	switch {
	case slices.Contains([]int{126, 127, 203}, h.exitCode): // a shell, or systemd, could not run a program
		return NeedProgram
	case settingWords.MatchString(h.Failure):
		return NeedSettings
	}
	return ""
}

// whyUnusable says why the data on its host cannot be that of the member; "" if nothing speaks against it.
func (j *judge) whyUnusable(m world.Member) string {
	if j.isOnlyAccused(m) {
		return "its data is damaged or out of date"
	}
	return j.findDataFault(m)
}

// isOnlyAccused reports whether nothing but the last exit of etcd speaks against the member's data.
func (j *judge) isOnlyAccused(m world.Member) bool {
	h := j.observedHost(m.Host)
	if h == nil || h.lacksData() {
		return false
	}
	exitCounts := h.observation().Data == nil || j.hasQuorum()
	return exitCounts && damageWords.MatchString(h.Failure) && j.findDataFault(m) == ""
}

// lacksData reports whether the data directory is shown to have no data of a member.
func (h *HostFacts) lacksData() bool {
	d := h.observation().Data
	return h.NoData || (d != nil && !d.Exists)
}

// findDataFault is whyUnusable for what the data itself shows.
func (j *judge) findDataFault(m world.Member) string {
	h := j.observedHost(m.Host)
	d := h.observation().Data
	switch {
	case m.Foreign != "":
		return "it runs on the data of another cluster, " + m.Foreign
	case h == nil:
	case h.lacksData():
		if j.isUnborn(m) && !h.Alone && h.NewCluster == "" {
			return "" // it is configured to join
		}
		return "it has no data in " + h.DataDir
	case d == nil:
	case d.Cluster != "" && j.id != "" && d.Cluster != j.id:
		return "its data belongs to another cluster, " + d.Cluster
	case d.Problem != "" && !j.canFillLog(h) && !h.canRebuildDatabase():
		return d.Problem + h.describeTrial()
	case d.IsLogCut() && !j.canFillLog(h):
		return fmt.Sprintf("the WAL is truncated: it ends at index %d, but the database is at index %d", d.Index, d.Outline.Applied)
	case d.Snap == 0 && missingSnapWords.MatchString(h.Failure):
		return "the raft snapshot at which its WAL begins is missing"
	case j.hasLedBehind(d):
		return "its WAL lacks committed entries, and continues in a later term"
	case d.Removed:
		return "its data belongs to a member that was removed"
	case d.Member != "" && m.ID != "" && d.Member != m.ID:
		return "its data belongs to another member, " + d.Member
	}
	return ""
}

// hasLedBehind reports whether the log is an old copy on which a leader was elected, and which has no writes since. Its
// member votes for none that has the committed entries. Without a raft snapshot, etcd ends whenever it leads such a one.
func (j *judge) hasLedBehind(d *snapshot.Holdings) bool {
	if j.hasQuorum() || !d.LogReadable || d.Snap > 0 {
		return false
	}
	committed, term := j.findCommitted(), uint64(0)
	for i := range j.Hosts {
		if h := &j.Hosts[i]; j.isOwnData(h) && h.Evidence.Data.Problem == "" && h.Evidence.Data.Index >= committed {
			term = max(term, h.Evidence.Data.Term)
		}
	}
	return d.Index < committed && term > 0 && d.WriteTerm <= term && term < d.Term
}

// mayBeMended reports whether etcd's last exit may have been on other data, as before a disk was mounted. Only the leader
// knows that a log has lost entries. etcd then says where its log ends, which shows whether it is still the same.
func (j *judge) mayBeMended(m world.Member) bool {
	h := j.observedHost(m.Host)
	d := h.observation().Data
	return d != nil && j.isOnlyAccused(m) && !strings.Contains(h.Failure, fmt.Sprintf("lastIndex(%d)", d.Index))
}

// findCutHosts returns the hosts on which etcd runs, and to which the host gets no connection.
func (j *judge) findCutHosts(h *HostFacts) (cut []string) {
	for _, name := range h.observation().Unreached {
		other, m := j.observedHost(name), j.memberOn(name)
		if other != nil && m != nil && !j.hasMoved(*m) && (m.Health == world.Healthy || other.runs() && other.observation().Listening != "") {
			cut = append(cut, name)
		}
	}
	return cut
}

// describeDown says why a member does not serve, as far as it and its host show.
func (j *judge) describeDown(m world.Member) string { return j.describeDownWith(m, "on its host, ") }

// describeDownWith is describeDown with the words that introduce the state of the member's unit.
func (j *judge) describeDownWith(m world.Member, onHost string) string {
	h := j.observedHost(m.Host)
	why := m.Why
	switch {
	case h == nil || m.Version != "" || h.describe() == "":
	case h.Why == "" && (h.State != "active" || !j.Cluster.Known):
		why = onHost + h.describe()
	case h.unread == timedOut:
		why = "its host does not answer"
	case h.Why != "" && strings.Contains(m.Why, h.Why): // the member was to be reached through its host
		why = h.Why
	case h.unread == unreachable:
		why += "; its " + h.Why
	default:
		why += "; its host: " + h.describe()
	}
	found := j.whyUnusable(m)
	if o := j.findObstacle(h); o != nil {
		found = o.why
	} else if found == "" {
		found = cmp.Or(h.observation().Unowned, h.describeTolerated())
	}
	if found != "" && !strings.Contains(why, found) {
		why += "; " + found
	}
	return why
}
