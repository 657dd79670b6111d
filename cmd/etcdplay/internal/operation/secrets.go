package operation

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// separateSecrets gives the invocation the values that may be recorded, and has all others scrubbed.
func (b *Binding) separateSecrets() {
	for _, in := range b.Program.Inputs {
		if in.Sensitive {
			b.Scrub.AddInput(in)
		} else if i := slices.IndexFunc(b.values.Vars, func(v string) bool { return strings.HasPrefix(v, in.Name+"=") }); i >= 0 {
			b.Invocation.Vars = append(b.Invocation.Vars, b.values.Vars[i])
		}
	}
	b.Scrub.AddNames(b.Program.Cluster, b.Program.Hosts, b.state, b.Invocation.Dir, b.Invocation.Inventory)
	b.scrubHookValues()
	// If it cannot be read, the first task that needs it reports that.
	if password, err := etcd.Password(b.Program.Cluster.Auth); err == nil {
		b.Scrub.Add(password)
	}
	for _, n := range b.Program.Notices {
		b.Scrub.Add(n.URL)
	}
	b.site.View.Scrub(b.Scrub.String)
}

// removedURL takes the place of the URL of a notice.
const removedURL = "https://removed.invalid"

// copies returns the files that the run's folder keeps. They do not have the URLs of notices,
// which may be secrets, nor the credentials of a mirror: these are always taken from the inventory itself. A file with sensitive values
// is not among them.
func (b *Binding) copies() map[string][]byte {
	kept := maps.Clone(b.Sources)
	for _, path := range b.Invocation.VarsFiles {
		if slices.ContainsFunc(b.Program.Inputs, func(in engine.Input) bool { return in.Sensitive && sets(kept[path], in.Name) }) {
			delete(kept, path)
		}
	}
	maps.Copy(kept, b.Bound.WithoutMirrorSecrets())
	for _, n := range b.Program.Notices {
		RemoveURL(kept, b.inventoryFiles, n.URL)
	}
	return kept
}

// sets reports whether a file of values sets a variable, also if a later value replaces that one.
func sets(file []byte, name string) bool {
	return regexp.MustCompile(`(?m)^\W*` + regexp.QuoteMeta(name) + `\s*=`).Match(file)
}

// RemoveURL replaces the URL of a notice in some of the files.
func RemoveURL(files map[string][]byte, paths []string, url string) {
	for _, path := range paths {
		if url != "" {
			files[path] = bytes.ReplaceAll(files[path], []byte(url), []byte(removedURL))
		}
	}
}
