package scripttest

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

const valuesPlaybook = `playbook "values" { language = 1 }
variable "name" { type = string }
variable "text" { type = string }
variable "secrets" {
  type      = map(string)
  sensitive = true
}
task "etcd_key" "key" {
  key   = "/${var.name}/${var.text}"
  value = var.text
}
task "etcd_user" "user" {
  name     = var.name
  password = var.secrets["user"]
}
task "file" "file" {
  on      = cluster.members[0]
  path    = "/etc/${var.name}"
  content = "${var.text}${file("copied")}"
}
task "etcd_configure" "setting" {
  on       = cluster.members[0]
  settings = { "distributed-tracing-service-name" = var.text }
}
task "systemd_unit" "restart" {
  on             = cluster.members[0]
  state          = "restarted"
  allow_downtime = true
}
`

const copiedText = "cafe\u0301 \u212b\r\n"

var awkwardParts = []string{
	" ", ", ", ",", "=", ";", "%h", "%20", "%", "$x", "${x}", "$$", "\\", `"`, "'", "#", "007", "1-2", "é", "日本", "{", "]", "\t",
	"e\u0301", "\u212b", "\xe9", "word", "word", "word",
}

// valuesBox is a sandbox with one member.
type valuesBox struct {
	*testing.T
	dir    string
	client *clientv3.Client
}

// TestAwkwardValues gives drawn text in each way to a key, a password, a file and a setting. The text must arrive
// byte for byte, or be refused before any change.
func TestAwkwardValues(t *testing.T) {
	conntest.SkipSlow(t, "starts etcd")
	b := startValuesBox(t)
	draw := rand.New(rand.NewChaCha8([32]byte([]byte(conn.HashText(sample.Seed())))))
	passwords := map[string]string{}
	const rounds = 32
	for i := range rounds {
		text := ""
		for range 1 + draw.IntN(3) {
			text += awkwardParts[draw.IntN(len(awkwardParts))]
		}
		name, way := fmt.Sprint("round", i), []string{"--var", "environment", "file", "saved plan"}[i%4]
		password := "Zq9x" + text
		code, out := b.give(way, name, text, password)
		t.Logf("%+q by %s: exit code %d", text, way, code)
		if strings.Contains(out, "Zq9x") {
			t.Errorf("%+q by %s: the output has the password:\n%s", text, way, out)
		}
		if code == 0 {
			b.checkArrived(name, text)
			passwords[name] = password
		} else if keys := b.readKeys(name); strings.Contains(out, "\nRun ") || len(keys) > 0 {
			t.Fatalf("%+q by %s: exit code %d with the keys %q:\n%s", text, way, code, keys, out)
		}
	}
	if len(passwords) < rounds/4 {
		t.Errorf("only %d of %d values were accepted", len(passwords), rounds)
	}
	b.checkPasswords(passwords)
}

// TestComputedEmptyList calls a job that refuses an empty list from a person.
func TestComputedEmptyList(t *testing.T) {
	conntest.SkipSlow(t, "starts etcd")
	b := startValuesBox(t)
	b.write("caller.hcl", `playbook "caller" { language = 1 }
task "playbook" "defrag" {
  source = "defrag.hcl"
  with   = { members = [for h in cluster.members : h if false] }
}
`)
	if code, out := b.etcdplay(nil, "run", "--yes", "caller.hcl", "-i", "box/inventory.hcl"); code != 0 {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}

func startValuesBox(t *testing.T) valuesBox {
	b := valuesBox{T: t, dir: t.TempDir()}
	t.Cleanup(func() { b.etcdplay(nil, "sandbox", "down", "--dir", "box") })
	if code, out := b.etcdplay(nil, "sandbox", "up", "--dir", "box", "--members", "1", "--spares", "0"); code != 0 {
		t.Fatal(out)
	}
	b.write("values.hcl", valuesPlaybook)
	b.write("copied", copiedText)
	url := regexp.MustCompile(`http://[0-9.]+:2379`).FindString(b.read("box/inventory.hcl"))
	var err error
	if b.client, err = clientv3.New(clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop()}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.client.Close() })
	return b
}

// give runs the playbook. The secret comes from the environment wherever the way cannot hold it.
func (b valuesBox) give(way, name, text, password string) (code int, out string) {
	args := []string{"values.hcl", "-i", "box/inventory.hcl", "--var", "name=" + name}
	env := []string{"ETCDPLAY_VAR_secrets=user=" + password}
	switch way {
	case "--var":
		env, args = nil, append(args, "--var", "text="+text, "--var", "secrets=user="+password)
	case "environment":
		env = append(env, "ETCDPLAY_VAR_text="+text)
	case "file":
		quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "${", "$${", "%{", "%%{")
		b.write("vars.hcl", fmt.Sprintf("text = \"%s\"\nsecrets = { user = \"%s\" }\n", quote.Replace(text), quote.Replace(password)))
		env, args = nil, append(args, "--vars-file", "vars.hcl")
	case "saved plan":
		if code, out = b.etcdplay(env, append([]string{"plan", "-o", name + ".json", "--var", "text=" + text}, args...)...); code != 0 {
			return code, out
		}
		args = []string{name + ".json"}
	}
	return b.etcdplay(env, append([]string{"run", "--yes"}, args...)...)
}

func (b valuesBox) checkArrived(name, text string) {
	if got, want := b.readKeys(name), "/"+name+"/"+text+"="+text; len(got) != 1 || got[0] != want {
		b.Errorf("got the keys %+q, want %+q", got, want)
	}
	if got := b.read("box/hosts/demo-etcd-1/etc/" + name); got != text+copiedText {
		b.Errorf("got the file %+q, want %+q", got, text+copiedText)
	}
	processes, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, file := range processes {
		argv, _ := os.ReadFile(file) // the process may have ended
		isMember := bytes.Contains(argv, []byte(b.client.Endpoints()[0]))
		if isMember && bytes.Contains(argv, []byte("\x00--distributed-tracing-service-name="+text+"\x00")) {
			return
		}
	}
	b.Errorf("etcd has not got the setting %+q", text)
}

// checkPasswords turns authentication on, since etcd compares no password before.
func (b valuesBox) checkPasswords(passwords map[string]string) {
	ctx := b.Context()
	_, errAdd := b.client.UserAdd(ctx, "root", "root")
	_, errGrant := b.client.UserGrantRole(ctx, "root", "root")
	_, errEnable := b.client.AuthEnable(ctx)
	if err := errors.Join(errAdd, errGrant, errEnable); err != nil {
		b.Fatal(err)
	}
	for user, password := range passwords {
		if _, err := b.client.Authenticate(ctx, user, password); err != nil {
			b.Errorf("the password %+q: %v", password, err)
		}
	}
}

func (b valuesBox) readKeys(name string) (pairs []string) {
	found, err := b.client.Get(b.Context(), "/"+name+"/", clientv3.WithPrefix())
	if err != nil {
		b.Fatal(err)
	}
	for _, kv := range found.Kvs {
		pairs = append(pairs, string(kv.Key)+"="+string(kv.Value))
	}
	return pairs
}

func (b valuesBox) etcdplay(env []string, args ...string) (code int, out string) {
	cmd := exec.Command(programtest.Program(b), args...)
	cmd.Dir, cmd.Env = b.dir, append(append(os.Environ(), "XDG_STATE_HOME="+filepath.Join(b.dir, "state")), env...)
	printed, _ := cmd.CombinedOutput() // the exit code has the error
	return cmd.ProcessState.ExitCode(), string(printed)
}

func (b valuesBox) write(name, text string) {
	if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o600); err != nil {
		b.Fatal(err)
	}
}

func (b valuesBox) read(name string) string {
	text, err := os.ReadFile(filepath.Join(b.dir, name))
	if err != nil {
		b.Fatal(err)
	}
	return string(text)
}
