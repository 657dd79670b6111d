package operation

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
)

// TestFollowedClusterOutlastsReadingHosts has the inventory of a recorder after a restore: it states the old ID, and leaves
// the installation to the hosts.
func TestFollowedClusterOutlastsReadingHosts(t *testing.T) {
	const text = `inventory { language = 1 }
cluster "demo" {
  id      = "1f"
  members = ["a"]
}
host "a" { address = "127.0.0.1" }
backup "here" { directory = "backups" }
`
	s := site.New([]string{RecorderVariable + "=2e http://127.0.0.1:1"}, noView{})
	s.State = t.TempDir()
	file := filepath.Join(s.State, "inventory.hcl")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	b, err := Bind(s, Source{Playbook: "backup", Inventory: file})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	(&Operation{Binding: b}).followCluster(t.Context())
	if err := b.complete(nil); err != nil || b.Program.Cluster.ID != "2e" {
		t.Errorf("got the ID %s and %v, want 2e", b.Program.Cluster.ID, err)
	}
}
