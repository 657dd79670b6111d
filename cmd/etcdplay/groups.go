package main

import "github.com/spf13/cobra"

// commandGroups returns all commands, in the order of the help text.
func (a *app) commandGroups() []commandGroup {
	return []commandGroup{
		{"cluster", "Cluster:", []*cobra.Command{a.checkCommand(), a.backupsCommand()}},
		{"runs", "Runs:", []*cobra.Command{
			a.planCommand(), a.approveCommand(), a.runCommand(), a.resumeCommand(), a.abortCommand(),
			a.runsCommand(), a.statusCommand(), a.watchCommand(), a.reportCommand(), a.purgeCommand(), a.scheduleCommand(), a.fleetCommand(),
		}},
		{"playbooks", "Playbooks:", []*cobra.Command{
			a.initCommand(), a.sudoersCommand(), a.validateCommand(), a.fmtCommand(), a.showCommand(), a.varsCommand(), a.graphCommand(), a.clctCommand(),
			a.explainCommand(), a.schemaCommand(),
		}},
		{"try", "Practice:", []*cobra.Command{
			a.demoCommand(), a.rehearseCommand(), a.reproduceCommand(), a.sandboxCommand(),
		}},
		{"program", "This program:", []*cobra.Command{
			a.versionCommand(), a.completionCommand(), a.manCommand(),
		}},
	}
}

// commandGroup is a section of commands in the help text.
type commandGroup struct {
	id, title string
	commands  []*cobra.Command
}
