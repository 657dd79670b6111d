package drift

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// apply runs no job for the differences of this file. Clients have to change with the cluster, or the job needs values
// that no inventory has, or it applies a retention that may be outdated.

// subjects has the findings of check that are such differences.
var subjects = map[string]Subject{
	"tls-unfinished":   TLS,
	"client-certs-off": TLS,
	"auth-off":         Auth,
	"address-changed":  Addresses,
	"timer-outdated":   Timer,
	"timer-missing":    Timer,
}

func isWarning(f check.Finding) bool { return f.Level > check.Note }

// listFoundByCheck leaves out the notes about what works as it is, such as a timer that follows the members by itself.
func (f Facts) listFoundByCheck() (all []Difference) {
	for _, found := range f.Report.Findings {
		subject := subjects[found.Code]
		if subject == "" || (!isWarning(found) && subject != Auth) {
			continue
		}
		ofRemedies := lists.Map(found.Remedies, func(r check.Remedy) string { return r.Command })
		all = append(all, Difference{
			Subject: subject, Lines: []string{found.Cause}, Advice: found.Cure, Commands: lists.AppendNew(found.Commands, ofRemedies...),
			stopsJobs: subject == Addresses,
		})
	}
	return all
}

// compareTLS finds a source of certificates for a cluster that has none. check finds a change to TLS that has begun.
func (f Facts) compareTLS() []Difference {
	usesTLS := slices.ContainsFunc(f.Report.Cluster.Members, func(m world.Member) bool { return hasHTTPS(slices.Concat(m.ClientURLs, m.PeerURLs)) })
	if f.Wanted.Certificates == nil || usesTLS || len(f.findings("tls-unfinished", "client-certs-off")) > 0 {
		return nil
	}
	return []Difference{{
		Subject: TLS, Lines: []string{"The inventory has a certificates block, but the members serve with http."},
		Advice: "To turn TLS on, while clients can still use http:", Commands: []string{f.newJob("enable-tls").Command},
	}}
}

func (f Facts) describeOtherScheme() Difference {
	if f.OtherScheme == "https" {
		return Difference{
			Subject: TLS, Lines: []string{"The inventory has http, but the members serve only with https. Nothing else can be compared."},
			Advice: "The inventory is probably from before TLS was turned on. Get the current one from your version control, or write a new one with " + advice.Inline("init") + ".",
		}
	}
	return Difference{
		Subject: TLS, Lines: []string{"The inventory has https, but the members serve with http. Nothing else can be compared."},
		Advice:   "Write http into the inventory again, and add a certificates block. This job then turns TLS on, and offers to write the new URLs:",
		Commands: []string{f.newJob("enable-tls").Command},
	}
}

func hasHTTPS(urls []string) bool {
	return slices.ContainsFunc(urls, func(url string) bool { return strings.HasPrefix(url, "https:") })
}

// compareClientURLs relies on check for whether etcd listens at the inventory's URL, which may be that of a proxy.
func (f Facts) compareClientURLs() (all []Difference) {
	if slices.ContainsFunc(f.findings("address-changed"), isWarning) {
		return nil
	}
	for _, host := range f.listStaying() {
		wanted, actual := f.spec(host).Member.ClientURLs, f.Report.Cluster.OnHost(host).ClientURLs
		lacksURL := slices.ContainsFunc(wanted, func(url string) bool { return !world.SharesAddress([]string{url}, actual) })
		mayBeProxy := !world.SharesAddress(wanted, actual) && len(f.findings("member-differs")) == 0
		advertisesLocalhost := slices.ContainsFunc(actual, func(url string) bool { return world.AreDefaultURLs([]string{url}) }) // init writes the address instead
		if !lacksURL || mayBeProxy || advertisesLocalhost {
			continue
		}
		all = append(all, Difference{
			Subject: Addresses, Lines: []string{"client URL: " + strings.Join(actual, ", ") + " → " + strings.Join(wanted, ", ") + " on " + host},
			Advice:   "If the cluster is right, correct client_urls in the inventory. To change the member's URLs:",
			Commands: []string{f.newJob("change-address", "hosts="+host).Command},
		})
	}
	return all
}

// compareDataDirs returns one difference for each directory to which data would have to move.
func (f Facts) compareDataDirs() (all []Difference) {
	var dirs []string
	hosts := map[string][]string{}
	for _, host := range f.listStaying() {
		if dir := f.Wanted.On(host).DataDir; f.host(host).OtherDataDir != "" {
			dirs, hosts[dir] = lists.AppendNew(dirs, dir), append(hosts[dir], host)
		}
	}
	for _, dir := range dirs {
		d := Difference{Subject: DataDir, Advice: f.manager().OwnWay(jobs.Configure)}
		d.Lines = lists.Map(hosts[dir], func(host string) string { return f.host(host).DataDir + " → " + dir + " on " + host })
		if d.Advice == "" {
			d.Advice = "Write the present directory into the inventory again. To move the data, then run this job, which offers to write the new directory:"
			d.Commands = []string{f.newJob("move-data", "to="+dir, "members="+strings.Join(hosts[dir], ",")).Command}
		}
		all = append(all, d)
	}
	return all
}
