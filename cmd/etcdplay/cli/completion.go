package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
)

func completionCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:       "completion bash|zsh|fish",
		Short:     "print a shell's completion script",
		Long:      "Prints a script that completes commands and flags. In bash:\n\n  source <(etcdplay completion bash)",
		Args:      console.Takes(1, 1, "one of bash, zsh, fish"),
		ValidArgs: []string{"bash", "zsh", "fish"},
		RunE: func(cmd *cobra.Command, args []string) error {
			var b strings.Builder
			var err error
			switch args[0] {
			case "bash":
				err = cmd.Root().GenBashCompletionV2(&b, true)
			case "zsh":
				err = cmd.Root().GenZshCompletion(&b)
			case "fish":
				err = cmd.Root().GenFishCompletion(&b, true)
			default:
				return exit.Usagef("Usage: "+cmd.UseLine(), "There is no completion for %q, only for bash, zsh and fish.", args[0])
			}
			if err != nil {
				return err
			}
			ui.Screen.Print(b.String())
			return nil
		},
	}
}
