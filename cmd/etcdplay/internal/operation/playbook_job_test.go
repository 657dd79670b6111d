package operation

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/playbooks"
)

const jobInventory = `inventory {
  language = 1
}
connection "none" {}
cluster "c" {
  unit    = "etcd.service"
  members = ["a", "b", "c"]
}
host "a" { address = "127.0.0.2" }
host "b" { address = "127.0.0.3" }
host "c" { address = "127.0.0.4" }
host "spare" { address = "127.0.0.5" }
backup "here" { directory = "/backups" }
`

// jobOf returns the job of a site's playbook, in a directory that also has copies of all shipped files.
func jobOf(t *testing.T, dir, text, vars string) jobs.Job {
	t.Helper()
	playbook, inventory := filepath.Join(dir, "ours.hcl"), filepath.Join(dir, "inventory.hcl")
	cluster := jobInventory
	if strings.Contains(text, `task "etcd2_`) {
		cluster = strings.Replace(cluster, "  unit ", "  api = 2\n  unit ", 1)
	}
	for file, content := range map[string]string{playbook: text, inventory: cluster} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := site.New([]string{"XDG_STATE_HOME=" + dir}, noView{})
	b, err := Bind(s, Source{Playbook: playbook, Inventory: inventory, Vars: strings.Fields(vars)})
	if err != nil {
		t.Fatalf("%s %s: %v", strings.SplitN(text, "\n", 2)[0], vars, err)
	}
	defer b.Close()
	return findJob(b.Program)
}

// TestCopiesHaveTheJobOfTheirOriginal also holds that check, which knows only the names of the playbooks that it
// advises, agrees with the plan.
func TestCopiesHaveTheJobOfTheirOriginal(t *testing.T) {
	uses := map[string][]string{
		"authority-member":      {"member=a files=/ca.pem ca_file=/new.pem"},
		"certificates-member":   {"member=a files=/a.pem wanted=[]"},
		"change-address":        {"hosts=a"},
		"change-address-member": {"member=a id=1"},
		"clear-package":         {"hosts=spare"},
		"configure":             {"set=pre-vote=true"},
		"configure-member":      {"member=a set=pre-vote=true"},
		"defrag-member":         {"id=1"},
		"disarm-alarm":          {"alarm=NOSPACE"},
		"downgrade":             {"to=3.5.35"},
		"enable-jwt":            {"key=/key.pem ttl=5m"},
		"enable-tls-member":     {"member=a"},
		"first-certificates":    {"hosts=spare"},
		"force-new-cluster-v2":  {"survivor=a"},
		"join-member":           {"new=a", "new=spare"},
		"join-member-v2":        {"new=spare"},
		"leave-member":          {"id=1", "id=1 host=a"},
		"move-cluster":          {"to=spare"},
		"move-data":             {"to=/mnt/etcd"},
		"move-data-member":      {"member=a to=/mnt/etcd"},
		"provision-member":      {"new=spare directory=/out"},
		"purge":                 {"old=a:/var/lib/etcd.replaced-20260101T000000Z-abcd"},
		"reboot-member":         {"member=a"},
		"remove-member":         {"member=a", "member=a lost=true", "id=1"},
		"replace-member": {
			"failed=a", "failed=a even_if_healthy=true",
			"failed=a replacement=spare", "failed=a replacement=spare even_if_healthy=true",
		},
		"match-version":   {"hosts=spare"},
		"prepare-host":    {"hosts=spare"},
		"restart-member":  {"member=a"},
		"restore-keys":    {"prefix=/a"},
		"rotate-ca":       {"ca_file=/ca.pem"},
		"scale":           {"new=spare", "new=a"},
		"schedule":        {"name=etcdplay-nightly program=/bin/etcdplay"},
		"start-member":    {"hosts=a"},
		"stop-member":     {"hosts=a"},
		"stop-stray":      {"hosts=spare"},
		"undo-restore":    {"run=20260101-000000-abcd"},
		"upgrade":         {"to=3.6.16"},
		"upgrade-check":   {"to=3.6.16"},
		"upgrade-member":  {"member=a to=3.6.16"},
		"upgrade-release": {"to=3.6.16"},
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, playbooks.FS); err != nil {
		t.Fatal(err)
	}
	for _, file := range site.ShippedPlaybooks() {
		name := strings.TrimSuffix(file, ".hcl")
		text, err := fs.ReadFile(playbooks.FS, file)
		if err != nil {
			t.Fatal(err)
		}
		if uses[name] == nil {
			uses[name] = []string{""}
		}
		for _, use := range uses[name] {
			t.Run(name+" "+use, func(t *testing.T) {
				vars := map[string]string{}
				for v := range strings.FieldsSeq(use) {
					key, value, _ := strings.Cut(v, "=")
					vars[key] = value
				}
				copied := strings.Replace(string(text), `playbook "`+name+`"`, `playbook "ours"`, 1)
				if got, want := jobOf(t, dir, copied, use), jobs.Find(name, vars, []string{"a", "b", "c"}); got != want {
					t.Errorf("got the job %q, want %q", got, want)
				}
			})
		}
	}
}

func TestJobsOfOwnPlaybooks(t *testing.T) {
	const optionalRestart = `variable "restart" { default = false }
task "systemd_unit" "a" {
  when  = var.restart
  on    = host.a
  state = "restarted"
}`
	restartOf := func(unit string) string {
		return "task \"systemd_unit\" \"a\" {\n on = host.a\n unit = \"" + unit + "\"\n state = \"restarted\"\n}"
	}
	call := func(source, with string) string {
		return "task \"playbook\" \"a\" {\n source = \"" + source + "\"\n with = { " + with + " }\n}"
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, playbooks.FS); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		tasks, vars string
		want        jobs.Job
	}{
		"only the name of upgrade":  {`task "etcd_health" "a" {}`, "", jobs.NoJob},
		"a restart":                 {optionalRestart, "restart=true", jobs.Restart},
		"a restart that is skipped": {optionalRestart, "", jobs.NoJob},
		"etcd's unit by name":       {restartOf("etcd.service"), "", jobs.Restart},
		"another unit":              {restartOf("patroni.service"), "", jobs.NoJob},
		"a call of upgrade":         {call("upgrade.hcl", `to = "3.6"`), "", jobs.Upgrade},
		"a call for a new host":     {call("replace-member.hcl", "failed = host.a, replacement = host.spare"), "", jobs.ReplaceNode},
		"a call for the same host":  {call("replace-member.hcl", "failed = host.a"), "", jobs.Replace},
		"a call for a lost host":    {call("remove-member.hcl", "member = [host.a], lost = true"), "", jobs.NoJob},
	} {
		if got := jobOf(t, dir, "playbook \"upgrade\" {\n  language = 1\n}\n"+test.tasks+"\n", test.vars); got != test.want {
			t.Errorf("%s: got the job %q, want %q", name, got, test.want)
		}
	}
}
