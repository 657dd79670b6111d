// Package oldhosts reads whether etcd still runs on the hosts of a cluster that is to be replaced. It must not change a
// host. Begin reading at InspectHosts.
package oldhosts

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// InspectHosts inspects the hosts of all members in parallel. Without withSettings, units has only Unowned.
func InspectHosts(ctx context.Context, l engine.Look, lost []string, withSettings bool) (hosts []world.HostEvidence, units []UnitObservation, err error) {
	hosts = make([]world.HostEvidence, len(l.Cluster.Members))
	units = make([]UnitObservation, len(hosts))
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, name := range l.Cluster.Members {
		wg.Go(func() {
			hosts[i], units[i], errs[i] = inspectHost(ctx, l, name, slices.Contains(lost, name), withSettings)
		})
	}
	wg.Wait()
	return hosts, units, errors.Join(errs...)
}

// inspectHost inspects one host. It returns an error only if the plan has changed the host,
// so that its state is known only during the run.
func inspectHost(ctx context.Context, l engine.Look, name string, dead, withSettings bool) (b world.HostEvidence, u UnitObservation, err error) {
	b = world.HostEvidence{Host: name, Dead: dead}
	l.Cluster = l.Cluster.On(name)
	dial := l.Dial
	if !dead {
		r, err := l.At(ctx, name)
		if err == nil {
			u, err = InspectUnit(ctx, &b, r, l, withSettings)
			dial = r.Dial
		}
		if errors.Is(err, engine.ErrImagined) {
			return b, u, err
		}
		if err != nil {
			b.Why, b.Refused = strings.ReplaceAll(err.Error(), "\n", " "), !errors.Is(err, conn.ErrUnreachable)
			dial = l.Dial
		}
	}
	err = inspect.ProbePeerPort(ctx, &b, dial, inspect.URLsOnHost(l.Cluster.On(name).Unit, l.Cluster.PeerURLs[name]), u.Unowned)
	return b, u, err
}

// InspectUnit is the view of a host for the quorum and for Q12.
func InspectUnit(ctx context.Context, b *world.HostEvidence, r conn.Reader, l engine.Look, withSettings bool) (observation UnitObservation, err error) {
	r = conn.Remember(r)
	read := inspect.ReadRunning
	if withSettings {
		read = inspect.Read
	}
	h, err := read(ctx, r, l.Cluster)
	if err != nil {
		return observation, err
	}
	isOurs, err := provenance.IsRestoredBy(ctx, r, l.Cluster.DataDir, l.RunID)
	if err != nil {
		return observation, err
	}
	*b = h.Evidence(b.Host)
	b.Ours = isOurs
	if errors.Is(h.Unread, engine.ErrImagined) {
		return observation, h.Unread
	}
	if !withSettings {
		return UnitObservation{Unowned: h.Unowned}, nil
	}
	etcdunit.ElectionsOf(l).Note(h.Next)
	log, _ := h.Next.LogOutside(l.Cluster.DataDir) // etcd_settings reports settings that cannot be determined
	isMember, known := h.HasMember()
	data, _ := inspect.OwnerOfData(ctx, r, l.Cluster.DataDir, h.Next) // data that cannot be read is nobody's
	observation = UnitObservation{
		LogElsewhere: log.Name != "", Unconfigured: b.Running && known && !isMember, Restarted: h.Unit.NRestarts > 0, Unowned: h.Unowned, Cluster: data.Cluster,
	}
	observation.OpenLog = h.FindOpenWAL()
	return observation, nil
}

// UnitObservation is what the settings of etcd on a host say.
type UnitObservation struct {
	LogElsewhere bool // the log is outside the data directory
	Unconfigured bool // etcd runs, but not as a member that others can reach: a package has just been installed
	Restarted    bool // systemd has had to start it again
	Unowned      bool // it runs outside the unit

	OpenLog string // the directory of the log of the etcd that runs; "" if that is not known
	Cluster string // the ID in its data; "" if there is none
	Other   bool   // that is not the cluster's
}

// EndpointsWithout returns the endpoints that are not on lost hosts. A member that came back
// there is found at its peer URL, but must not be asked about the cluster.
func EndpointsWithout(c engine.Cluster, lost []string) []string {
	gone := map[string]bool{}
	for _, name := range lost {
		for _, text := range c.PeerURLs[name] {
			if u, err := url.Parse(text); err == nil {
				gone[u.Hostname()] = true
			}
		}
	}
	return lists.Filter(c.Endpoints, func(text string) bool {
		u, err := url.Parse(text)
		return err != nil || !gone[u.Hostname()]
	})
}
