package diagnose

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// noteReinstalled finds the hosts that have neither the settings nor the data of a member. All other rules see such a
// host as one whose etcd is stopped and has no data. So they do not report what a playbook would install or overwrite,
// and do not take the unused cluster of a package for data, although it may have the IDs of a member.
func (j *judge) noteReinstalled() {
	j.Reinstalled = map[string]*facts.Host{}
	j.Hosts = lists.Map(j.Hosts, func(h *facts.Host) *facts.Host {
		if !j.looksReinstalled(h) {
			return h
		}
		j.Reinstalled[h.Name] = h
		return withoutEtcd(h)
	})
}

func (j *judge) isReinstalled(h *facts.Host) bool { return j.Reinstalled[h.Name] != nil }

func (j *judge) looksReinstalled(h *facts.Host) bool {
	m := j.Cluster.OnHost(h.Name)
	answers := m != nil && (m.Version != "" || m.Refused)
	switch {
	case !h.Unconfigured, h.Unmounted.Dir != "", len(h.OtherWALs) > 0:
		return false
	case answers && !h.Runs(): // the login may lead to another machine than the member's
		return false
	case h.NoUnit && j.anyHost(j.runsWithoutUnit): // so a missing unit is normal in this cluster
		return false
	case h.NoData, h.DataDir == "" && !h.Runs():
		return true
	}
	return hasUnusedDefaultData(h) && j.knowsOtherData(h)
}

func (j *judge) runsWithoutUnit(h *facts.Host) bool {
	return h.NoUnit && (h.OutsideUnit != "" || j.answersOn(h))
}

func hasUnusedDefaultData(h *facts.Host) bool {
	return hasDefaultData(h) && h.Outline().Revision <= 1 && h.Data.Ahead <= 0 && h.V2.Keys == 0
}

// knowsOtherData reports whether the inventory's cluster is shown to be more than the unused cluster on a host.
func (j *judge) knowsOtherData(h *facts.Host) bool {
	backup := j.findNewestBackup("")
	hasOtherBackup := backup != nil && backup.ClusterID != h.Data.Cluster
	hasMemberData := func(other *facts.Host) bool { return other.Outline() != nil && !hasDefaultData(other) }
	hasOtherID := j.Cluster.Known && j.Cluster.ID != h.Data.Cluster
	return j.hasGrown() || hasOtherID || hasOtherBackup || j.anyHost(hasMemberData)
}

// withoutEtcd keeps what would also be in the way of a new member.
func withoutEtcd(h *facts.Host) *facts.Host {
	empty := &facts.Host{
		Name: h.Name, Unit: h.Unit, State: "inactive", NoData: true, Alone: true,
		NotRead: h.NotRead, HeldBy: h.HeldBy, Incompatible: h.Incompatible, ForcesNew: h.ForcesNew,
		DataDir: h.DataDir, IdleDisks: h.IdleDisks, Addresses: h.Addresses, MayDial: h.MayDial,
		Activity: &world.HostEvidence{Host: h.Name, Looked: true},
	}
	empty.Version = h.Version
	empty.Unreached = h.Unreached
	if !h.Runs() && !h.Loops {
		empty.Listening = h.Listening
		empty.Activity = h.Activity
	}
	if h.OtherDataDir == "" { // else these were read of a directory that the member will not use
		empty.Free, empty.FreeKnown = h.Free, h.FreeKnown
		empty.ReadOnly = h.ReadOnly
		empty.LacksInodes = h.LacksInodes
		empty.Confined = h.Confined
	}
	return empty
}

// hasPackageData reports whether a reinstalled host has the data of a package's unused cluster.
func (j *judge) hasPackageData(host string) bool {
	h := j.Reinstalled[host]
	return h != nil && hasDefaultData(h)
}

// judgePackagesInPlace reports whether the unused clusters on reinstalled hosts hide the state of the inventory's cluster,
// because they answer at its endpoints, and adds that finding.
func (j *judge) judgePackagesInPlace() bool {
	hosts := j.hostsThat(j.runsPackage)
	hasAnswered := func(host string) bool { return j.Reinstalled[host].Data.Cluster == j.Cluster.ID }
	severalAnswer := len(j.Instances) > 1 || j.Status == SeveralAnswer
	onlyPackageAnswers := !j.hasGrown() && slices.ContainsFunc(hosts, hasAnswered)
	isHidden := severalAnswer || onlyPackageAnswers
	if len(hosts) == 0 || !isHidden {
		return false
	}
	j.add(Critical, "several-clusters", wholeCluster, PackagesInPlace{hosts}).offer(j.clearRunningPackages()...)
	return true
}

// runsPackage is false for a host that a run is still working on.
func (j *judge) runsPackage(h *facts.Host) bool {
	return j.hasPackageData(h.Name) && j.Reinstalled[h.Name].Runs() && j.findHolder(h) == nil
}

// addPreparations puts the runs first that reinstalled hosts need before the first remedy can give them a member.
func (j *judge) addPreparations(f *Finding) {
	if len(f.Remedies) == 0 {
		return
	}
	next := f.Remedies[0]
	if next.Manual || next.Waits || next.RunID != "" {
		return
	}
	hosts := j.hostsThat(j.isReinstalled)
	var first []Remedy
	switch playbook := jobs.Describe(next.Playbook); {
	case playbook.Job == jobs.Replace:
		hosts = lists.Filter(hosts, func(host string) bool { return host == next.Host })
	case playbook.Job == jobs.Restore && !playbook.UndoesRestore:
		first = j.clearRunningPackages()
	case playbook.Job == jobs.Recover:
		first = j.clearRunningPackages()
		hosts = nil // they join later
	default:
		return
	}
	source := lists.Filter(j.RenewalVars, isCertificateSource)
	hosts = lists.Filter(hosts, j.canTakeCertificates)
	if len(source) > 0 && len(hosts) > 0 {
		first = append(first, j.newRemedy(InstallsCertificates, "first-certificates", append([]string{"hosts=" + listHosts(hosts)}, source...)...))
	}
	if len(first) > 0 {
		f.show(first...).show(next)
		f.Remedies = append(first, f.Remedies...)
	}
}

// clearRunningPackages returns at most one run. No playbook makes a new cluster while another etcd answers on its hosts.
func (j *judge) clearRunningPackages() []Remedy {
	running := j.hostsThat(j.runsPackage)
	if len(running) == 0 {
		return nil
	}
	return []Remedy{j.newRemedy(ClearsUnusedCluster, "clear-package", "hosts="+listHosts(running))}
}

// canTakeCertificates is false for a host without etcd, because that lacks the user who has to own the keys.
func (j *judge) canTakeCertificates(host string) bool {
	m := j.Spec(host).Member
	usesTLS := slices.ContainsFunc(slices.Concat(m.PeerURLs, m.ClientURLs), func(u string) bool { return strings.HasPrefix(u, "https:") })
	return usesTLS && !j.Reinstalled[host].NoUnit
}

// isCertificateSource reports whether first-certificates has this NAME=VALUE of renew-certificates too.
func isCertificateSource(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"ca_file", "ca_key_file", "sign_command", "certificates", "valid_for", "side"}, name)
}
