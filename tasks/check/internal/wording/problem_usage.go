package wording

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

// usageProblem returns nil for a problem of another subject.
func usageProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.ManyWatchers:
		return say(fmt.Sprintf("Member %s has %d watchers", f.About, p.Count)+when(p.Usual > 0, fmt.Sprint(", and other members have about ", p.Usual))+".",
			"If that number keeps growing, a client opens watches and does not cancel them. Restarting that client frees their memory.")
	case diagnose.MuchMemory:
		return say(fmt.Sprintf("Member %s uses %s of memory for a database of %s", f.About, size.Format(p.Resident), size.Format(p.Database))+
			when(p.Usual > 0, ", and other members use about "+size.Format(p.Usual))+".",
			"Look for clients with many watchers or connections, or with large requests.")
	case diagnose.ManyLeases:
		return say(fmt.Sprintf("The cluster has at least %d leases", p.Count)+when(p.Keys > 0, ", for "+prose.Count(int(p.Keys), "key"))+".",
			"If that number keeps growing, a client grants leases with a long TTL, and neither reuses nor revokes them.")
	}
	return nil
}
