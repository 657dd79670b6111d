package configure

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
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
	return strings.Contains(plans.ValueOr(a.Dropin, ""), "--"+flag+"=")
}

// putDropin replaces the copy of the model's drop-in by the given one. All else that the model has stays, such
// as its quota or the tag of its image. So does the whole copy if the model starts etcd in another way,
// which whyNot then says.
func (a args) putDropin(ctx context.Context, cluster engine.Cluster, c *etcdunit.Configuration) (whyNot string, err error) {
	files, err := c.Files(ctx)
	i := slices.IndexFunc(files, func(f etcdunit.File) bool { return strings.HasSuffix(f.Path, ".d/"+dropinOf(cluster)) })
	switch {
	case a.Dropin == nil || err != nil:
		return "", err
	case i < 0:
		return "has no drop-in " + dropinOf(cluster), nil
	case readsFile(c):
		return "has its settings in a configuration file", nil
	case findCommand(files[i].After) != findCommand(*a.Dropin):
		return "starts another command than the template does", nil
	}
	var had []setting
	for _, flag := range c.Flags() {
		if _, isVariable := c.Start().Env[etcdunit.VariableOf(flag)]; isVariable && a.dropinSets(flag) {
			return "sets " + etcdunit.VariableOf(flag) + ", which the template sets as a flag", nil // etcd refuses a flag beside its variable
		}
		value, _ := c.Value(flag)
		had = append(had, setting{flag, value})
	}
	if err := c.Put(ctx, files[i].Path, keepOtherLines(files[i].After, *a.Dropin)+*a.Dropin, etcdunit.Dropin); err != nil {
		return "", err
	}
	for _, s := range had {
		// The model may also listen on local addresses, which the inventory does not name.
		if now, has := c.Value(s.flag); !has || strings.HasPrefix(s.flag, "listen-") && now != s.value {
			if err := c.Set(ctx, s.flag, s.value); err != nil {
				return "", err
			}
		}
	}
	return "", nil
}

// explainUnusedDropin says why a host does not get the given drop-in, and how to force it; nil if it does.
func explainUnusedDropin(p engine.Planning, a args, s state) map[string]string {
	why := "The host has etcd settings of its own, so only those of the membership are changed."
	switch {
	case a.Dropin == nil && !p.Unknown["dropin"], s.Problem != "", s.Like != "" && s.unlikeDropin == "":
		return nil
	case a.Bootstraps && s.unlikeDropin == "":
		return nil
	case a.Bootstraps:
		why = "The host " + s.unlikeDropin + "."
	case !p.Observed:
		why = "The exception is a host without etcd settings of its own, which is known only during the run."
	case s.Like != "":
		why = "The host gets the files of " + s.Like + ", which " + s.unlikeDropin + "."
	}
	how := `a task "systemd_dropin" with name = cluster.dropin and content = templatefile(…)`
	if p.Cluster.Layout == "debian" {
		how = `a task "file" with path = cluster.env_file and content = templatefile(…), for a template of that environment file`
	}
	task := p.Address[strings.LastIndex(p.Address, "/")+1:]
	return map[string]string{"dropin": why + " To force your template, write the whole file: after " + task + ", add " + how + "."}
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
