package operation

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

// PinSources returns values.Vars with absolute paths and times in the variables by which a playbook names its
// source or its local directory. A run and a saved plan record these values, and so mean the same later and in another directory.
func PinSources(pb *hcl.Playbook, values hcl.Values, now time.Time) ([]string, error) {
	vars := slices.Clone(values.Vars)
	for name, typed := range ReadSources(pb, values) {
		var pinned string
		var err error
		switch pb.Variable(name).Source {
		case sourcename.OfMoment:
			pinned = keyspace.PinMoment(typed, now)
		case sourcename.OfKeys:
			pinned = keyspace.PinSource(typed, now)
		case sourcename.OfSnapshot:
			pinned, err = keyspace.PinSnapshot(typed, now)
		}
		if err != nil {
			return nil, exit.Usagef("", "%s", exit.Sentence(err))
		}
		if pinned != typed {
			vars = setValue(vars, name, pinned)
		}
	}
	return pinBackupDir(pb, values, vars)
}

// pinBackupDir makes the directory absolute in which snapshot-v3 saves a snapshot on this machine.
func pinBackupDir(pb *hcl.Playbook, values hcl.Values, vars []string) ([]string, error) {
	name := site.ShippedVariable(pb, "backup_dir")
	if v := pb.Variable(name); v == nil || filepath.Base(v.File.Name) != "snapshot-v3.hcl" {
		return vars, nil
	}
	inputs, _ := pb.Inputs(nil, values) // Bind reports wrong values
	isLocal := slices.ContainsFunc(inputs, func(in engine.Input) bool {
		return in.Name == site.ShippedVariable(pb, "to_controller") && in.Value.RawEquals(cty.True)
	})
	given := lists.Find(inputs, func(in engine.Input) bool { return in.Name == name && hasPlainText(in) })
	if !isLocal || given == nil {
		return vars, nil
	}
	dir := given.Value.AsString()
	if filepath.IsAbs(dir) || strings.HasPrefix(dir, "~") { // the playbook refuses what the shell has not expanded
		return vars, nil
	}
	if err := site.MakeAbsolute(&dir); err != nil {
		return nil, err
	}
	return setValue(vars, name, dir), nil
}

// setValue replaces NAME=VALUE in vars, or adds it if the value is from a file or the environment.
func setValue(vars []string, name, value string) []string {
	if i := findValue(vars, name); i >= 0 {
		vars[i] = name + "=" + value
		return vars
	}
	return append(vars, name+"="+value)
}

// ReadSources returns the variables that declare a source and are set, by their names in pb. It leaves out a snapshot on
// the host in snapshot_on.
func ReadSources(pb *hcl.Playbook, values hcl.Values) map[string]string {
	if !slices.ContainsFunc(pb.Variables(), func(v hcl.Variable) bool { return pb.Variable(v.Name).Source != "" }) {
		return nil
	}
	inputs, _ := pb.Inputs(nil, values) // Bind reports wrong values
	isOnHost := slices.ContainsFunc(inputs, func(in engine.Input) bool {
		return in.Name == site.ShippedVariable(pb, "snapshot_on") && !in.Value.IsNull()
	})
	sources := map[string]string{}
	for _, in := range lists.Filter(inputs, hasPlainText) {
		kind := pb.Variable(in.Name).Source
		isElsewhere := kind == sourcename.OfSnapshot && isOnHost
		if kind != "" && !isElsewhere {
			sources[in.Name] = in.Value.AsString()
		}
	}
	return sources
}

func hasPlainText(in engine.Input) bool {
	isText := in.Value.Type() == cty.String && in.Value.IsKnown() && !in.Value.IsNull()
	return isText && !in.Sensitive && in.Value.AsString() != ""
}

// findValue returns the index of NAME=VALUE; -1 if there is none.
func findValue(vars []string, name string) int {
	return slices.IndexFunc(vars, func(v string) bool { return nameOfValue(v) == name })
}
