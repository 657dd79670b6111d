package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
)

// TestCommandsPage holds the table of commands to what there is.
func TestCommandsPage(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "reference", "commands.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range rootForDocs().Commands() {
		if command.Hidden || command.Name() == "help" {
			continue
		}
		if !regexp.MustCompile("[`, ]" + command.Name() + "[` ]").Match(text) {
			t.Errorf("docs/reference/commands.md does not name %s", command.Name())
		}
	}
}

func rootForDocs() *cobra.Command {
	var out bytes.Buffer
	return rootCommand(console.New(nil, strings.NewReader(""), &out, &out, nil))
}

// TestShownCommands holds that the commands which pages only mention exist, with their flags.
func TestShownCommands(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join("..", "..", "..", "docs", "*.md"))
	below, _ := filepath.Glob(filepath.Join("..", "..", "..", "docs", "*", "*.md"))
	if pages = append(pages, below...); err != nil {
		t.Fatal(err)
	}
	shown := regexp.MustCompile("(?m)^    etcdplay ((?:.*\\\\\n)*.*)$|`etcdplay ([^`]+)`")
	seen := 0
	for _, page := range append(pages, filepath.Join("..", "..", "..", "README.md")) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range shown.FindAllStringSubmatch(string(text), -1) {
			if strings.HasPrefix(m[2], "COMMAND") {
				continue
			}
			line, _, _ := strings.Cut(strings.ReplaceAll(m[1]+m[2], "\\\n", " "), " #")
			line, _, _ = strings.Cut(line, " > ")
			command, args, err := rootForDocs().Find(normalizeFlags(strings.Fields(line)))
			if err == nil && command.HasParent() {
				err = command.ParseFlags(args)
			}
			if err != nil || !command.HasParent() {
				t.Errorf("%s shows etcdplay %s: %v", filepath.Base(page), line, err)
			}
			seen++
		}
	}
	if seen < 20 {
		t.Errorf("found %d commands", seen)
	}
}
