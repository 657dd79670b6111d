package inspect

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// Evidence returns what the unit and its process prove, for package quorum. name is the host's name.
// ProbePeerPort and quorum.MarkStalled add the rest.
func (h *Host) Evidence(name string) world.HostEvidence {
	cannotStart := h.NoUnit || h.Unit.LoadState == "masked" || h.Unit.Held
	onlyByDropin := !cannotStart && etcdunit.IsMasked(h.Unit)
	return world.HostEvidence{
		Host:      name,
		Looked:    true,
		Running:   !h.IsStopped(),
		Starting:  h.Unit.ActiveState == "activating",
		Failing:   h.Restarts(),
		Frozen:    h.IsFrozen(),
		Masked:    cannotStart || onlyByDropin,
		StaleMask: onlyByDropin && h.Unit.NeedDaemonReload,
	}
}

// URLsOnHost returns those of a member's URLs at which a listener on its host is evidence of the member. The loopback of
// a Compose service is that of its container, and the host may run another etcd on its own.
func URLsOnHost(unit string, urls []string) []string {
	if !engine.IsComposeService(unit) {
		return urls
	}
	return slices.DeleteFunc(slices.Clone(urls), locality.IsOwnURL)
}

// PeerPortTimeout limits the connection to a member's peer port.
const PeerPortTimeout = 3 * time.Second

// ProbePeerPort adds to e whether something listens at the host's peer URLs. dial connects from that host if it was read,
// and may be nil. unowned is Host.Unowned. The only error is that of FindListener.
func ProbePeerPort(ctx context.Context, e *world.HostEvidence, dial func(context.Context, string) (net.Conn, error), peerURLs []string, unowned bool) (err error) {
	if dial != nil {
		e.Answers, e.Mute, err = FindListener(ctx, dial, peerURLs, PeerPortTimeout)
	}
	if unowned && e.Answers == "" { // else Q12 names the address
		e.Running = true
	}
	return err
}

// FindOpenWAL returns the WAL directory of the etcd that the unit runs; "" if that is not known.
func (h *Host) FindOpenWAL() string {
	if h.IsStopped() || !ShowsWALDir(h.Now) {
		return ""
	}
	return FindDirs(h.Now, h.cluster.DataDir).WAL
}
