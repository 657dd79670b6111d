package rehearsecmd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// addBackups gives a sandbox the places of the inventory: on its hosts the same directories, and
// a folder of the sandbox for any other. No real place is contacted.
func addBackups(s *sandbox.Sandbox, places []engine.BackupPlace) error {
	places = slices.Clone(places)
	for i := range places {
		p := &places[i]
		if p.IdentityFiles, p.S3 = nil, nil; p.Host == "" {
			p.Directory = filepath.Join(s.Dir, "backups", p.Name)
		}
	}
	f, err := os.OpenFile(s.Inventory(), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(inventory.WriteBackups(places))
	return errors.Join(err, f.Close())
}
