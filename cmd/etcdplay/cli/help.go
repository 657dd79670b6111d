package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// exitCodes ends the help of the program. It agrees with runs.ExitCode and docs/commands.md.
const exitCodes = `
Exit codes:
  0    success, or nothing to do
  1    a task or check failed; the state of the cluster is known
  2    wrong input: command line, playbook or inventory; no host was contacted
  3    refused: it would be unsafe, or the cluster has changed since the plan
  4    the journal or the state folder cannot be used
  5    the effect of a task is unknown; etcdplay resume checks it
  6    another etcdplay is working on this cluster or run
  7    cannot connect to a host: unreachable, login refused or host key mismatch
  8    with plan --detailed-exitcode: a run would change something
  9    a fleet run waits after its canary
  130  interrupted; if a run had started, etcdplay resume continues it
`

// helpWidth is how wide help texts are.
const helpWidth = 80

// setHelpLayout gives the help of all commands the same form: full sentences, lines of
// at most helpWidth, and one line of usage.
func setHelpLayout(ui *console.Console, root *cobra.Command) {
	usage := root.UsageTemplate()
	for old, now := range map[string]string{
		".LocalFlags.FlagUsages":     fmt.Sprintf(".LocalFlags.FlagUsagesWrapped %d", helpWidth),
		".InheritedFlags.FlagUsages": fmt.Sprintf(".InheritedFlags.FlagUsagesWrapped %d", helpWidth),
		"{{if .Runnable}}\n  {{.UseLine}}{{end}}{{if .HasAvailableSubCommands}}\n  {{.CommandPath}} [command]{{end}}": "\n  {{if .HasAvailableSubCommands}}{{.CommandPath}} COMMAND [flags]{{else}}{{.UseLine}}{{end}}",
		`{{.CommandPath}} [command] --help" for more information about a command.`:                                    `{{.CommandPath}} COMMAND --help" for more information.`,
	} {
		if !strings.Contains(usage, old) {
			panic("etcdplay: cobra's usage template has changed, it lacks " + old)
		}
		usage = strings.ReplaceAll(usage, old, now)
	}
	root.SetUsageTemplate(usage)
	fillLongHelp(root)
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if strings.Contains(cmd.Use, "PLAYBOOK") {
			cmd.Long += "\n\n" + shippedList(ui)
		}
		help(cmd, args)
		if cmd == root {
			fmt.Fprint(cmd.OutOrStdout(), exitCodes)
		}
	})
}

// fillLongHelp turns the short description of a command into a sentence for its own
// help, if it has no longer one.
func fillLongHelp(cmd *cobra.Command) {
	if cmd.Long == "" {
		cmd.Long = eval.Sentence(cmd.Short)
	}
	for _, c := range cmd.Commands() {
		fillLongHelp(c)
	}
}

// shippedList lists the playbooks that come with the program, with their descriptions.
func shippedList(ui *console.Console) string {
	var b strings.Builder
	b.WriteString("Playbooks that come with the program:\n")
	const column = 21
	for _, file := range site.ShippedPlaybooks() {
		name := strings.TrimSuffix(file, ".hcl")
		about := ""
		if pb, _, err := ui.Site.LoadPlaybook(name); err == nil {
			about, _, _ = strings.Cut(strings.Join(strings.Fields(pb.Header.Description), " "), ". ")
		}
		line := fmt.Sprintf("  %-*s", column, name)
		for _, word := range strings.Fields(strings.TrimSuffix(about, ".")) {
			if len(line)+1+len(word) > helpWidth {
				b.WriteString(line + "\n")
				line = strings.Repeat(" ", column+2)
			}
			line += " " + word
		}
		b.WriteString(line + "\n")
	}
	return strings.TrimSuffix(b.String(), "\n")
}
