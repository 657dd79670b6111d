package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/overlay"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
	"github.com/etcdplay/etcdplay/tasks/internal/host/staticpod"
)

// noPod says of a host of a cluster under kubeadm that it has no pod of etcd, and what to do.
const noPod = "kubeadm has not created a member there. A new node joins with kubeadm join --control-plane, which adds its member itself"

// podRunner is the Runner for kubeadm's static pod.
type podRunner struct{}

// withPod calls do with the files of the pod as they are now.
func withPod(ctx context.Context, r conn.Reader, do func(staticpod.Pod) error) error {
	p, err := staticpod.Find(ctx, r)
	if err != nil {
		return err
	}
	return do(p)
}

func (podRunner) State(ctx context.Context, r conn.Reader) (conn.Unit, error) {
	p, err := staticpod.Find(ctx, r)
	if err != nil {
		return conn.Unit{}, err
	}
	return p.State(ctx, r)
}

func (podRunner) Log(ctx context.Context, r conn.Reader, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	return staticpod.ReadLog(ctx, r, q)
}

func (podRunner) Next(ctx context.Context, r conn.Reader, _ conn.Unit, more ...*conn.Glance) (s Start, err error) {
	if len(more) > 0 {
		conn.LookAt(ctx, r, more...)
	}
	p, err := staticpod.Find(ctx, r)
	if err != nil {
		return s, err
	}
	return readPodStart(ctx, r, p, source.File{Path: p.File, Text: p.Text})
}

// Edit has the manifest of the next start under the name that kubelet reads, also while it is staged or parked.
func (podRunner) Edit(ctx context.Context, r conn.Reader, _ string) (*Configuration, error) {
	c := &Configuration{host: overlay.NewCache(r), unit: engine.StaticPod, edits: map[string]string{}}
	var err error
	if c.systemd, err = r.Unit(ctx, c.unit); errors.Is(err, conn.ErrNoUnit) {
		return c, nil
	} else if err != nil {
		return nil, err
	}
	p, err := staticpod.Find(ctx, r)
	if err != nil {
		return nil, err
	}
	c.declared = podFiles{Pod: p}
	c.host.Assume(p.Path(), p.Text, p.Info)
	c.now, err = c.read(ctx, nil)
	return c, err
}

func (podRunner) Write(ctx context.Context, h conn.Host, file, text string, attr conn.Attr) error {
	return withPod(ctx, h, func(p staticpod.Pod) error {
		if file == p.Path() {
			return p.Stage(ctx, h, text, attr)
		}
		return h.WriteFile(ctx, file, conn.TextFile(text, attr))
	})
}

func (podRunner) Reload(context.Context, conn.Host) error { return nil }

// Start always waits for a process, since only then the API server may come back.
func (podRunner) Start(ctx context.Context, h conn.Host, _ bool) error {
	return startPod(ctx, h, staticpod.Pod.Start)
}

func (podRunner) Restart(ctx context.Context, h conn.Host, _ bool) error {
	return startPod(ctx, h, staticpod.Pod.Restart)
}

// startPod refuses to found a cluster. kubelet would create the data directory, and the API server
// would be ready on an empty etcd.
func startPod(ctx context.Context, h conn.Host, start func(staticpod.Pod, context.Context, conn.Host) error) error {
	return withPod(ctx, h, func(p staticpod.Pod) error {
		s, err := readPodStart(ctx, h, p, source.File{Path: p.File, Text: p.Text})
		if err != nil {
			return err
		}
		if dir, _ := s.DataDir(); dir.Value != "" && s.Value("initial-cluster-state") != "existing" {
			if _, err := h.Stat(ctx, path.Join(dir.Value, "member")); errors.Is(err, fs.ErrNotExist) {
				return engine.Definite(fmt.Errorf("%s has no data, and with %s etcd would bootstrap a new, empty cluster; replace the member", dir.Value, p.File))
			}
		}
		return start(p, ctx, h)
	})
}

func (podRunner) Stop(ctx context.Context, h conn.Host) error {
	return withPod(ctx, h, func(p staticpod.Pod) error { return p.Stop(ctx, h) })
}

func (podRunner) Enable(ctx context.Context, h conn.Host) error { return staticpod.Enable(ctx, h) }

func (podRunner) AwaitDependents(ctx context.Context, r conn.Reader) error {
	return withPod(ctx, r, func(p staticpod.Pod) error { return p.AwaitServer(ctx, r) })
}

const podMaskContent = `# Written by run %s of etcdplay, which has parked the manifest of etcd in this folder: that
# run is not over yet, or has removed the member for good.
`

func (podRunner) Mask(ctx context.Context, h conn.Host, run string) error {
	return withPod(ctx, h, func(p staticpod.Pod) error { return p.Mask(ctx, h, fmt.Sprintf(podMaskContent, run)) })
}

func (n podRunner) Unmask(ctx context.Context, h conn.Host, before conn.Unit) (conn.Unit, error) {
	if err := withPod(ctx, h, func(p staticpod.Pod) error { return p.Unmask(ctx, h) }); err != nil {
		return before, err
	}
	return n.State(ctx, h)
}

func (podRunner) DescribeUnmask(file string) string { return "rm -f " + file }

func (podRunner) traits() Traits {
	const (
		stop    = "moves the manifests of etcd and of the node's API server aside, to names with a leading dot"
		start   = "puts the manifests of etcd and of the node's API server in place; kubelet is restarted if it does not start etcd"
		restart = "the node's API server is stopped and started with etcd; kubelet is restarted if it does not start etcd"
	)
	return Traits{
		Service: "kubelet.service", IsManaged: true, Missing: noPod,
		Kind: "a static pod", Manager: "kubeadm", HasHostNetwork: true, StagesEdits: true, IsSlowToRestart: true, NeedsTransientUnits: true,
		WhyNoProbe: "the kubelet would start the pod again after a reboot in the middle of a probe",
		SlowStart: "Otherwise kubelet restarts etcd, and the transfer begins again. " +
			"To allow more time, first raise failureThreshold of the startupProbe in etcd's manifest on that host.",
		LogScript: "tail -n 50 /var/log/pods/kube-system_etcd-*/etcd/*.log",
		Files:     "the manifests", SandboxLacks: "no kubelet and no API servers",
		Unrehearsed: "It cannot show how kubelet stops and starts the pods, its probes, a missing image, or what API servers do meanwhile. " +
			"The real run takes longer: each stop of etcd also stops that node's API server, and kubelet can stall a start.",
		Usual: map[string]engine.Usual{"masked": {Seconds: 6}, "stopped": {Seconds: 6}, "started": {Seconds: 8, PerGiB: loadPerGiB}, "restarted": {Seconds: 22, PerGiB: loadPerGiB}},
		Notes: map[string]string{"masked": stop, "stopped": stop, "started": start, "restarted": restart},
	}
}
