package site

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/playbooks"
)

// TestKeptPlaybooks holds that a run which goes on reads the shipped playbooks that it
// began with, whether they are called by name or extended, and the program's otherwise.
func TestKeptPlaybooks(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "sources"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"playbooks_scale.hcl": "one", "etcdplay_playbooks_join-member.hcl": "two", "playbooks_templates_etcd.default.tmpl": "three",
	} {
		if err := os.WriteFile(filepath.Join(dir, "sources", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a := &Site{shipped: recordedPlaybooks{playbooks.FS, &runs.Record{Dir: dir}}}
	ours, err := playbooks.FS.ReadFile("replace-member.hcl")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"scale.hcl": "one", "join-member.hcl": "two", "templates/etcd.default.tmpl": "three", "replace-member.hcl": string(ours),
	} {
		if got, err := a.readShipped(ShippedDir + name); string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
}
