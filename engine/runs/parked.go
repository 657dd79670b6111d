package runs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// parkedTimeout limits the look at one host. A restart that the host ends by itself may be under way.
const parkedTimeout = 30 * time.Second

// reportParked names the hosts on which a run that is closed leaves a manifest parked. Nothing else would
// show it: the node has no pod that fails, and no unit.
func (r *runner) reportParked() {
	if r.program.Cluster.Unit != engine.StaticPod {
		return
	}
	d := engine.Diagnostic{
		Severity: engine.Warning, Code: codeParked, Summary: "Manifests stay parked",
		Detail: "kubelet does not start a pod whose manifest is parked, also not after a reboot. If the member is to run again: " +
			advice.Inline("repair") + ". If the node has left the cluster: `kubeadm reset` there, and `kubectl delete node`.",
	}
	for _, host := range r.listChangedHosts() {
		switch u, err := r.readPod(host); {
		case errors.Is(err, conn.ErrNoUnit):
		case err != nil:
			d.Notes = append(d.Notes, fmt.Sprintf("%s: it is not known whether a manifest is parked: %s", host, oneLine(err.Error())))
		case u.SubState == engine.Parked:
			d.Notes = append(d.Notes, fmt.Sprintf("%s: parked in %s, under names with a leading dot: etcd, the API server, or both", host, path.Dir(u.FragmentPath)))
		}
	}
	if len(d.Notes) > 0 {
		r.emit(Event{Kind: Finding, Message: d.Summary, Diagnostics: engine.Diagnostics{d}})
	}
}

// listChangedHosts returns the hosts on which the run has begun to start or stop something.
func (r *runner) listChangedHosts() []string {
	hosts := map[string]bool{}
	payloads, _ := journal.Read(runDir(r.env.StateDir, r.env.Identity.ID)) // it has just been written
	for _, p := range payloads {
		var l intentLine
		if kindOf(p) != "intent" || json.Unmarshal(p, &l) != nil || l.Host == "" || l.Host == localhost {
			continue
		}
		if args, err := l.Args.Decode(); err == nil && args.Type().IsObjectType() && args.Type().HasAttribute("unit") {
			hosts[l.Host] = true
		}
	}
	return sortedNames(hosts)
}

func (r *runner) readPod(host string) (u conn.Unit, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), parkedTimeout)
	defer cancel()
	h, err := newLook(r.program, r.env, nil).At(ctx, host)
	if err != nil {
		return u, err
	}
	err = engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) {
		if u, err = h.Unit(ctx, engine.StaticPod); err != nil {
			return false, engine.Tag(err, engine.ErrStop)
		}
		return u.ActiveState != "deactivating", nil
	})
	return u, err
}
