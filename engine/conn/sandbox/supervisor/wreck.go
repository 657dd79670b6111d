//go:build linux

package supervisor

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// kill sends SIGKILL to the main process.
func (s *service) kill() error {
	var err error
	if !s.runInLoop(func() {
		if s.main == nil {
			err = fmt.Errorf("%s has no main process", s.name)
			return
		}
		err = syscall.Kill(s.main.pid, syscall.SIGKILL)
	}) {
		return errOff
	}
	return err
}

// wreck kills the service and damages the etcd data in dir before the service can start
// again, so that it can never start from this data.
func (s *service) wreck(dir string) error {
	var err error
	if !s.runInLoop(func() {
		if s.main != nil {
			sendSignal(-s.main.pid, syscall.SIGKILL)
			<-s.main.ended
		}
		err = spoilData(dir)
	}) {
		return errOff
	}
	return err
}

// spoilData damages the database and the write-ahead log of an etcd data directory: it
// cuts each file to half its size and overwrites the beginning with garbage.
func spoilData(dir string) error {
	n := 0
	err := filepath.WalkDir(filepath.Join(dir, "member"), func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !d.Type().IsRegular() || d.Name() != "db" && !strings.HasSuffix(p, ".wal") {
			return nil
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		if err := os.Truncate(p, info.Size()/2); err != nil {
			return err
		}
		f, err := os.OpenFile(p, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		n++
		_, err = f.WriteAt(bytes.Repeat([]byte("wrecked "), 2048), 0)
		return err
	})
	if err != nil {
		return err
	}
	if n == 0 {
		return fmt.Errorf("%s contains no etcd data", dir)
	}
	return nil
}
