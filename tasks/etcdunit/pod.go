package etcdunit

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/staticpod"
)

// podStart is what a Start knows of a static pod.
type podStart struct {
	staticpod.Pod
	manifest staticpod.Manifest
}

// Pod returns the files of the static pod that runs etcd. ok is false if a unit does.
func (s Start) Pod() (p staticpod.Pod, ok bool) {
	if s.pod == nil {
		return p, false
	}
	return s.pod.Pod, true
}

// readPodStart determines what etcd would start with from this manifest.
func readPodStart(ctx context.Context, r conn.Reader, p staticpod.Pod, manifest source) (Start, error) {
	m, err := staticpod.Parse(manifest.text)
	argv := m.Argv
	if len(argv) == 0 || strings.HasPrefix(argv[0], "-") { // the image has the command
		argv = append([]string{"etcd"}, argv...)
	}
	s := Start{
		Argv: argv, Env: m.Env, Args: etcdArgs(argv, nil), pod: &podStart{p, m},
		chain: chain{host: r, steps: []process{{argv, m.Env}}}, sources: []source{manifest},
	}
	switch {
	case p.File == "":
		s.whyUnread = p.Path() + " is missing"
	case err != nil:
		s.whyUnread = fmt.Sprintf("%s is not a pod manifest: %v", manifest.path, err)
	case s.Args == nil:
		s.whyUnread = manifest.path + " starts etcd through a shell"
	default:
		return s, s.readSettings(ctx)
	}
	return s, nil
}

// findPodObstacles is FindObstacles for a static pod.
func (s Start) findPodObstacles() []string {
	all := s.pod.FindObstacles()
	if s.whyUnread != "" {
		if s.pod.File != "" {
			all = append(all, s.whyUnread)
		}
		return all
	}
	if dir, _ := s.DataDir(); dir.Value == "" {
		all = append(all, "the data directory is not on a host volume, so each start would begin without data ("+s.pod.File+")")
	}
	var listens []string
	for _, flag := range s.Flags() {
		set, _ := s.Setting(flag)
		if strings.HasSuffix(flag, "-file") && set.Value != "" && flag != "config-file" && s.HostPath(set.Value) == "" {
			all = append(all, fmt.Sprintf("etcd's container cannot see %s, which is not on any of its volumes (%s)", set.Value, set.Name))
		}
		if strings.HasPrefix(flag, "listen-") {
			listens = append(listens, strings.Split(set.Value, ",")...)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(s.pod.manifest.Probes)) {
		if probe := s.pod.manifest.Probes[kind]; !slices.ContainsFunc(listens, func(text string) bool { return isProbed(text, probe) }) {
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
	isLocal := func(host string) bool { return host == "localhost" || host == "127.0.0.1" || host == "::1" }
	return slices.Contains([]string{probe.Hostname(), "0.0.0.0", "::", ""}, u.Hostname()) || (isLocal(u.Hostname()) && isLocal(probe.Hostname()))
}
