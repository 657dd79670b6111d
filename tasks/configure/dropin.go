package configure

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
)

// execStart matches such a line of a unit, with the lines that continue it.
var execStart = lazyregexp.New(`(?m)^[ \t]*ExecStart[ \t]*=((?:.*\\\n)*.*)\n?`)

// findCommand returns the last command of a drop-in without its flags; "" if it has none.
func findCommand(dropin string) string {
	all := execStart.FindAllStringSubmatch(dropin, -1)
	if all == nil {
		return ""
	}
	command, _, _ := strings.Cut(strings.ReplaceAll(all[len(all)-1][1], "\\\n", " "), " --")
	return strings.Join(strings.Fields(command), " ")
}

func (a args) dropinSets(flag string) bool {
	return strings.Contains(ptr.Or(a.Dropin, ""), "--"+flag+"=")
}

// putDropin replaces the copy of the model's drop-in by the given one. All else that the model has stays, such
// as its quota or the tag of its image. So does the whole copy if the model starts etcd in another way.
func (a args) putDropin(ctx context.Context, cluster engine.Cluster, c *etcdunit.Configuration) error {
	files, err := c.Files(ctx)
	i := slices.IndexFunc(files, func(f etcdunit.File) bool { return strings.HasSuffix(f.Path, ".d/"+dropinOf(cluster)) })
	if a.Dropin == nil || i < 0 || readsFile(c) || findCommand(files[i].After) != findCommand(*a.Dropin) {
		return err
	}
	var had []setting
	for _, flag := range c.Flags() {
		if _, isVariable := c.Start().Env[etcdunit.VariableOf(flag)]; isVariable && a.dropinSets(flag) {
			return nil // etcd refuses a flag beside its variable
		}
		value, _ := c.Value(flag)
		had = append(had, setting{flag, value})
	}
	if err := c.Put(ctx, files[i].Path, keepOtherLines(files[i].After, *a.Dropin)+*a.Dropin, etcdunit.Dropin); err != nil {
		return err
	}
	for _, s := range had {
		// The model may also listen on local addresses, which the inventory does not name.
		if now, has := c.Value(s.flag); !has || strings.HasPrefix(s.flag, "listen-") && now != s.value {
			if err := c.Set(ctx, s.flag, s.value); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepOtherLines returns the model's drop-in without its commands; "" if the given one has all of that.
func keepOtherLines(model, given string) string {
	rest := strings.TrimSpace(execStart.ReplaceAllString(model, ""))
	lines := strings.Split(given, "\n")
	if slices.ContainsFunc(strings.Split(rest, "\n"), func(line string) bool { return !slices.Contains(lines, line) }) {
		return rest + "\n\n"
	}
	return ""
}
