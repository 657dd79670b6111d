package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/shell"

	"github.com/etcdplay/etcdplay/cmd/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// TestDocs types what the pages show, and compares every block of output. In a block, …
// means text that is left out: alone on a line for any lines, within a line for the rest of a
// word or a path. A block that begins with a comment with a file's name is that file, and one that
// begins with addToInventory is added to the inventory of the sandbox.
func TestDocs(t *testing.T) {
	for _, page := range typedPages {
		t.Run(page.path, func(t *testing.T) {
			t.Parallel()
			typePage(t, page)
		})
	}
}

// typedPage is a page of the manual that TestDocs follows.
type typedPage struct {
	path string
	// commands is the minimum number of commands in the page's console blocks.
	commands int
	// runShell also runs the page's sh blocks. Set it only if they need no real host and no terminal.
	runShell bool
}

var typedPages = []typedPage{
	{path: "README.md", commands: 6},
	{path: "docs/cluster.md", commands: 6},
	{path: "docs/jobs.md", commands: 8},
	{path: "docs/emergency.md", commands: 6},
	{path: "docs/playbooks.md", commands: 6},
	{path: "docs/how-to/backups.md", commands: 4},
	{path: "docs/how-to/certificates.md", commands: 8, runShell: true},
	{path: "docs/how-to/changes.md", commands: 7},
	{path: "docs/how-to/guide.md", commands: 1},
	{path: "docs/how-to/hooks.md", commands: 4},
	{path: "docs/how-to/members.md", commands: 3},
	{path: "docs/how-to/patroni.md"},
	{path: "docs/how-to/rehearsals.md", commands: 3},
	{path: "docs/how-to/restore.md", commands: 8},
	{path: "docs/how-to/salvage.md", commands: 4},
	{path: "docs/how-to/testing.md", commands: 1},
	{path: "docs/reference/inventory.md"},
}

const (
	addToInventory = "# add to inventory.hcl\n"
	// smallInventory takes the additions of a page that has no sandbox.
	smallInventory = "inventory { language = 1 }\ncluster \"a\" { members = [\"a\"] }\nhost \"a\" { address = \"127.0.0.1\" }\n"
)

// newUser has nothing that the page does not give.
type newUser struct {
	*testing.T
	exe, home string
}

// typePage follows one page from top to bottom.
func typePage(t *testing.T, page typedPage) {
	conntest.SkipSlow(t, "starts a sandbox and replaces a member")
	r := newUser{T: t, exe: programtest.Program(t), home: t.TempDir()}
	t.Cleanup(func() { r.run("sandbox", "down") })
	commands := 0
	for _, m := range regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```").FindAllStringSubmatch(readPage(t, page.path), -1) {
		language, block := m[1], m[2]
		if language == "hcl" {
			r.checkHCL(block)
		}
		if language == "sh" && page.runShell {
			r.runShell(block)
			continue
		}
		if language != "console" {
			r.save(block)
			continue
		}
		for part := range strings.SplitSeq(strings.TrimPrefix(block, "$ "), "\n$ ") {
			line, want, _ := strings.Cut(part, "\n")
			words, err := shell.Fields(line, nil)
			if err != nil || words[0] != "etcdplay" {
				t.Fatalf("%s types %q: %v", page.path, line, err)
			}
			commands++
			// A failure must be shown, so that … cannot hide it.
			got, err := r.run(words[1:]...)
			isShown := strings.Contains(want, "Error: ") || strings.Contains(want, "is at risk")
			if !matcher(want).MatchString(steadily(got)) || err != nil && !isShown {
				t.Fatalf("$ %s\ngives (%v)\n%s\nand %s says\n%s", line, err, got, page.path, want)
			}
		}
	}
	if commands < page.commands {
		t.Errorf("%s types %d commands", page.path, commands)
	}
}

func (r newUser) run(args ...string) (string, error) {
	return r.execute(r.exe, args...)
}

// runShell runs a block of shell commands, all of which must succeed.
func (r newUser) runShell(block string) {
	out, err := r.execute("sh", "-ec", block)
	if err != nil {
		r.Fatalf("%s\ngives (%v)\n%s", block, err, out)
	}
}

func (r newUser) execute(binary string, args ...string) (string, error) {
	command := exec.Command(binary, args...)
	command.Env, command.Dir = []string{"HOME=" + r.home, "PATH=" + os.Getenv("PATH"), "USER=reader"}, r.home
	out, err := command.CombinedOutput()
	return string(out), err
}

// checkHCL holds that a block is valid and formatted.
func (r newUser) checkHCL(block string) {
	path := filepath.Join(r.TempDir(), "block.hcl")
	r.write(path, block)
	if out, _ := r.run("fmt", "--check", path); out != "" {
		r.Errorf("this is not formatted:\n%s\n%s", block, out)
	}
	if strings.HasPrefix(block, addToInventory) {
		block = smallInventory + block
	}
	if regexp.MustCompile(`(?m)^inventory \{`).MatchString(block) {
		if _, ds := inventory.Load(path, []byte(block)); len(ds) > 0 {
			r.Errorf("%s\n%v", block, ds)
		}
	} else if out, _ := r.run("validate", path); !strings.Contains(out, "is valid") {
		r.Errorf("%s\n%s", block, out)
	}
}

// save puts a block where its first line says.
func (r newUser) save(block string) {
	if strings.HasPrefix(block, addToInventory) {
		path := filepath.Join(r.home, ".local/state/etcdplay/sandboxes/demo/inventory.hcl")
		if text, err := os.ReadFile(path); err == nil { // else the page has no sandbox
			r.write(path, string(text)+block)
		}
	} else if rest, ok := strings.CutPrefix(block, "# "); ok {
		name, _, _ := strings.Cut(rest, "\n")
		r.write(filepath.Join(r.home, name), block)
	}
}

func (r newUser) write(path, text string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		r.Fatal(err)
	}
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
