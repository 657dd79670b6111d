package console

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// completeVariables completes the names of a playbook's variables in --var.
func (ui *Console) completeVariables(_ *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	if len(args) > 0 {
		if pb, _, err := ui.Site.LoadPlaybook(args[0]); err == nil {
			for _, v := range pb.Variables() {
				names = append(names, v.Name+"=\t"+v.Description)
			}
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

func CompletePlaybooks(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return site.ListShippedNames(), cobra.ShellCompDirectiveDefault
}

// mostDescribed is how many runs a shell's completion describes. Of thousands, nobody reads that.
const mostDescribed = 100

// CompleteRuns completes the IDs of runs.
func (ui *Console) CompleteRuns(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	dir, err := ui.Site.StateDir()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	records, err := runs.RunsNamed(dir, typed, mostDescribed)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var ids []string
	for _, r := range records {
		text := r.Identity.ID
		if r.State != "" {
			text += fmt.Sprintf("\t%s, %s", r.Playbook.Name, r.State)
		}
		ids = append(ids, text)
	}
	return ids, cobra.ShellCompDirectiveNoFileComp
}
