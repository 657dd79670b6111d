package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const repository = "../.."

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// gitLines returns what git prints in the root of the repository.
func gitLines(t *testing.T, args ...string) []string {
	t.Helper()
	cmd := exec.Command("git", args...)
	cmd.Dir = repository
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// TestLinks holds that each link leads to a file and a heading, that so does each page which code
// names, and that the index has all pages.
func TestLinks(t *testing.T) {
	link, inIndex := regexp.MustCompile(`\]\(([^):\s]+)\)`), map[string]bool{"docs/README.md": true}
	for _, page := range gitLines(t, "ls-files", "*.md") {
		for _, m := range link.FindAllStringSubmatch(readPage(t, page), -1) {
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			inIndex[target] = inIndex[target] || page == "docs/README.md"
			if _, err := os.Stat(filepath.Join(repository, target)); err != nil || anchor != "" && !slices.Contains(listAnchors(readPage(t, target)), anchor) {
				t.Errorf("%s: the link %s leads nowhere", page, m[1])
			}
		}
	}
	for _, page := range gitLines(t, "ls-files", "docs/*.md") {
		if !inIndex[page] {
			t.Errorf("docs/README.md lacks %s", page)
		}
	}
	for _, line := range gitLines(t, "grep", "-oE", `docs/[a-z/-]+\.md`, "--", ":!*.md") {
		if _, page, _ := strings.Cut(line, ":"); !inIndex[page] {
			t.Errorf("%s: there is no such page", line)
		}
	}
}

// listAnchors returns the names that GitHub gives to the headings of a page.
func listAnchors(text string) (anchors []string) {
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(text, -1) {
		anchors = append(anchors, regexp.MustCompile(`[^\w-]`).ReplaceAllString(strings.ReplaceAll(strings.ToLower(m[1]), " ", "-"), ""))
	}
	return anchors
}

// checkNamedTests holds that the names in backquotes are Go tests or scripts, and returns their number.
func checkNamedTests(t *testing.T, functions []string, cell string) int {
	t.Helper()
	names := regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cell, -1)
	for _, name := range names {
		_, err := os.Stat(filepath.Join(repository, "cmd/internal/e2e/scripttest/testdata/scripts", name[1]))
		if err != nil && !slices.Contains(functions, "func "+name[1]) {
			t.Errorf("there is no test %s", name[1])
		}
	}
	return len(names)
}

func listTestFunctions(t *testing.T) []string {
	return gitLines(t, "grep", "-hoE", "^func (Test|Fuzz)[A-Za-z0-9_]+", "--", "*_test.go")
}

// TestFailureModes holds docs/developers/failure-modes.md to its rows, in order, and to
// tests that exist.
func TestFailureModes(t *testing.T) {
	functions, rows := listTestFunctions(t), 0
	for line := range strings.Lines(readPage(t, "docs/developers/failure-modes.md")) {
		cells := strings.Split(line, " | ")
		if !strings.HasPrefix(line, "| F") {
			continue
		}
		rows++
		if want := fmt.Sprintf("| F%d", rows); cells[0] != want || len(cells) != 5 {
			t.Fatalf("row %d has %d cells and begins with %q, want 5 and %q", rows, len(cells), cells[0], want)
		}
		if n := checkNamedTests(t, functions, cells[4]); strings.HasPrefix(cells[2], "not covered") != (n == 0) {
			t.Errorf("%s is %s, and names %d tests", cells[0][2:], cells[2], n)
		}
	}
	if rows < 47 {
		t.Errorf("%d rows, want 47 or more", rows)
	}
}

// TestSafetyTests holds that each guarantee has a row with tests that exist.
func TestSafetyTests(t *testing.T) {
	_, text, _ := strings.Cut(readPage(t, "docs/reference/safety.md"), "\n## Guarantees\n")
	text, secrets, _ := strings.Cut(text, "\n## ")
	secrets, limits, _ := strings.Cut(secrets, "\n## ")
	var promised, held []string
	for _, item := range strings.Split(text, "\n- ")[1:] {
		statement, _, _ := strings.Cut(strings.TrimPrefix(item, "**"), "**")
		promised = append(promised, strings.TrimRight(statement, ".:"))
	}
	for _, m := range regexp.MustCompile(`(?m)^\| (\w.*?) \|`).FindAllStringSubmatch(secrets, -1) {
		promised = append(promised, m[1])
	}
	functions := listTestFunctions(t)
	for _, m := range regexp.MustCompile("(?m)^\\| (.*) \\| (`.*) \\|$").FindAllStringSubmatch(readPage(t, "docs/developers/safety-tests.md"), -1) {
		checkNamedTests(t, functions, m[2])
		if len(held) < len(promised) || !strings.Contains(limits, m[1]) {
			held = append(held, m[1])
		}
	}
	if len(promised) < 20 || !slices.Equal(promised, held) {
		t.Errorf("safety.md promises\n%s\n\nand safety-tests.md has\n%s", strings.Join(promised, "\n"), strings.Join(held, "\n"))
	}
}
