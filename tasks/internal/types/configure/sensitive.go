package configure

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// becomesPrivate reports whether the file gets mode 0600 if the settings are sensitive. No mode hides a unit's settings.
func (e edit) becomesPrivate() bool {
	return !e.hasOwnMode && (e.kind == etcdunit.EnvironmentFile || e.kind == etcdunit.ConfigFile)
}

// chooseAttr returns the mode and the owner to write the file with.
func (e edit) chooseAttr(l engine.Look) conn.Attr {
	switch {
	case !l.Sensitive["settings"] || !e.becomesPrivate():
		return e.Attr
	case e.kind == etcdunit.ConfigFile: // etcd opens it; systemd reads an environment file as root
		return conn.Attr{Mode: 0o600, Owner: l.Cluster.User}
	}
	return conn.Attr{Mode: 0o600}
}

// warnOfReadableSecrets names the files that get sensitive settings, and that every user of the host can read.
func warnOfReadableSecrets(p engine.Planning, s state) (warnings engine.Diagnostics) {
	if !p.Sensitive["settings"] {
		return nil
	}
	for _, e := range s.Edits {
		var why string
		switch {
		case e.unit:
			why = "belongs to a unit, whose settings systemd shows to every user. Move etcd's settings into an EnvironmentFile= with mode 0600."
		case e.Attr.Mode&0o004 != 0 && !e.becomesPrivate():
			why = fmt.Sprintf("keeps its mode %04o. Run chmod o-r on it, and make sure that etcd can still read it.", e.Attr.Mode)
		default:
			continue
		}
		warnings = append(warnings, engine.Diagnostic{
			Summary: "Sensitive settings in a file that everybody can read", Detail: fmt.Sprintf("%s on %s %s", e.Path, p.Host, why),
		})
	}
	return warnings
}
