package operation

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// TestManagersKnowAllPlaybooks fails for a new playbook until it is decided what it is for kubeadm, k3s and RKE2.
func TestManagersKnowAllPlaybooks(t *testing.T) {
	for _, file := range site.ShippedPlaybooks() {
		job := jobs.Find(strings.TrimSuffix(file, ".hcl"), map[string]string{"member": "a", "new": "a"}, []string{"a"})
		if job == "" {
			t.Errorf("%s is missing in the jobs of package etcdunit", file)
		}
		if way := (etcdunit.Manager{Name: "rke2"}).OwnWay(job); (way == "") != (job == jobs.NoJob) {
			t.Errorf("%s: the way of RKE2 is %q", file, way)
		}
	}
}
