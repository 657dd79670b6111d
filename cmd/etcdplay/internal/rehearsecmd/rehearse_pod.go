package rehearsecmd

import "github.com/etcdplay/etcdplay/cmd/etcdplay/rehearsal"

// describeWithoutKubelet returns the note on what a sandbox cannot show of a cluster of static pods.
// fromManifests says that its members have the settings of the real ones.
func describeWithoutKubelet(fromManifests bool) rehearsal.Finding {
	settings := "without the settings of the manifests"
	if fromManifests {
		settings = "with the settings of the manifests"
	}
	return rehearsal.Finding{
		Note: true, Text: "A sandbox has no kubelet and no API servers: etcd runs there as a unit, " + settings + ".",
		Help: "It cannot show how kubelet stops and starts the pods, its probes, a missing image, or what API servers do meanwhile. " +
			"The real run takes longer: each stop of etcd also stops that node's API server, and kubelet can stall a start.",
	}
}
