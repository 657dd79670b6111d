package staticpod

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
)

// The pods, by namespace and name.
const (
	etcdPod   = "kube-system/etcd"
	serverPod = "kube-system/kube-apiserver"
)

// Manifest is what a pod's manifest says of the container that the pod is named after.
type Manifest struct {
	Pod   string // namespace/name
	Image string
	Argv  []string          // with variables expanded
	Env   map[string]string // those with a value in the manifest

	// Probes are the URLs that kubelet asks, by their kind: liveness, readiness and startup.
	Probes map[string]*url.URL

	mounts     []container.Mount
	startLimit time.Duration // after which kubelet restarts a container whose probes have never succeeded; zero for never
}

type podContainer struct {
	Name, Image   string
	Command, Args []string
	Env           []struct{ Name, Value string }
	VolumeMounts  []struct{ Name, MountPath, SubPath string }
	Ports         []struct {
		Name          string
		ContainerPort int
	}
	LivenessProbe, ReadinessProbe, StartupProbe probe
}

type probe struct {
	HTTPGet struct {
		Host, Path, Scheme string
		Port               any // a number, or the name of one
	}
	Exec, GRPC                                           any
	InitialDelaySeconds, PeriodSeconds, FailureThreshold int
}

// limit returns for how long the probe may fail from the start on; zero if there is no probe that asks etcd.
func (p probe) limit() time.Duration {
	const usualPeriod, usualThreshold = 10, 3
	if p.HTTPGet.Port == nil && p.Exec == nil && p.GRPC == nil {
		return 0
	}
	seconds := p.InitialDelaySeconds + cmp.Or(p.PeriodSeconds, usualPeriod)*cmp.Or(p.FailureThreshold, usualThreshold)
	return time.Duration(seconds) * time.Second
}

// Parse reads a manifest.
func Parse(text string) (m Manifest, err error) {
	var pod struct {
		Metadata struct{ Name, Namespace string }
		Spec     struct {
			Containers []podContainer
			Volumes    []struct {
				Name     string
				HostPath struct{ Path string }
			}
		}
	}
	if err := yaml.Unmarshal([]byte(text), &pod); err != nil {
		return m, err
	}
	all := pod.Spec.Containers
	if len(all) == 0 {
		return m, errors.New("it has no container")
	}
	c := all[max(0, slices.IndexFunc(all, func(c podContainer) bool { return c.Name == pod.Metadata.Name }))]
	m = Manifest{
		Pod: pod.Metadata.Namespace + "/" + pod.Metadata.Name, Image: c.Image, Argv: slices.Concat(c.Command, c.Args),
		Env: map[string]string{}, Probes: map[string]*url.URL{},
		startLimit: cmp.Or(c.StartupProbe.limit(), c.LivenessProbe.limit()),
	}
	var references []string
	for _, v := range c.Env {
		if v.Value != "" {
			m.Env[v.Name], references = v.Value, append(references, "$("+v.Name+")", v.Value)
		}
	}
	for i, w := range m.Argv {
		m.Argv[i] = strings.NewReplacer(references...).Replace(w)
	}
	for _, mount := range c.VolumeMounts {
		for _, v := range pod.Spec.Volumes {
			if v.Name == mount.Name && v.HostPath.Path != "" {
				m.mounts = append(m.mounts, container.Mount{Target: mount.MountPath, Source: path.Join(v.HostPath.Path, mount.SubPath)})
			}
		}
	}
	for kind, p := range map[string]probe{"liveness": c.LivenessProbe, "readiness": c.ReadinessProbe, "startup": c.StartupProbe} {
		if u := c.locateProbe(p); u != nil {
			m.Probes[kind] = u
		}
	}
	return m, nil
}

// locateProbe returns the URL of a probe; nil if it has none.
func (c podContainer) locateProbe(p probe) *url.URL {
	get := p.HTTPGet
	if get.Port == nil {
		return nil
	}
	port := fmt.Sprint(get.Port)
	for _, named := range c.Ports {
		if named.Name == port {
			port = fmt.Sprint(named.ContainerPort)
		}
	}
	u, _ := url.Parse(strings.ToLower(cmp.Or(get.Scheme, "http")) + "://" + net.JoinHostPort(cmp.Or(get.Host, "127.0.0.1"), port) + get.Path) // nil for a name without a number
	return u
}

// HostPath returns where the host has a file of the container; "" if it is on no volume of the host.
func (m Manifest) HostPath(file string) string { return m.Container().HostPath(file) }

// Container returns what kubelet creates the container with.
func (m Manifest) Container() container.Spec {
	return container.Spec{Image: m.Image, Command: m.Argv, Env: m.Env, Mounts: m.mounts}
}

// Flag returns the value of the last --name=value on the command line; "" if there is none.
func (m Manifest) Flag(name string) string {
	for _, w := range slices.Backward(m.Argv) {
		if value, ok := strings.CutPrefix(w, "--"+name+"="); ok {
			return value
		}
	}
	return ""
}

// findArgument returns the first of these flags that the command line has, with its value.
func (m Manifest) findArgument(names ...string) string {
	for _, name := range names {
		if value := m.Flag(name); value != "" {
			return "--" + name + "=" + value
		}
	}
	return ""
}
