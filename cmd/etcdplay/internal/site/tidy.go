package site

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/backup"
)

// Tidy removes the plain data that ended commands have left in the state directory. It returns a warning if some stays.
func Tidy(stateDir string) engine.Diagnostics {
	err := backup.Tidy(stateDir)
	if err == nil {
		return nil
	}
	return engine.Diagnostics{{
		Severity: engine.Warning, Summary: "Unencrypted data of a cluster is left on this machine",
		Detail: prose.OneLine(err.Error()) + ". Each etcdplay command tries again when it ends.",
	}}
}
