// Package datamove has the task types that move a member's data to another directory of its host. It knows
// which directories and mounts can hold that data. It must not know how settings are edited, or when etcd is stopped.
// Begin reading at Prepare, then read move.sh.
//
// Only the subdirectory member moves, so the old data directory may be a mount point, a link, or one that systemd
// creates. Whichever of the two directories does not have the data has a regular file named member: the marker.
// etcd cannot start there. In a directory without member, it would start empty under its old ID.
package datamove

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{Prepare(), Move()} }

func memberIn(dir string) string { return path.Join(dir, "member") }

// isWithin reports whether p is dir or is below it.
func isWithin(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/")
}

func shell(script string, args ...string) conn.Command {
	return conn.Command{Argv: append([]string{"sh", "-c", script, "sh"}, args...)}
}

// query returns the output of a script that changes nothing, and that has to succeed.
func query(ctx context.Context, r conn.Reader, script string, args ...string) (string, error) {
	command := shell(script, args...)
	command.Unaffected = true // no task of a move changes mounts, users or the unit's sandboxing
	result, err := r.Query(ctx, command)
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("exit code %d: %s", result.ExitCode, prose.OneLine(string(result.Stderr)))
	}
	return string(result.Stdout), err
}

// parseProperties reads lines of the form NAME=VALUE, as systemctl show prints them.
func parseProperties(text string) map[string]string {
	properties := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			properties[name] = strings.TrimSpace(properties[name] + " " + value)
		}
	}
	return properties
}

// refusal is why the data cannot be moved, and what to do about it.
type refusal struct{ id, why, help string }

func (r *refusal) Error() string { return r.why }

func refuse(id, help, why string, args ...any) error {
	return &refusal{id: id, why: fmt.Sprintf(why, args...), help: help}
}
