package wording

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

const cureIntended = "If the change is intended, restart the member."

// hostProblem returns nil for a problem of another subject.
func (w Writer) hostProblem(f *diagnose.Finding) *Text {
	h := f.Host
	switch p := f.Problem.(type) {
	case diagnose.ForcesNewCluster:
		return say(fmt.Sprintf("The next start of etcd on %s removes all other members from the cluster (%s).", h.Name, h.ForcesNew),
			"Remove that setting before etcd starts again. It is needed for one start only.")
	case diagnose.DataEphemeral:
		return say(fmt.Sprintf("On %s, %s. A stop or a reboot would delete the data.", h.Name, h.Ephemeral),
			"Do not stop etcd there yet. Take a backup, and give etcd a persistent data directory, such as a bind mount for its container. "+
				"Then stop and replace one member at a time. A cluster of one or two members has to be restored from the backup instead.")
	case diagnose.DataLostAtBoot:
		var reasons groups
		for _, host := range f.Names {
			reasons.add(w.Host(host).LostAtBoot, host)
		}
		return say(strings.Join(reasons.format("On %s, %s.", prose.List), " ")+" A reboot or a power cut would delete the data.",
			"Take a backup, and move the data to a disk before the next reboot.")
	case diagnose.DataUnused:
		return w.describeUnusedData(f.Names)
	case diagnose.DataDeleted:
		return say(fmt.Sprintf("etcd on %s serves, but would not find its data again after a restart: %s.", h.Name, cmp.Or(h.Lost, h.DataDir+" has no data any more")), cureReplace)
	case diagnose.DataDirDiffers:
		return say(fmt.Sprintf("On %s, %s.", h.Name, h.OtherDataDir)+when(h.LeftData, " That directory has data too."), cureSettings(h, cureDataDir))
	case diagnose.ServesWithoutDisk:
		return say(fmt.Sprintf("etcd on %s serves, but %s.", h.Name, w.describeObstacle(p.Obstacle).Cause), "")
	case diagnose.DiskNearlyFull:
		return say(fmt.Sprintf("The disk with %s on %s has %s left.", h.DataDir, h.Name, size.Format(h.Free)),
			"Remove files that do not belong on that disk, or enlarge it.", w.onHost(h.Name, "du", "-xahd2", h.DataDir))
	case diagnose.NotAtBoot:
		s := etcdunit.TraitsOf(w.Client.Unit)
		why := s.Service + " is not enabled" + when(s.WhyNotAtBoot != "", ", or "+s.WhyNotAtBoot)
		return say(fmt.Sprintf("After a boot, etcd does not start on %s: %s.", w.names(f.Names), why), "Enable it.")
	case diagnose.PackagesInPlace:
		return say("On "+prose.List(p.Hosts)+", etcd was never configured, as after a reinstallation. Its package has started an unused cluster, which answers in place of the member.",
			"Stop the unused clusters. The next check then shows how to bring the members back.")
	case diagnose.HostsUnread:
		why, cure := p.Why, "Check that sshd is running on the host, and that its connection in the inventory is correct."
		if p.Partly {
			why, cure = "some checks timed out", "Check the load and the mounts on the host."
		}
		fix := say("", cure)
		if first := w.Host(f.Names[0]); first.Login != nil {
			fix = w.describeLogin(first)
		}
		return say(fmt.Sprintf("Could not read %s (%s).", w.names(f.Names), why)+
			when(f.Level > diagnose.Note, " So it is not known whether the disk has free space, or whether etcd would start again."), fix.Cure, fix.Commands...)
	case diagnose.InitialStateNew:
		restarts := "This restarts no member."
		if w.Host(f.Names[0]).Supervisor().StagesEdits {
			restarts = "This restarts the members one at a time." + w.pause()
		}
		return say(fmt.Sprintf("On %s, etcd is still set to start a new cluster (%s). If the data there is lost, etcd may start another, empty cluster.",
			w.names(f.Names), w.Host(f.Names[0]).NewCluster), "Change the setting to existing. "+restarts)
	case diagnose.PodsWouldBootstrap:
		return say(fmt.Sprintf("On %s, etcd would bootstrap a new, empty cluster if its data were lost, and the API server there would use that cluster. "+
			"This is how kubeadm writes the manifest.", w.names(f.Names)),
			"Move etcd.yaml out of kubelet's manifest directory before one of these nodes starts with an empty disk. "+
				"Or change the setting, which restarts etcd there, and lasts until the next kubeadm upgrade.")
	case diagnose.SecondManifest:
		return say(fmt.Sprintf("On %s, kubelet also reads %s as a manifest, for a pod that already has one. kubelet may start the pod from that file, even after an edit or a stop.", h.Name, prose.List(h.Pod.Rivals)),
			"Move the file out of the manifest directory. If kubelet is using it, this restarts the pod, so do it on one node at a time.",
			w.onHost(h.Name, slices.Concat([]string{"mv", "--backup=numbered"}, h.Pod.Rivals, []string{path.Dir(h.Pod.Dir) + "/"})...))
	case diagnose.ManifestParked:
		return say(fmt.Sprintf("On %s, %s.", h.Name, describeParked(h))+
			when(h.Pod.Parked, " etcd still serves, but kubelet may stop it at any time, and will not start it again."), "Move the manifest back.")
	case diagnose.SettingsIneffective:
		return say(w.describeIneffective(f.Names), "Correct or remove these settings. A correction takes effect at the next restart of the member.")
	case diagnose.NextStartFails:
		return say(fmt.Sprintf("After a restart, etcd on %s would not come back: %s.", h.Name, strings.Join(h.Next.Problems, "; ")), cureBeforeReboot)
	case diagnose.NextVersionDiffers:
		cause := fmt.Sprintf("%s runs etcd %s, but would start %s", h.Name, p.Running, h.Next.Version)
		switch {
		case p.Incompatible:
			return say(cause+", which is incompatible with this cluster.", "Reinstall the running version before the host reboots.")
		case p.OtherMinor:
			return say(cause+". A reboot would change its etcd version without any check.",
				"Reinstall the running version, or change all members with the playbook upgrade.")
		}
		return say(cause+".", cureIntended)
	case diagnose.NextSettingsDiffer:
		changes := lists.Map(h.Changes, func(c facts.Change) string {
			return fmt.Sprintf("%s is %s, and would be %s", c.Flag, describeSetting(c.Now), describeSetting(c.Next))
		})
		return say(fmt.Sprintf("A restart would change the settings of etcd on %s: %s.", h.Name, strings.Join(changes, "; ")), cureIntended)
	case diagnose.Differences:
		causes := lists.Map(p.All, func(d diagnose.Difference) string {
			return fmt.Sprintf("On %s, %s.", d.Host.Name, w.describeDifference(d))
		})
		return say(strings.Join(causes, " "), "")
	}
	return nil
}

func (w Writer) describeUnusedData(hosts []string) *Text {
	var found groups
	for _, h := range lists.Map(hosts, w.Host) {
		dirs := lists.Map(h.UnusedData, func(d facts.UnusedData) string {
			if d.Revision == 0 {
				return d.Dir + " (its database was not read)"
			}
			return fmt.Sprintf("%s (revision %d)", d.Dir, d.Revision)
		})
		found.add(fmt.Sprintf("etcd uses the data directory %s, but there is other etcd data in %s", h.DataDir, prose.List(dirs)), h.Name)
	}
	return say("The cluster is empty, and has never had a key. "+strings.Join(found.format("On %s, %s.", prose.List), " "),
		"If the other data is the right one, as after a manual restore, stop etcd on all hosts, set data-dir to that directory, and start etcd again. "+
			"Then update data_dir and id in the inventory. If the cluster is meant to be new, this warning ends with its first key.")
}

func (w Writer) describeDifference(d diagnose.Difference) string {
	h, m := d.Host, d.Member
	isPeer := slices.Contains(m.PeerURLs, d.URL)
	role := "client"
	if isPeer {
		role = "peer"
	}
	switch d.Kind {
	case diagnose.UnitFileGone:
		return fmt.Sprintf("etcd runs as process %d of %s, but that unit has no file, so nothing would start it again", h.Process.PID, h.Unit)
	case diagnose.NotStartedByUnit:
		return h.OutsideUnit
	case diagnose.NextDataDirDiffers:
		return h.Abandoned
	case diagnose.NextStartDenied:
		return h.Denied
	case diagnose.NextPeerListenerDiffers:
		return fmt.Sprintf("the member list has the peer URL %s, but after a restart listen-peer-urls would be %s", prose.List(m.PeerURLs), describeSetting(h.Start.ListenPeerURLs))
	case diagnose.NotListening:
		set := h.Process.ListenClientURLs
		if isPeer {
			set = h.Process.ListenPeerURLs
		}
		return fmt.Sprintf("the member list has the %s URL %s, but etcd does not listen there: listen-%[1]s-urls is %[3]s", role, d.URL, describeSetting(set))
	case diagnose.URLUnreached:
		return fmt.Sprintf("the member serves, but %s cannot connect to its %s URL %s", h.Reach.From, role, d.URL)
	case diagnose.ClientURLIsLocal:
		return fmt.Sprintf("the member list has the client URL %s, which other machines cannot use, and the host has the address %s", prose.List(m.ClientURLs), w.Spec(h.Name).Address)
	case diagnose.InventoryURLUnused:
		return fmt.Sprintf("etcd does not listen at the inventory's client URL %s; the member list has %s", prose.List(w.Spec(h.Name).Member.ClientURLs), prose.List(m.ClientURLs))
	case diagnose.UnitUncontrolled:
		return h.Uncontrolled
	case diagnose.HostIncompatible:
		return "a restore is not possible, because " + h.Incompatible
	case diagnose.InventoryDataDirUnused:
		return h.OtherDataDir
	}
	panic(fmt.Sprint("no wording for difference ", d.Kind))
}

// describeSetting returns the value of a setting with its file and line.
func describeSetting(set facts.Setting) string {
	if !set.IsSet {
		return "not set"
	}
	return set.Value + when(set.At != "", " ("+set.At+")")
}

// describeIneffective has one sentence for the settings that hosts share, and that have the same reason.
func (w Writer) describeIneffective(hosts []string) string {
	var sentences groups
	for _, host := range hosts {
		var settings groups
		for _, found := range w.Host(host).Ineffective {
			settings.add(found.Why, found.Setting)
		}
		for _, text := range settings.format("%s: %s", prose.List) {
			sentences.add(text, host)
		}
	}
	return strings.Join(sentences.format("On %s, etcd does not use %s.", w.names), " ")
}
