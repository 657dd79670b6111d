package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// RefuseWithoutCommand is what a command does that only has other commands.
func RefuseWithoutCommand(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return UnknownCommand(cmd, args[0])
	}
	return exit.Usagef("See: "+cmd.CommandPath()+" --help", "Specify a command: %s.", strings.Join(commandNames(cmd), ", "))
}

// UnknownCommand returns the error for a name that is no command of cmd.
func UnknownCommand(cmd *cobra.Command, name string) error {
	if slices.Contains(site.ShippedPlaybooks(), name+".hcl") {
		return exit.Usagef("See: "+advice.Command("explain", name), "%s is a playbook, not a command. Use %s or %s.", name, advice.Command("plan", name), advice.Command("run", name))
	}
	text := fmt.Sprintf("%s has no command %q.", cmd.CommandPath(), name)
	if instead := adviseCommand(name); instead != "" && !cmd.HasParent() {
		text += " " + instead
	} else if best := diag.Closest(name, commandNames(cmd)); best != "" {
		text += fmt.Sprintf(" Did you mean %q?", best)
	} else {
		text += " It has: " + strings.Join(commandNames(cmd), ", ") + "."
	}
	return exit.Usagef("See: "+cmd.CommandPath()+" --help", "%s", text)
}

func commandNames(cmd *cobra.Command) []string {
	var names []string
	for _, c := range cmd.Commands() {
		if !c.Hidden {
			names = append(names, c.Name())
		}
	}
	return names
}

// FlagError rewrites an error of pflag, and suggests the flag that was probably meant.
func FlagError(cmd *cobra.Command, err error) error {
	if before := cmd.Flags().Args(); !cmd.HasParent() && len(before) > 0 {
		return UnknownCommand(cmd, before[0]) // so the flag belongs to that command
	}
	text := err.Error()
	if name, ok := strings.CutPrefix(text, "unknown flag: --"); ok {
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				names = append(names, f.Name)
			}
		})
		text = fmt.Sprintf("%s has no flag --%s.", cmd.CommandPath(), name)
		if best := diag.Closest(name, names); best != "" {
			text += fmt.Sprintf(" Did you mean --%s?", best)
		} else if instead := adviseFlag(cmd, name); instead != "" {
			text += " " + instead
		}
	} else if name := findSingleDash(cmd, text); name != "" {
		text = fmt.Sprintf("Write --%s, with two dashes.", name)
	} else if strings.HasPrefix(text, "unknown shorthand flag") && strings.Contains(cmd.CommandPath(), " keys ") {
		text = exit.Sentence(err) + ` If this is a key, write it last, after the word "--".`
	} else {
		text = exit.Sentence(err)
	}
	return exit.Usagef("See: "+cmd.CommandPath()+" --help", "%s", text)
}

// Takes checks the number of a command's arguments; a negative most means any number.
func Takes(least, most int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		hint := "Usage: " + cmd.UseLine()
		switch {
		case len(args) < least:
			return exit.Usagef(hint, "%s needs %s.", cmd.CommandPath(), what)
		case most == 0 && len(args) > 0:
			return exit.Usagef(hint, "%s takes no arguments, but got %q.", cmd.CommandPath(), args[0])
		case most >= 0 && len(args) > most && strings.Contains(args[most], "=") && cmd.Flags().Lookup("var") != nil:
			name, _, _ := strings.Cut(args[most], "=") // the value may be a secret
			return exit.Usagef(hint, "To set a variable, write --var before it: --var %s=VALUE.", name)
		case most >= 0 && len(args) > most:
			return exit.Usagef(hint, "%s takes only %s, but also got %q.", cmd.CommandPath(), what, args[most])
		}
		return nil
	}
}
