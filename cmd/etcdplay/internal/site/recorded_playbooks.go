package site

import (
	"io/fs"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// recordedPlaybooks are the playbooks that come with the program, in the versions that a
// run started with: a later release may have other versions, but a resumed run keeps its
// own.
type recordedPlaybooks struct {
	fs.FS
	run *runs.Record
}

// ReadFile returns the run's copy of a file, or the program's own if the run has no copy.
func (k recordedPlaybooks) ReadFile(name string) ([]byte, error) {
	for _, folder := range []string{ShippedDir, hcl.Shipped + "/"} {
		if src, err := k.run.Source(folder + name); err == nil {
			return src, nil
		}
	}
	return fs.ReadFile(k.FS, name)
}

// UsePlaybooksOf makes the shipped playbooks those that the run began with.
func (s *Site) UsePlaybooksOf(r *runs.Record) { s.shipped = recordedPlaybooks{s.shipped, r} }

// LoadRecorded loads the playbook of a run from the copies that the run has.
func (s *Site) LoadRecorded(r *runs.Record) (*hcl.Playbook, error) {
	pb, ds := hcl.Load(r.Playbook.File, hcl.Options{Types: s.Types(), ReadFile: r.Source, Shipped: recordedPlaybooks{s.shipped, r}})
	return pb, exit.CheckFindings(ds, pb.Sources())
}
