package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/shell"
)

// TestCommandsPage holds the table of commands to what there is.
func TestCommandsPage(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "reference", "commands.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range newRoot().Commands() {
		if command.Hidden || command.Name() == "help" {
			continue
		}
		if !regexp.MustCompile("[`, ]" + command.Name() + "[` ]").Match(text) {
			t.Errorf("docs/reference/commands.md does not name %s", command.Name())
		}
	}
}

// TestShownCommands holds that the commands which pages only mention exist, with their flags, playbooks and variables.
func TestShownCommands(t *testing.T) {
	r := newAdviceReader()
	shown := regexp.MustCompile("(?m)^    etcdplay ([^#>\n]*)|`etcdplay ([^`>]+)")
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md"} {
		pages, _ := filepath.Glob(filepath.Join("..", "..", "..", pattern)) // the patterns are valid
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range shown.FindAllStringSubmatch(string(text), -1) {
				words, err := shell.Fields(strings.NewReplacer("\n", " ", "${run.id}", "RUN").Replace(m[1]+m[2]), nil)
				isWhole := m[1] != "" && len(words) > 1 // a sentence may leave out arguments
				if len(words) == 1 {
					words = append(words, unknown)
				}
				if err == nil && words[0] != "COMMAND" && !slices.Contains(words, "--help") {
					err = r.parse(words, isWhole)
				}
				r.report(page, err)
			}
			r.checkVariables(page, regexp.MustCompile(`\S+\.hcl --var .*`).ReplaceAllString(string(text), ""), r.variables)
		}
	}
	if r.commands < 100 {
		t.Errorf("found %d commands", r.commands)
	}
	for _, problem := range r.problems {
		t.Error(problem)
	}
}
