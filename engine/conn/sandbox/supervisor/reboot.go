//go:build linux

package supervisor

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// brokenBoot is a file with which a host stays off when it is rebooted, until it is switched on.
const brokenBoot = "/boot/broken"

// reboot does what conn.RebootCommand does on a real host: it stops all services and boots again. It
// goes on if the client disconnects.
func (m *machine) reboot(bootID string) error {
	m.mu.Lock()
	on, services := m.on, slices.Collect(maps.Values(m.services))
	err := fs.ErrExist // unless this is the first request in that boot
	if on != nil && m.bootID == bootID {
		err = createNew(filepath.Join(m.dir, conn.RebootMark))
	}
	m.mu.Unlock()
	if errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	for _, s := range services {
		select {
		case <-s.requestJob(jobStop).finished: // what cannot be stopped is killed below
		case <-on.Done():
		}
	}
	if on.Err() != nil { // it was switched off meanwhile
		return nil
	}
	m.powerOff()
	if _, err := os.Stat(filepath.Join(m.dir, brokenBoot)); err == nil {
		return nil
	}
	return m.powerOn()
}

func createNew(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	return f.Close()
}
