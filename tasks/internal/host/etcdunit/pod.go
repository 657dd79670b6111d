package etcdunit

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
	"github.com/etcdplay/etcdplay/tasks/internal/host/staticpod"
)

// podFiles is the declaration of a static pod.
type podFiles struct {
	staticpod.Pod
	probes map[string]*url.URL // of the manifest that was read
}

// Pod returns the files of the static pod that runs etcd. ok is false if another supervisor does.
func (s Start) Pod() (p staticpod.Pod, ok bool) {
	files, ok := s.declared.(podFiles)
	return files.Pod, ok
}

// IsHiddenFromBoot reports whether the supervisor would not see the files of this start at a boot.
func (s Start) IsHiddenFromBoot() bool {
	pod, ok := s.Pod()
	return ok && (pod.Staged || pod.Parked || pod.IsServerParked())
}

func (p podFiles) read(ctx context.Context, r conn.Reader) (Start, error) {
	text, err := r.ReadFile(ctx, p.Path())
	if err != nil {
		return Start{}, err
	}
	return readPodStart(ctx, r, p.Pod, source.File{Path: p.Path(), Text: string(text)})
}

func (p podFiles) isManifest(path string) bool { return path == p.Path() }

func (p podFiles) isStaged() bool { return p.Staged }

// readPodStart determines what etcd would start with from this manifest.
func readPodStart(ctx context.Context, r conn.Reader, p staticpod.Pod, manifest source.File) (Start, error) {
	m, err := staticpod.Parse(manifest.Text)
	s := startInContainer(r, m.Container(), []source.File{manifest})
	s.declared = podFiles{p, m.Probes}
	switch {
	case p.File == "":
		s.whyUnread = p.Path() + " is missing"
	case err != nil:
		s.whyUnread = fmt.Sprintf("%s is not a pod manifest: %v", manifest.Path, err)
	case s.Args == nil:
		s.whyUnread = manifest.Path + " starts etcd through a shell"
	default:
		return s, s.readSettings(ctx)
	}
	return s, nil
}

func (p podFiles) findObstacles(s Start) []string {
	all := p.FindObstacles()
	if s.whyUnread != "" {
		if p.File != "" {
			all = append(all, s.whyUnread)
		}
		return all
	}
	all = append(all, s.findUnmounted(p.File)...)
	var listens []string
	for _, flag := range s.Flags() {
		if strings.HasPrefix(flag, "listen-") {
			listens = append(listens, strings.Split(s.Value(flag), ",")...)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(p.probes)) {
		if probe := p.probes[kind]; !slices.ContainsFunc(listens, func(text string) bool { return isProbed(text, probe) }) {
			return append(all, fmt.Sprintf("kubelet would keep killing etcd: its %s probe checks %s, where etcd would not listen (--listen-metrics-urls)", kind, probe))
		}
	}
	return all
}

// isProbed reports whether a probe reaches an etcd that listens at a URL.
func isProbed(listen string, probe *url.URL) bool {
	u, err := url.Parse(strings.TrimSpace(listen))
	if err != nil || u.Scheme != probe.Scheme || u.Port() != probe.Port() {
		return false
	}
	return slices.Contains([]string{probe.Hostname(), "0.0.0.0", "::", ""}, u.Hostname()) || (world.IsLocalhost(u.Hostname()) && world.IsLocalhost(probe.Hostname()))
}
