package operation

import (
	"path/filepath"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// tidyState removes the plain data that ended commands have left in the state directory. It returns warnings about what stays.
func (op *Operation) tidyState() (warnings engine.Diagnostics) {
	if err := backup.Tidy(op.state); err != nil {
		warnings = append(warnings, engine.Diagnostic{
			Severity: engine.Warning, Summary: "Unencrypted data of a cluster is left on this machine",
			Detail: prose.OneLine(err.Error()) + ". Each etcdplay command tries again when it ends.",
		})
	}
	if file := backup.FindOnlyCopy(op.state, op.Identity.ID); file != "" && !op.Dry {
		warnings = append(warnings, describeOnlyCopy(file))
	}
	return warnings
}

func describeOnlyCopy(file string) engine.Diagnostic {
	detail := "Its only copy is " + file + ", until the next backup. "
	if filepath.Ext(file) != ".db" {
		const decrypted = "snapshot.db.zst"
		detail += "To decrypt it: `" + advice.Shell("age", "-d", "-i", "backup.key", "-o", decrypted, file) + "`. "
		file = "./" + decrypted
	}
	return engine.Diagnostic{
		Severity: engine.Warning, Summary: "No destination has this backup",
		Detail: detail + "To restore it: " + advice.Run("restore-v3", "snapshot="+file) + ".",
	}
}
