package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/programtest"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// TestDocs types what the pages show, and compares every block of output. In a block, …
// means text that is left out: alone on a line for any lines, within a line for the rest of a
// word or a path. A block that begins with a comment with a file's name is that file.
func TestDocs(t *testing.T) {
	for page, commands := range map[string]int{"README.md": 5, "docs/how-to/guide.md": 5, "docs/playbooks.md": 7, "docs/reference/inventory.md": 0, "docs/how-to/backups.md": 0, "docs/how-to/changes.md": 6, "docs/how-to/testing.md": 3, "docs/how-to/cookbook.md": 5, "docs/how-to/patroni.md": 0} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			typePage(t, page, commands)
		})
	}
}

// typePage types the commands of one page, of which there must be at least this many.
func typePage(t *testing.T, document string, least int) {
	if testing.Short() {
		t.Skip("starts a sandbox and replaces a member")
	}
	text, err := os.ReadFile(filepath.Join("..", "..", document))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	exe := programtest.Program(t)
	// A new user's home, and nothing that the page does not give its reader.
	env := []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH"), "USER=reader"}
	run := func(args ...string) string {
		command := exec.Command(exe, args...)
		command.Env, command.Dir = env, dir
		out, _ := command.CombinedOutput() // some of the commands are meant to fail
		return string(out)
	}
	t.Cleanup(func() { run("sandbox", "down") })

	for _, block := range fenced(string(text), "hcl") {
		path := filepath.Join(dir, "block.hcl")
		if err := os.WriteFile(path, []byte(block), 0o644); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(block, "inventory ") || strings.HasPrefix(block, "# inventory.hcl\n") {
			if _, ds := inventory.Load(path, []byte(block)); len(ds) > 0 {
				t.Errorf("the inventory in %s: %v", document, ds)
			}
		} else if out := run("validate", path); !strings.Contains(out, "is valid") {
			t.Errorf("the playbook in %s:\n%s", document, out)
		}
		if out := run("fmt", "-check", path); out != "" {
			t.Errorf("the playbook in %s is not formatted:\n%s", document, out)
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	for _, block := range slices.Concat(fenced(string(text), "yaml"), fenced(string(text), "hcl"), fenced(string(text), "txtar")) {
		name, _, _ := strings.Cut(strings.TrimPrefix(block, "# "), "\n")
		if !strings.HasPrefix(block, "# ") {
			continue
		}
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(block), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	commands := 0
	for _, block := range fenced(string(text), "console") {
		for part := range strings.SplitSeq(strings.TrimPrefix(block, "$ "), "\n$ ") {
			line, want, _ := strings.Cut(part, "\n")
			words := strings.Fields(line)
			if words[0] != "etcdplay" {
				t.Fatalf("%s types %q", document, line)
			}
			commands++
			got := run(words[1:]...)
			if !matcher(want).MatchString(steadily(got)) {
				t.Errorf("$ %s\ngives\n%s\nand %s says\n%s", line, got, document, want)
			}
		}
	}
	if commands < least {
		t.Errorf("%s types %d commands", document, commands)
	}
}

// fenced returns the blocks of that language.
func fenced(text, language string) []string {
	var blocks []string
	for i, part := range strings.Split(text, "```") {
		if rest, ok := strings.CutPrefix(part, language+"\n"); ok && i%2 == 1 {
			blocks = append(blocks, rest)
		}
	}
	return blocks
}

// unsteady is what differs from one session to the next.
var unsteady = []struct {
	pattern *regexp.Regexp
	stands  string
}{
	{regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{4}`), "RUN"},
	{regexp.MustCompile(`127\.\d+\.\d+\.(\d)`), "ADDRESS.$1"},
	{regexp.MustCompile(`"[0-9a-f]{12,16}"`), `"MEMBER"`},
	{regexp.MustCompile(`\b\d+(\.\d+)?(ms|s)\b`), "TIME"},
	{regexp.MustCompile(`[ \t]+\n`), "\n"},
}

func steadily(text string) string {
	for _, u := range unsteady {
		text = u.pattern.ReplaceAllString(text, u.stands)
	}
	return strings.TrimSpace(text)
}

func matcher(want string) *regexp.Regexp {
	quoted := regexp.QuoteMeta(steadily(want))
	quoted = regexp.MustCompile(`(?m)^( *)…$`).ReplaceAllString(quoted, `(?s:.*?)`)
	return regexp.MustCompile(`\A` + strings.ReplaceAll(quoted, "…", `\S*`) + `\z`)
}
