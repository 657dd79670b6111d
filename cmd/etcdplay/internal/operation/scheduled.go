package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/notify"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks"
)

// originOf returns the timer whose service this process is; nil if it is none.
func originOf(s site.Site) *timers.Origin {
	if file := s.Env[schedule.OriginVariable]; file != "" && !isTrial(s) {
		return timers.ReadOrigin(file)
	}
	return nil
}

// isTrial reports whether etcdplay schedule tries the service. Its operator sees the result, so it sends no notices.
func isTrial(s site.Site) bool { return s.Env[schedule.OriginVariable] == schedule.InTrial }

// RecorderVariable is set for the backup that a recorder takes. It has the ID and the endpoints of the recorded
// cluster, separated by spaces.
const RecorderVariable = "ETCDPLAY_RECORDER"

// isWatched reports whether another process reports how this one ends, so that it sends no notices.
func isWatched(s site.Site) bool { return isTrial(s) || s.Env[RecorderVariable] != "" }

// followCluster lets the run of a timer or a recorder find the present members. One that changes the cluster needs their
// hosts too, so it keeps to its inventory. Only a backup follows a restore although its inventory states the ID.
func (op *Operation) followCluster(ctx context.Context) {
	if runs.ChangesCluster(op.Program) {
		return
	}
	if recorded := strings.Fields(op.site.Env[RecorderVariable]); len(recorded) > 1 {
		op.Program.Cluster.ID, op.Program.Cluster.Endpoints = recorded[0], recorded[1:]
		op.isFollowed = true
		return
	}
	o := originOf(op.site)
	if o == nil || o.Cluster != op.Program.Cluster.Name {
		return
	}
	follow := o.Follow
	if op.onlyBacksUp() {
		follow = o.FollowRestores
	}
	followed, err := follow(op.Program.Cluster, op.state, func(id string, endpoints []string) world.Cluster {
		env := op.Env()
		env.Kept = &engine.Kept{} // the run must not get the token of another cluster
		defer env.Kept.Close()
		look := runs.ReadOnlyLook(op.Program, env)
		look.Cluster.ID = id
		return tasks.Survey(ctx, look, endpoints)
	})
	op.isFollowed = followed.ID != op.Program.Cluster.ID || !slices.Equal(followed.Endpoints, op.Program.Cluster.Endpoints)
	op.Program.Cluster = followed
	if err != nil {
		op.warn("The members were not recorded", exit.Sentence(err))
	}
}

// adviseOnHost makes the commands of a notice work on the host of a timer, where etcdplay is not in the search
// path and the runs belong to the service. resumes says that a run that has begun has to be continued.
func adviseOnHost(m *notify.Message, o *timers.Origin, resumes bool) {
	job, hasBegun := o.Job(), m.Status != string(runs.RunNotBegun)
	m.Error = strings.ReplaceAll(m.Error, "`etcdplay ", "`"+job.Shell()+" ")
	if !hasBegun && !strings.Contains(m.Error, syscall.ENOSPC.Error()) {
		m.Error += fmt.Sprintf("\nThe timer has a copy of the inventory. If it is damaged, or the cluster or its keys have changed, correct the inventory on %s, and update the copy from there: `%s`",
			o.Machine, o.Update(advice.Select(o.Inventory, o.Cluster)))
	}
	switch rest, isOurs := strings.CutPrefix(m.Next, "etcdplay "); {
	case m.Event == "end":
	case resumes && hasBegun && isOurs:
		m.Next = job.Shell() + " " + rest
	default:
		m.Next = "systemctl start " + job.Name()
	}
}

// SubjectOf returns a cluster of the inventory at path, to compare it with timers.
func SubjectOf(inv *inventory.Inventory, path string, c engine.Cluster) timers.Subject {
	return timers.Subject{Inventory: path, Cluster: c, Hosts: inv.Hosts(c), Notices: inv.Notices}
}

// findOldCertificates returns a sentence about each timer that lacks the present certificates of this machine,
// after a run that may have changed them.
func (op *Operation) findOldCertificates() (sentences []string) {
	if !runs.ChangesCluster(op.Program) {
		return nil
	}
	s := SubjectOf(op.Bound, op.Invocation.Inventory, op.Program.Cluster)
	for _, o := range timers.FindNoted(op.state, s) {
		var outdated string
		switch {
		case o.HasOldCertificates(s):
			outdated = " has copies of this machine's former certificates. Update them now: `"
		case o.Certificate != "" && findJob(op.Program) == jobs.RotateCA:
			outdated = " has a client certificate from the former CA. Write the new CA into the certificates block, and renew the certificate now: `"
		default:
			continue
		}
		sentences = append(sentences, cmp.Or(op.describeMissingTimer(o, s), "The "+o.Title()+outdated+o.Update(site.SelectionOf(op.Invocation))+"`"))
	}
	return sentences
}

// findOutdatedTimers returns a sentence about each timer whose copy of the inventory does not describe the
// cluster after a run, and about timers and backups on hosts that have lost their members. It does not contact the
// hosts in left, because the run may have been told that they are lost.
func (op *Operation) findOutdatedTimers(observed inventory.Facts, left []string) (sentences []string) {
	s := SubjectOf(op.Bound, op.Invocation.Inventory, op.Program.Cluster)
	noted := timers.FindNoted(op.state, s)
	s.Cluster.Members = observed.Members
	if observed.Auth != nil {
		s.Cluster.Auth = *observed.Auth
	}
	if observed.TLS != nil {
		s.Cluster.Endpoints = lists.Map(s.Cluster.Endpoints, world.WithTLS)
	}
	if s.Cluster.ID != "" && observed.ID != "" {
		s.Cluster.ID = observed.ID
	}
	clientURLs := lists.FlatMap(observed.After, func(h engine.HostSpec) []string { return h.Member.ClientURLs })
	isVacated := func(host string) bool {
		return slices.Contains(op.Program.Cluster.Members, host) && !slices.Contains(observed.Members, host)
	}
	for _, o := range noted {
		if !slices.Contains(left, o.On) {
			if missing := op.describeMissingTimer(o, s); missing != "" {
				sentences = append(sentences, missing)
				continue
			}
		}
		if observed.Auth != nil {
			o.AssumeNoLogin()
		}
		if op.hasAdoptedCertificate() && observed.TLS != nil { // the stored origin may not say so
			o.LacksCertificate = o.LacksCertificate || (o.Certificate == "" && !o.UsesHostCertificate)
		}
		parts := o.FindOutdated(s)
		if follows := world.SharesAddress(o.ListWaysToFollow(parts, s, ""), clientURLs); len(parts) > 0 && !follows {
			sentences = append(sentences, o.DescribeOutdated(parts)+" When the inventory is correct, update the copy: `"+o.Update(site.SelectionOf(op.Invocation))+"`")
		}
		if isVacated(o.On) {
			sentences = append(sentences, fmt.Sprintf("%s has no member any more, but still runs the timer of %s. Before that machine is switched off, schedule the playbook on another host.", o.On, o.Playbook))
		}
	}
	for _, place := range s.Cluster.Backups {
		if isVacated(place.Host) {
			sentences = append(sentences, fmt.Sprintf("%s has no member any more, but still keeps the backups of the block %q. Before that machine is switched off, set another host in that block.", place.Host, place.Name))
		}
	}
	return sentences
}

// describeMissingTimer asks the host of a timer. It returns "" unless the host shows that the timer is gone.
func (op *Operation) describeMissingTimer(o *timers.Origin, s timers.Subject) string {
	spec := lists.Find(s.Hosts, func(h engine.HostSpec) bool { return h.Name == o.On && h.Connection.Kind == "ssh" })
	if spec == nil || o.On == timers.Here {
		return ""
	}
	ctx, cancel := context.WithTimeout(op.ended, timers.ListTimeout)
	defer cancel()
	host, err := op.Hosts.Host(ctx, *spec)
	if err != nil {
		return ""
	}
	list, err := timers.List(ctx, host, s.Cluster.Name, nil)
	if err != nil || o.IsAmong(list) {
		return ""
	}
	return o.DescribeMissing() + " Install it again: `" + o.Update(site.SelectionOf(op.Invocation)) + "`"
}
