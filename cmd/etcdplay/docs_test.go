package main

import (
	"errors"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// TestDocs types what the pages show, and compares every block of output. In a block, …
// means text that is left out: alone on a line for any lines, within a line for the rest of a
// word or a path. A block that begins with a comment with a file's name is that file, and one that
// begins with addToInventory is added to the inventory of the sandbox. One that begins with excerptOf quotes
// a file of the repository. typeBlock describes answers, Ctrl-C and the second terminal.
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
	// inCheckout gives the reader the directory playbooks.
	inCheckout bool
}

var typedPages = []typedPage{
	{path: "README.md", commands: 5, inCheckout: true},
	{path: tutorial, commands: 19},
	{path: "docs/cluster.md", commands: 6},
	{path: "docs/apply.md", commands: 3},
	{path: "docs/jobs.md", commands: 8},
	{path: "docs/emergency.md", commands: 6},
	{path: "docs/playbooks.md", commands: 6},
	{path: "docs/how-to/backups.md", commands: 4},
	{path: "docs/how-to/certificates.md", commands: 8, runShell: true},
	{path: "docs/how-to/changes.md", commands: 7},
	{path: "docs/how-to/guide.md", commands: 1},
	{path: "docs/how-to/hooks.md", commands: 4},
	{path: "docs/how-to/members.md"},
	{path: "docs/how-to/patroni.md"},
	{path: "docs/how-to/rehearsals.md", commands: 3},
	{path: "docs/how-to/restore.md", commands: 8},
	{path: "docs/how-to/runbooks.md", commands: 1},
	{path: "docs/how-to/salvage.md", commands: 4},
	{path: "docs/how-to/testing.md", commands: 1},
	{path: "docs/reference/inventory.md"},
}

const (
	tutorial       = "docs/tutorial.md"
	excerptOf      = "# from "
	addToInventory = "# add to inventory.hcl\n"
	// changeInInventory begins arguments of the sandbox's cluster block, each on one line.
	changeInInventory = "# change in inventory.hcl\n"
	sandboxInventory  = ".local/state/etcdplay/sandboxes/demo/inventory.hcl"
	// smallInventory takes the additions of a page that has no sandbox.
	smallInventory = "inventory { language = 1 }\ncluster \"a\" { members = [\"a\"] }\nhost \"a\" { address = \"127.0.0.1\" }\n"
)

// newUser has nothing that the page does not give.
type newUser struct {
	*testing.T
	exe, home string
	second    *typedCommand // what runs in the second terminal
}

// typePage follows one page from top to bottom.
func typePage(t *testing.T, page typedPage) {
	conntest.SkipSlow(t, "starts a sandbox and replaces a member")
	r := &newUser{T: t, exe: programtest.Program(t), home: t.TempDir()}
	t.Cleanup(func() { r.run("sandbox", "down") })
	r.prepare(page)
	commands := 0
	for language, block := range readBlocks(t, page.path) {
		switch {
		case language == "console":
			commands += r.typeBlock(block)
		case language == "sh" && page.runShell:
			r.runShell(block)
		case strings.HasPrefix(block, excerptOf):
			checkExcerpt(t, block)
		case strings.HasPrefix(block, changeInInventory):
			r.changeInventory(strings.TrimPrefix(block, changeInInventory))
		case language == "hcl":
			r.checkHCL(block)
			r.save(block)
		default:
			r.save(block)
		}
	}
	if commands < page.commands {
		t.Errorf("%s types %d commands", page.path, commands)
	}
}

// TestExamplesShowOutput holds that each example shows something to look for, and that TestDocs types it.
func TestExamplesShowOutput(t *testing.T) {
	for _, page := range gitLines(t, "ls-files", "README.md", "docs/*.md") {
		isTyped := slices.ContainsFunc(typedPages, func(p typedPage) bool { return p.path == page })
		for language, block := range readBlocks(t, page) {
			if language != "console" {
				continue
			}
			if !isTyped {
				t.Errorf("%s has a console block, but is not in typedPages", page)
			}
			for line, output := range splitCommands(block) {
				isHidden := strings.Contains(output, "…") && strings.Trim(output, "… \n") == ""
				if isHidden && !strings.HasPrefix(line, "etcdplay sandbox ") {
					t.Errorf("%s: the output of %q is only …; show the lines that the reader should look for", page, line)
				}
			}
		}
	}
}

// readBlocks yields the language and the text of each fenced block of a page.
func readBlocks(t *testing.T, page string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, m := range regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```").FindAllStringSubmatch(readPage(t, page), -1) {
			if !yield(m[1], m[2]) {
				return
			}
		}
	}
}

// prepare gives the reader the files that a page takes from elsewhere.
func (r *newUser) prepare(page typedPage) {
	if page.inCheckout {
		if err := os.CopyFS(filepath.Join(r.home, "playbooks"), os.DirFS(filepath.Join(repository, "playbooks"))); err != nil {
			r.Fatal(err)
		}
	}
	if strings.Contains(readPage(r.T, page.path), "`etcd-ca-2` instead of each `etcd-ca`") {
		recipe := regexp.MustCompile(`(?m)^    mkdir .*\n    openssl .*`).FindString(readPage(r.T, "docs/how-to/install.md"))
		r.runShell(strings.ReplaceAll(recipe, "etcd-ca", "etcd-ca-2"))
	}
	if strings.Contains(readPage(r.T, page.path), "tutorial.md#write-keys") {
		for _, block := range readBlocks(r.T, tutorial) {
			if strings.HasPrefix(block, "# put.hcl\n") {
				r.save(block)
			}
		}
	}
}

// checkExcerpt holds that the file which a block names has the block's lines.
func checkExcerpt(t *testing.T, block string) {
	file, lines, _ := strings.Cut(strings.TrimPrefix(block, excerptOf), "\n")
	if !matches("…\n"+lines+"…", readPage(t, file)) {
		t.Errorf("%s does not have\n%s", file, lines)
	}
}

func (r *newUser) run(args ...string) (string, error) {
	return r.execute(r.exe, args...)
}

// runShell runs a block of shell commands, all of which must succeed.
func (r *newUser) runShell(block string) {
	out, err := r.execute("sh", "-ec", block)
	if err != nil {
		r.Fatalf("%s\ngives (%v)\n%s", block, err, out)
	}
}

func (r *newUser) execute(binary string, args ...string) (string, error) {
	out, err := r.command(binary, args...).CombinedOutput()
	return string(out), err
}

func (r *newUser) command(binary string, args ...string) *exec.Cmd {
	command := exec.Command(binary, args...)
	command.Env, command.Dir = []string{"HOME=" + r.home, "PATH=" + os.Getenv("PATH"), "USER=reader", "ETCDPLAY_PROGRESS=off"}, r.home
	return command
}

// checkHCL holds that a block is valid and formatted.
func (r *newUser) checkHCL(block string) {
	path := filepath.Join(r.TempDir(), "block.hcl")
	r.write(path, block)
	templates, _ := filepath.Glob(filepath.Join(r.home, "*.tmpl")) // the pattern is valid
	for _, template := range templates {
		if err := os.Link(template, filepath.Join(filepath.Dir(path), filepath.Base(template))); err != nil {
			r.Fatal(err)
		}
	}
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

// changeInventory writes arguments into the cluster block, in the place of those with the same names.
func (r *newUser) changeInventory(arguments string) {
	path := filepath.Join(r.home, sandboxInventory)
	text, err := os.ReadFile(path)
	if err != nil {
		r.Fatal(err)
	}
	for line := range strings.Lines(arguments) {
		text = regexp.MustCompile(`(?m)^  `+strings.Fields(line)[0]+` +=.*\n`).ReplaceAll(text, nil)
		text = regexp.MustCompile(`(?m)^cluster .*\n`).ReplaceAll(text, []byte("$0  "+line))
	}
	r.write(path, string(text))
}

// save puts a block where its first line says.
func (r *newUser) save(block string) {
	if strings.HasPrefix(block, addToInventory) {
		path := filepath.Join(r.home, sandboxInventory)
		if text, err := os.ReadFile(path); err == nil { // else the page has no sandbox
			r.write(path, string(text)+block)
		}
	} else if rest, ok := strings.CutPrefix(block, "# "); ok {
		name, _, _ := strings.Cut(rest, "\n")
		r.write(filepath.Join(r.home, name), block)
	}
}

func (r *newUser) write(path, text string) {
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
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[T ][\d:]+(Z| UTC)`), "DATE"},
	{regexp.MustCompile(`DATE +(now|\d+ seconds?)`), "DATE AGE"},
	// The widths of columns depend on their values.
	{regexp.MustCompile(`[ \t]+`), " "},
	{regexp.MustCompile(`(?m)^ | $`), ""},
	// The tutorial explains this line once.
	{regexp.MustCompile(`(?m)^Using sandbox demo on this machine.*\n`), ""},
}

func steadily(text string) string {
	for _, u := range unsteady {
		text = u.pattern.ReplaceAllString(text, u.stands)
	}
	return strings.TrimSpace(text)
}

// matches reports whether got is the text that a page shows as want.
func matches(want, got string) bool {
	pattern := regexp.QuoteMeta(steadily(want)) + "\n"
	pattern = regexp.MustCompile(`(?m)^…\n`).ReplaceAllString(pattern, `(?:.*\n)*`)
	pattern = strings.ReplaceAll(pattern, "…", `\S*`)
	return regexp.MustCompile(`\A` + pattern + `\z`).MatchString(steadily(got) + "\n")
}
