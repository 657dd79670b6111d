package dockerrun

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// WhyNotEtcd returns why the settings of a container are not those that its etcd gets; "" if etcd is its command.
func WhyNotEtcd(spec container.Spec) string {
	program := spec.Argv()[0]
	switch {
	case isBitnami(spec):
		return fmt.Sprintf("the image %s is Bitnami's, whose start script chooses etcd's settings, "+
			"may remove and add the member by itself if the data directory is empty, and deletes data that the cluster does not accept", spec.Image)
	case !proc.HasEtcdName(program):
		return fmt.Sprintf("the container starts etcd through %s, which may change its settings", program)
	}
	return ""
}

// isBitnami also goes by the name, for an image that is not on the host.
func isBitnami(spec container.Spec) bool {
	hasScripts := slices.ContainsFunc(spec.Argv(), func(w string) bool { return strings.HasPrefix(w, "/opt/bitnami/scripts/") })
	return hasScripts || (!spec.HasImage && strings.Contains(spec.Image, "bitnami"))
}

// whyHidden returns why the settings of a container are not those that its etcd gets; "" if they are. etcd is its
// process without launchers such as tini.
func whyHidden(spec container.Spec, etcd cmdline.Process) string {
	if !isBitnami(spec) {
		spec.Entrypoint, spec.Command = nil, etcd.Argv
	}
	return WhyNotEtcd(spec)
}
