package cli

import (
	"encoding/pem"
	"errors"
	"flag"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// hugeArgs is the variable that makes TestHugeFiles the program, with these arguments.
const hugeArgs = "ETCDPLAY_TEST_HUGE"

// huge is the large file. Only etcdplay test asks for an extension.
const huge = "huge.txtar"

// takesAnySize are the flags whose file is written, or may be large.
var takesAnySize = []string{"export", "html", "junit", "out", "snapshot", "textfile"}

// besides has what a command or a flag needs before the file is read.
var besides = map[string]string{
	"check --cacert": "URL", "check --cert": "URL --key small", "check --key": "URL --cert small",
	"check --etcd-password-file": "URL --etcd-user root", "check --identity": "ssh://root@127.0.0.1:1",
	"init": "URL", "init --cert": "--key small", "init --key": "--cert small",
	"init --etcd-password-file": "--etcd-user root",
	"approve":                   "--yes", "run": "--yes", "schedule": "--dry-run --on a", "fleet run": "--yes", "keys": "ls",
	"salvage": "data -o new.db", "purge": "20261122T095500Z-0a1b --yes",
}

// hugeCommands returns a command line for each argument and flag of cmd and its subcommands that takes
// a small file, by the words in their help.
func hugeCommands(cmd *cobra.Command) (lines []string) {
	name := strings.TrimPrefix(cmd.CommandPath(), "etcdplay ")
	usual := ""
	if words := regexp.MustCompile(`\b(PLAYBOOK|PLAN|FILE|INVENTORY)\b`).FindAllString(cmd.Use, -1); len(words) > 0 {
		lines = append(lines, name+" "+huge+" "+besides[name])
		usual = map[string]string{"PLAYBOOK": "small.hcl", "PLAN": "plan.json", "FILE": "small.txtar"}[words[0]]
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if word, _ := pflag.UnquoteUsage(f); strings.Contains(word, "FILE") && !slices.Contains(takesAnySize, f.Name) {
			option := "--" + f.Name
			if name == "init" && f.Name == "inventory" { // which takes no URL
				lines = append(lines, "init --update --inventory "+huge)
				return
			}
			lines = append(lines, strings.Join([]string{name, usual, option, huge, besides[name], besides[name+" "+option]}, " "))
		}
	})
	for _, sub := range cmd.Commands() {
		lines = append(lines, hugeCommands(sub)...)
	}
	return lines
}

// TestHugeFiles gives a file of 8 GiB to each argument and flag that takes a small one, with 1 GiB of memory.
func TestHugeFiles(t *testing.T) {
	if args := os.Getenv(hugeArgs); args != "" {
		if flag.NArg() > 0 { // the program has started itself, as for a sandbox
			os.Exit(runs.ExitFailed)
		}
		os.Exit(run(Options{}, strings.Fields(args), os.Stdin, os.Stdout, os.Stderr, os.Environ()))
	}
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has the limit on memory")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir, server := t.TempDir(), httptest.NewTLSServer(nil)
	defer server.Close()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	plan, err := os.ReadFile(filepath.Join("..", "..", "..", "engine", "planfile", "testdata", "format-1.json"))
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		huge: "", "small": string(certificate), "small.txtar": "", "plan.json": string(plan),
		"small.hcl": "playbook \"small\" {\n  language = 1\n}\ntask \"assert\" \"a\" {\n  condition = true\n  error_message = \"No.\"\n}\n",
		"inventory.hcl": "inventory {\n  language = 1\n}\nconnection \"sandbox\" {\n  dir = \"none\"\n}\n" +
			"cluster \"c\" {\n  members = [\"a\"]\n}\nhost \"a\" {\n  address = \"127.0.0.1\"\n}\n",
	} {
		path := filepath.Join(dir, name)
		err := os.WriteFile(path, []byte(text), 0o600)
		if name == huge {
			err = errors.Join(err, os.Truncate(path, 8<<30))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	lines := hugeCommands(rootCommand(console.New(nil, nil, io.Discard, io.Discard, nil)))
	if len(lines) < 40 {
		t.Errorf("there are only %d command lines", len(lines))
	}
	for _, line := range lines {
		line = strings.Join(strings.Fields(line), " ")
		t.Run(line, func(t *testing.T) {
			limit := "ulimit -d 1048576; "
			if hasRaceDetector() { // which reserves much more
				limit = ""
			}
			cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", limit+`exec "$0" -test.run='^TestHugeFiles$'`, self)
			cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, hugeArgs + "=" + strings.ReplaceAll(line, "URL", server.URL)}
			out, _ := cmd.CombinedOutput() // the exit code is checked
			text, want := strings.Join(strings.Fields(string(out)), " "), huge+`: it is too large \(8\.0 GiB\): the limit for .* MiB`
			if line == "reproduce "+huge { // a bug report is unpacked while it is read
				want = "not a bug report"
			}
			if code := cmd.ProcessState.ExitCode(); code != runs.ExitInput || !regexp.MustCompile(want).MatchString(text) {
				t.Errorf("got exit code %d and %.500s\nIf the command needs more to get to the file, add that to besides.", code, text)
			}
		})
	}
}

func hasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
