package etcdunit

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
)

// try keeps an edit if it gives the setting its value and changes no other one. An empty
// value means that the setting must be gone. moved reports whether the edit changed the
// value of the setting at all.
func (c *Configuration) try(ctx context.Context, path, text, flag, value string) (done, moved bool, err error) {
	r, err := c.read(ctx, map[string]string{path: text})
	if err != nil {
		return false, false, err
	}
	have, ok := r.values[flag]
	before, was := c.now.values[flag]
	if ok == (value != "") && have == value && c.onlyChanges(r, flag) {
		c.keep(path, text, r)
		return true, true, nil
	}
	return false, ok != was || have != before, nil
}

// onlyChanges reports whether r starts the same program as now, and differs in no settings
// but these.
func (c *Configuration) onlyChanges(r reading, flags ...string) bool {
	without := func(values map[string]string) map[string]string {
		values = maps.Clone(values)
		maps.DeleteFunc(values, func(name, value string) bool {
			hasFlags := strings.HasPrefix(value, "-") && !etcdflags.IsKnown(name) // a variable such as ETCD_OPTS
			return slices.Contains(flags, name) || hasFlags
		})
		return values
	}
	twice := slices.ContainsFunc(flags, func(flag string) bool { return r.isSetTwice(flag) && !c.now.isSetTwice(flag) })
	breaksCommand := twice || cmdline.CountStrayWords(r.Args) > cmdline.CountStrayWords(c.now.Args)
	if breaksCommand || r.whyUnread != c.now.whyUnread || r.surroundings != c.now.surroundings {
		return false
	}
	if c.now.changesVariables(r, flags) {
		return false
	}
	if r.chain.Broken != "" && c.now.chain.Broken == "" {
		return false
	}
	sameBinary := len(r.Argv) > 0 && r.Argv[0] == c.now.Argv[0]
	return sameBinary && maps.Equal(without(r.values), without(c.now.values))
}

// isSetTwice reports whether both the flag and its variable are set, which etcd refuses.
func (r reading) isSetTwice(flag string) bool {
	_, variable := r.Env[VariableOf(flag)]
	_, argument := settingsOf(nil, r.Args)[flag]
	return variable && argument
}

// changesVariables reports whether an edit of these flags adds or removes a variable that is not etcd's. That happens if
// it ends a value too early or too late. A variable that only carried the value of one of the flags may go.
func (r reading) changesVariables(edited reading, flags []string) bool {
	image, _ := r.Image()
	if other, _ := edited.Image(); other != image {
		return false // each image has its own variables
	}
	before, after := r.listOtherVariables(), edited.listOtherVariables()
	for name, value := range before {
		_, stays := after[name]
		isCarrier := slices.ContainsFunc(flags, func(flag string) bool { return spelling.Normalize(flag, value) == r.values[flag] })
		if !stays && !isCarrier {
			return true
		}
		delete(after, name)
	}
	return len(after) > 0
}

// listOtherVariables returns the variables that are not etcd's. Those of scripts are left out, because a script may
// derive them from the settings.
func (r reading) listOtherVariables() map[string]string {
	env := r.Env
	if len(r.chain.Scripts) > 0 {
		env = r.chain.Steps[0].Env
	}
	env = maps.Clone(env)
	maps.DeleteFunc(env, func(name, _ string) bool { return strings.HasPrefix(name, "ETCD_") })
	return env
}
