package hcl_test

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/playbooks"
)

func TestTimeoutIsDefault(t *testing.T) {
	const fragment = "fragments/health-timeout.hcl"
	const released = `variable "health_timeout" {
  default     = "3m"
  description = "How long a member may take to catch up, and the cluster to be healthy."
}
`
	shipped, err := fs.ReadFile(playbooks.FS, "replace-member.hcl")
	if err != nil {
		t.Fatal(err)
	}
	copied := string(shipped)
	calling := func(with string) string {
		return "playbook \"c\" { language = 1 }\nvariable \"failed\" { type = host }\ninclude \"health-timeout\" {}\n" +
			"task \"playbook\" \"call\" {\n  source = \"replace-member\"\n  with = merge({ failed = var.failed }, { " + with + " })\n}\n"
	}
	passing := calling("health_timeout = var.health_timeout")
	for name, c := range map[string]struct {
		files []string // the playbook, then names and texts
		vars  []string
		want  bool
	}{
		"a copy":                    {files: []string{copied}, want: true},
		"the same value, given":     {files: []string{copied}, vars: []string{"health_timeout=3m"}},
		"a released fragment":       {files: []string{passing, fragment, released}, want: true},
		"saved on Windows":          {files: []string{passing, fragment, strings.ReplaceAll(released, "\n", "\r\n")}, want: true},
		"an edited default":         {files: []string{passing, fragment, strings.Replace(released, "3m", "1m", 1)}},
		"an extension":              {files: []string{sitePlaybook("replace-member", "")}, want: true},
		"a preset":                  {files: []string{sitePlaybook("replace-member", `presets { health_timeout = "3m" }`)}},
		"an override":               {files: []string{sitePlaybook("replace-member", `override "start" { timeout = "3m" }`)}},
		"a call":                    {files: []string{calling("")}, want: true},
		"a call with a value":       {files: []string{calling(`health_timeout = "3m"`)}},
		"a call with the default":   {files: []string{passing}, want: true},
		"a call with a given value": {files: []string{passing}, vars: []string{"health_timeout=1h"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := loadValid(t, append([]string{"main.hcl"}, c.files...)...)
			program := bindDemo(t, p, hcl.Values{Vars: append(c.vars, "failed=demo-etcd-2")})
			if first := program.Phases[0].Tasks[0]; first.Call != nil {
				args, _ := first.Args.Bind(&engine.Scope{})
				program, _ = first.Call.Bind(args.GetAttr("with"), nil)
			}
			if got := findTask(t, program, "start").TimeoutIsDefault; got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}
