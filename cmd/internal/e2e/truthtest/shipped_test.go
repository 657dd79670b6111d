package truthtest

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// shippedPlaybook returns a playbook that comes with the program, with generated variables that
// suit the cluster.
func (g *generator) shippedPlaybook() playbook {
	member := pick(g, g.members...)
	all := []func() (string, []string){
		func() (string, []string) {
			return "restart-member", []string{"member=" + member, "allow_downtime=true"}
		},
		func() (string, []string) { return "rolling-restart", []string{"allow_downtime=true"} },
		func() (string, []string) {
			return "configure", []string{pick(g, `set={"snapshot-count"="20000"}`, `set={"quota-backend-bytes"="4GiB"}`, `set={"snapshot-count"=""}`), "allow_downtime=true"}
		},
		func() (string, []string) {
			return "configure-member", []string{"member=" + member, pick(g, `set={"snapshot-count"="30000"}`, `set={"heartbeat-interval"="110"}`), "allow_downtime=true"}
		},
		func() (string, []string) {
			return "move-leader", pick(g, nil, []string{"to=" + member}, []string{"from=" + member})
		},
		func() (string, []string) {
			return "defrag", pick(g, nil, []string{"min_free=0"}, []string{"min_free=0", "offline=true"})
		},
		func() (string, []string) { return "free-space", nil },
		func() (string, []string) {
			return "snapshot-v3", pick(g, nil, []string{"try=false"}, []string{"node=" + member})
		},
		func() (string, []string) { return "upgrade-check", []string{"to=" + pick(g, "3.6.18", "3.7.5")} },
		func() (string, []string) { return "promote-member", nil },
	}
	if len(g.spares) > 0 && len(g.down) == 0 && len(g.members) > 2 {
		all = append(all, func() (string, []string) { return "scale", []string{"new=" + g.spares[0], "set_old_data_aside=true"} })
	}
	if len(g.down) > 0 {
		all = append(all, func() (string, []string) {
			return "replace-member", []string{"failed=" + g.down[0], "set_old_data_aside=true"}
		})
	}
	if len(g.members) > 3 {
		all = append(all, func() (string, []string) { return "remove-member", []string{"member=" + member} })
	}
	name, vars := pick(g, all...)()
	if _, has := programtest.Variables(name)["health_timeout"]; has {
		vars = append(vars, "health_timeout=15s")
	}
	return playbook{file: shipped + name + ".hcl", vars: vars}
}

// sitePlaybook returns a playbook that extends one that comes with the program: with presets, a
// task before or after one of the base, a changed and a dropped one.
func (g *generator) sitePlaybook() playbook {
	base := pick(g, "restart-member", "configure-member")
	file := g.name + ".hcl"
	g.writef("playbook \"site-%s\" {\n  language = 1\n\n  extends %q {\n    version = \"~> 1.0\"\n  }\n}\n", g.name, base)
	if g.IntN(2) == 0 {
		g.writef("\npresets {\n  allow_downtime = true\n}\n")
	}
	beside := pick(g, "before_health", "hand_over", "restart", "after")
	for i := range 1 + g.IntN(2) {
		g.writef("\ntask \"file\" \"note%d\" {\n  %s = task.%s\n  on = var.member\n  path = \"/srv/a/%d\"\n  content = %s\n}\n",
			i, pick(g, "before", "after"), beside, 1+g.IntN(3), g.text())
	}
	if g.IntN(2) == 0 {
		g.writef("\noverride \"restart\" {\n  timeout = \"90s\"\n}\n")
	}
	if g.IntN(2) == 0 {
		g.writef("\ndrop \"hand_over\" {\n  reason = \"Another member leads.\"\n}\n")
	}
	g.files[file] = g.b.String()
	vars := []string{"member=" + pick(g, g.members...), "health_timeout=15s"}
	if base == "configure-member" {
		vars = append(vars, fmt.Sprintf(`set={"snapshot-count"="%d000"}`, 10+g.IntN(3)))
	}
	if !strings.Contains(g.files[file], "presets") {
		vars = append(vars, "allow_downtime=true")
	}
	return playbook{file: file, vars: vars, files: g.files}
}
