// Package drift compares an inventory with its cluster, and decides which job removes each difference. It is a pure
// function of a check. It must not know how a cluster is read, or how a job is run.
//
// Begin reading with Compare.
package drift

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Facts is all that is compared.
type Facts struct {
	// Wanted is the cluster of the inventory, completed from the hosts. Its members and endpoints are those of the file.
	Wanted engine.Cluster
	Hosts  []engine.HostSpec // of the inventory, in its order
	Others []engine.Cluster  // the other clusters of the inventory
	// OtherScheme is "http" or "https" if no member answers, and etcd runs only with that scheme, which the endpoints lack.
	OtherScheme string
	Report      check.Report
	// Notes are those that runs have left on the hosts, the newest first. IsOwn reports whether this machine has made a run.
	Notes     []runs.Note
	IsOwn     func(runID string) bool
	Selection advice.Selection
}

// Subject is the part of the inventory in which a difference is.
type Subject string

const (
	Members   Subject = "members"
	Version   Subject = "version"
	Settings  Subject = "settings"
	TLS       Subject = "tls"
	Auth      Subject = "auth"
	Addresses Subject = "addresses"
	DataDir   Subject = "data_dir"
	Timer     Subject = "timer"
)

// Difference is one thing in which the cluster is not as the inventory says.
type Difference struct {
	Subject Subject
	Lines   []string // sentences, or a line for each setting
	// History says which run of a colleague has made the difference; "" if the hosts do not show that.
	History string
	// Job is nil if a person has to act. Advice and Commands then say how.
	Job      *Job
	Advice   string
	Commands []string
	// IsNote says that the cluster needs no change, since the inventory is the outdated side.
	IsNote bool

	stopsJobs bool     // the jobs could not tell which member belongs to which host
	needs     []string // the hosts that have to be read for its job
}

// Job is a run of a shipped playbook, or of the site's playbook of that name.
type Job struct {
	Playbook string
	Vars     []string // each NAME=VALUE
	Command  string   // all of that, as it is typed
	// Doubts ask about what an outdated inventory would ask for too.
	Doubts []runs.Question
}

// Comparison is the result of Compare.
type Comparison struct {
	// Refusal is nil unless no job may be run. Differences is empty if the refusal is about the state of the cluster.
	Refusal     *Refusal
	Differences []Difference // in the order of their jobs
	// OutdatedBy is the version to write into the inventory, if all members run a later one than it states.
	OutdatedBy string
	// Unread are the hosts of members whose data directory was not compared.
	Unread []string
}

// Compare lists the differences. Members come first, because later jobs then have no host to work on that is about to
// leave. Settings come last, because a flag may need the new version.
func Compare(f Facts) Comparison {
	if f.OtherScheme != "" {
		return Comparison{Differences: []Difference{f.describeOtherScheme()}}
	}
	if refusal := f.refuseState(); refusal != nil {
		return Comparison{Refusal: refusal}
	}
	version, outdatedBy := f.compareVersion()
	all := slices.Concat(f.compareMembers(), version, f.compareSettings(), f.compareTLS(), f.compareClientURLs(), f.compareDataDirs(), f.listFoundByCheck())
	if slices.ContainsFunc(all, func(d Difference) bool { return d.stopsJobs }) {
		for i := range all {
			all[i].postpone()
		}
	}
	return Comparison{
		Refusal: cmp.Or(f.refuseUnread(all), f.refuseLastEndpoint(all)), Differences: all, OutdatedBy: outdatedBy,
		Unread: lists.Filter(f.listStaying(), func(host string) bool { return f.host(host).Why != "" }),
	}
}

func (d *Difference) postpone() {
	if d.Job != nil {
		d.Job, d.needs, d.Advice = nil, nil, "This has to wait until the inventory has the host of each member."
	}
}

// NextJob returns nil if apply has nothing to run.
func (c Comparison) NextJob() *Job {
	if d := lists.Find(c.Differences, func(d Difference) bool { return d.Job != nil }); d != nil && c.Refusal == nil {
		return d.Job
	}
	return nil
}

// Open returns the differences because of which the cluster has to change.
func (c Comparison) Open() []Difference {
	return lists.Filter(c.Differences, func(d Difference) bool { return !d.IsNote })
}

func (f Facts) newJob(playbook string, vars ...string) *Job {
	words := []string{"run", playbook}
	for _, v := range vars {
		words = append(words, "--var", v)
	}
	return &Job{Playbook: playbook, Vars: vars, Command: f.Selection.Command(words...)}
}

// host returns the zero value for a host that was not checked.
func (f Facts) host(name string) *check.HostFacts {
	if i := slices.IndexFunc(f.Report.Hosts, func(h *check.HostFacts) bool { return h.Name == name }); i >= 0 {
		return f.Report.Hosts[i]
	}
	return &check.HostFacts{}
}

func (f Facts) spec(name string) engine.HostSpec {
	return *cmp.Or(lists.Find(f.Hosts, func(h engine.HostSpec) bool { return h.Name == name }), &engine.HostSpec{})
}

// manager returns the tool that runs the cluster; its name is "" if there is none.
func (f Facts) manager() etcdunit.Manager {
	ofHosts := lists.Map(f.Report.Hosts, func(h *check.HostFacts) string { return h.Manager })
	return etcdunit.Manager{Name: cmp.Or(etcdunit.TraitsOf(f.Wanted.Unit).Manager, cmp.Or(ofHosts...))}
}

// listMemberHosts returns the hosts that have a member. Their order is that of the inventory's host blocks, so that a
// typed text does not depend on the members' IDs.
func (f Facts) listMemberHosts() []string {
	names := lists.Map(f.Hosts, func(h engine.HostSpec) string { return h.Name })
	return lists.Filter(names, func(host string) bool { return f.Report.Cluster.OnHost(host) != nil })
}
