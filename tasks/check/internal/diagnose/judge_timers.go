package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// judgeTimers has one finding for each timer at most. An update also cures a failure that the old copy has
// caused, renews the certificate, and starts a timer that is off.
func (j *judge) judgeTimers() {
	for _, t := range j.Timers {
		certificate, _ := pki.ParseChain([]byte(t.Certificate)) // nil if the timer has none of its own
		switch {
		case t.Missing != "":
			j.add(Warning, "timer-missing", wholeCluster, TimerMissing{t})
		case t.Outdated != "" && !j.followsMembers(t):
			j.add(Warning, "timer-outdated", wholeCluster, TimerOutdated{Timer: t})
		case len(certificate) > 0 && j.refusesClient(certificate):
			j.add(Warning, "timer-certificate", wholeCluster, TimerCertificate{Timer: t, IsDistrusted: true})
		case len(certificate) > 0 && j.expiresSoon(certificate.Until()):
			j.add(Warning, "timer-certificate", wholeCluster, TimerCertificate{Timer: t, Until: certificate.Until()})
		case t.Off:
			j.add(Warning, "timer-off", wholeCluster, TimerOff{t})
		case t.Failed:
			j.add(Warning, "timer-failed", wholeCluster, TimerFailed{t})
		case t.Outdated != "":
			j.add(Note, "timer-outdated", wholeCluster, TimerOutdated{Timer: t, Follows: true})
		}
	}
}

// followsMembers reports whether the timer will find a member that serves. After a failed run that is in doubt.
func (j *judge) followsMembers(t facts.Timer) bool {
	return !t.Failed && slices.ContainsFunc(j.Cluster.Members, func(m world.Member) bool {
		return m.Health == world.Healthy && world.SharesAddress(t.FollowsAt, append([]string{m.Endpoint}, m.ClientURLs...))
	})
}

// refusesClient reports whether a member trusts only other CAs than that of the certificate.
func (j *judge) refusesClient(certificate pki.Chain) bool {
	return slices.ContainsFunc(j.Members, func(m examine.MemberFacts) bool {
		return slices.ContainsFunc(m.Certificates, func(shown trust.Certificate) bool { return !shown.Peer && shown.Accepts.Exclude(certificate) })
	})
}
