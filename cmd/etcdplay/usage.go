package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// refuseWithoutCommand is what a command does that only has other commands.
func refuseWithoutCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return noCommand(cmd)
	}
	return unknownCommand(cmd, args[0])
}

func noCommand(cmd *cobra.Command) error {
	return usageErrorf("See: "+cmd.CommandPath()+" --help", "Give a command: %s.", strings.Join(commandNames(cmd), ", "))
}

func unknownCommand(cmd *cobra.Command, name string) error {
	if slices.Contains(shippedPlaybooks(), name+".hcl") {
		return usageErrorf("See: "+cmd.CommandPath()+" run --help", "%s is a playbook, not a command. Use etcdplay plan %[1]s or etcdplay run %[1]s.", name)
	}
	text := fmt.Sprintf("%s has no command %q.", cmd.CommandPath(), name)
	if best := diag.Closest(name, commandNames(cmd)); best != "" {
		text += fmt.Sprintf(" Did you mean %q?", best)
	} else {
		text += " It has: " + strings.Join(commandNames(cmd), ", ") + "."
	}
	return usageErrorf("See: "+cmd.CommandPath()+" --help", "%s", text)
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

// flagError rewrites an error of pflag, and suggests the flag that was probably meant.
func flagError(cmd *cobra.Command, err error) error {
	if before := cmd.Flags().Args(); !cmd.HasParent() && len(before) > 0 {
		return unknownCommand(cmd, before[0]) // so the flag belongs to that command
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
		}
	} else {
		text = sentence(err)
	}
	return usageErrorf("See: "+cmd.CommandPath()+" --help", "%s", text)
}

// takes checks the number of a command's arguments; a negative most means any number.
func takes(least, most int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		hint := "Usage: " + cmd.UseLine()
		switch {
		case len(args) < least:
			return usageErrorf(hint, "%s needs %s.", cmd.CommandPath(), what)
		case most == 0 && len(args) > 0:
			return usageErrorf(hint, "%s takes no arguments, but got %q.", cmd.CommandPath(), args[0])
		case most >= 0 && len(args) > most:
			return usageErrorf(hint, "%s takes only %s, but also got %q.", cmd.CommandPath(), what, args[most])
		}
		return nil
	}
}
