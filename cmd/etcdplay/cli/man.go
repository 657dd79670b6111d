package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// manCommand writes the manual pages that packages install. Their date is that of
// SOURCE_DATE_EPOCH, if it is set.
func manCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:    "man DIR",
		Short:  "write the manual pages of all commands to a directory",
		Hidden: true,
		Args:   console.Takes(1, 1, "a directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			date := time.Now()
			if epoch := ui.Site.Env["SOURCE_DATE_EPOCH"]; epoch != "" {
				seconds, err := strconv.ParseInt(epoch, 10, 64)
				if err != nil {
					return fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
				}
				date = time.Unix(seconds, 0)
			}
			return writeManPages(cmd.Root(), args[0], date.UTC())
		},
	}
}

// writeManPages writes the page of a command, and those of the commands below it.
func writeManPages(cmd *cobra.Command, folder string, date time.Time) error {
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			if err := writeManPages(c, folder, date); err != nil {
				return err
			}
		}
	}
	return os.WriteFile(filepath.Join(folder, manName(cmd)+".1"), manPage(cmd, date), 0o644)
}

func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// manPage returns a page in the language of man(7).
func manPage(cmd *cobra.Command, date time.Time) []byte {
	cmd.InitDefaultHelpFlag()
	var b bytes.Buffer
	fmt.Fprintf(&b, ".TH %q 1 %q %q etcdplay\n.nh\n.ad l\n", strings.ToUpper(manName(cmd)), date.Format("2006-01-02"), "etcdplay "+site.Version())
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n", roff(manName(cmd)), roff(cmd.Short))
	fmt.Fprintf(&b, ".SH SYNOPSIS\n.B %s\n", roff(cmd.UseLine()))
	for _, section := range [][2]string{
		{"DESCRIPTION", cmd.Long},
		{"OPTIONS", cmd.NonInheritedFlags().FlagUsagesWrapped(helpWidth)},
		{"GENERAL OPTIONS", cmd.InheritedFlags().FlagUsagesWrapped(helpWidth)},
		{"EXAMPLES", cmd.Example},
	} {
		if section[1] != "" { // it has its line breaks already, as --help shows it
			fmt.Fprintf(&b, ".SH %s\n.nf\n%s\n.fi\n", section[0], roff(strings.TrimSuffix(section[1], "\n")))
		}
	}
	var others []string
	if cmd.HasParent() {
		others = append(others, manName(cmd.Parent()))
	}
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			others = append(others, manName(c))
		}
	}
	others = lists.Map(others, func(name string) string { return `\fB` + roff(name) + `\fP(1)` })
	fmt.Fprintf(&b, ".SH SEE ALSO\n%s\n", strings.Join(others, ",\n"))
	return b.Bytes()
}

// roff returns a text as man(7) needs it to print just that.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
