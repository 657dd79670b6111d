package console

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// UpdateInventory shows an edit, and writes it with consent. It returns an error unless the inventory then has all of it.
func (ui *Console) UpdateInventory(ctx context.Context, cluster string, e *operation.InventoryEdit, yes bool) error {
	if e.New != nil {
		shown := describeCause(e) + " In " + e.File + ":\n\n" + ui.Screen.Warn.ChangedLines(e.Old, e.New)
		switch {
		case yes:
			ui.Remark(shown + "\n")
		case !ui.CanAsk():
			ui.Remark(shown+"\n", editRecord(cluster, e))
			return NoTerminal("To write these lines, add --yes.")
		case !ui.askToWrite(ctx, shown):
			ui.Notice("question", "", "The inventory was not changed.")
			return exit.With(runs.ExitInterrupted)
		}
		e.Write()
	}
	record := editRecord(cluster, e)
	if len(e.Corrections) == 0 {
		record.Message = "No changes to " + e.File + "."
		ui.Result(record.Message+"\n", record)
		return nil
	}
	ui.Result(describeRest(cluster, e)+describeEffects(e), record)
	if !e.Written || slices.ContainsFunc(e.Corrections, func(c inventory.Correction) bool { return c.IsComputed }) {
		return exit.With(runs.ExitFailed)
	}
	return nil
}
