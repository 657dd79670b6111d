package console

import (
	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
)

// AddTargetFlags adds the flags that select a cluster and values.
func (ui *Console) AddTargetFlags(cmd *cobra.Command, t *site.Target) {
	cmd.Flags().StringVar(&t.Cluster, "cluster", "", "`NAME` of the cluster, if the inventory has several")
	ui.AddValueFlags(cmd, t)
}

// AddValueFlags adds the flags of a target, without that for the cluster.
func (ui *Console) AddValueFlags(cmd *cobra.Command, t *site.Target) {
	f := cmd.Flags()
	f.StringVarP(&t.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl beside the playbook, then in this directory)")
	f.StringArrayVar(&t.Vars, "var", nil, "set a variable, `NAME=VALUE`; may be repeated")
	// It fails only if there is no such flag, or two functions for it.
	_ = cmd.RegisterFlagCompletionFunc("var", ui.completeVariables)
	f.StringArrayVar(&t.VarsFiles, "vars-file", nil, "`FILE` with values of variables, {cluster} for the cluster's name; may be repeated")
}

// AddPageFlag adds the flag of a command that can write a page.
func AddPageFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "html", "", "write an HTML page to `FILE`")
}

// AddHookFlag adds the flag that leaves out the hooks of the inventory.
func AddHookFlag(cmd *cobra.Command, req *operation.Request) {
	cmd.Flags().BoolVar(&req.SkipHooks, "skip-hooks", false, "in an emergency: skip the inventory's hooks; the run journal records this")
}

// AddAnswerFlags adds the flags that answer the questions of a run.
func AddAnswerFlags(cmd *cobra.Command, req *operation.Request) {
	cmd.Flags().BoolVarP(&req.Yes, "yes", "y", false, "answer all ordinary questions with yes")
	cmd.Flags().StringArrayVar(&req.Confirm, "confirm", nil, "`TEXT` to type for a question that --yes does not answer; may be repeated")
}
