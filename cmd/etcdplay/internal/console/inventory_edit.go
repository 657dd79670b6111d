package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// offerEdit asks whether to write the edit into the inventory, and says what is left for the operator.
// The run was successful whatever the answer is. With --yes nothing is asked, and nothing written.
func (ui *Console) offerEdit(ctx context.Context, op *operation.Operation, e *operation.InventoryEdit) {
	text := "\n" + describeCause(e) + " "
	switch {
	case e.Written:
		text += "In " + e.File + ":\n\n" + ui.Screen.Warn.ChangedLines(e.Old, e.New) + "\n"
	case e.New != nil && !op.Yes && ui.CanAsk():
		if ui.askToWrite(ctx, text+"In "+e.File+":\n\n"+ui.Screen.Warn.ChangedLines(e.Old, e.New)) {
			e.Write()
		}
		text = ""
	}
	if len(e.Corrections) == 0 {
		ui.Remark("The inventory has these values already.\n")
		return
	}
	text += describeRest(op.Program.Cluster.Name, e)
	if len(e.Unused) > 0 {
		text += "\nRemove from the settings of clients: " + strings.Join(e.Unused, ", ") + "\n"
	}
	text += describeEffects(e)
	if op.WritesInventory || e.Written {
		ui.Remark(text, editRecord(op.Program.Cluster.Name, e))
	} else {
		ui.Remark(text) // the last record of a run stays its summary
	}
}

// askToWrite shows the changed lines, and asks. No answer is no.
func (ui *Console) askToWrite(ctx context.Context, shown string) bool {
	ui.Screen.Tell(shown)
	_, yes, _ := ui.askTask(ctx, runs.Question{Text: "\nWrite this into the inventory?"})
	return yes
}

func describeEffects(e *operation.InventoryEdit) string {
	if len(e.Effects) == 0 {
		return ""
	}
	return "\n" + strings.Join(e.Effects, "\n") + "\n"
}

func describeCause(e *operation.InventoryEdit) string {
	has := func(name string) bool {
		return slices.ContainsFunc(e.Corrections, func(c inventory.Correction) bool { return c.Name == name || c.Block == name })
	}
	switch {
	case e.IsOfNewCluster():
		return "The cluster is new, and a restore on other hosts needs these values."
	case has("members"):
		return "The members have changed."
	case has("id"):
		return "The cluster's ID has changed."
	case has("token"):
		return "The cluster's token has changed."
	case has("install"):
		return "The version of etcd has changed."
	case has("data_dir"):
		return "The data has moved."
	case has("auth"):
		return "The cluster requires authentication."
	case has("tls"), has("server_tls"), has("scheme"):
		return "The cluster uses TLS."
	}
	return "Addresses of members have changed."
}

// describeRest says what was written, what the operator has to write, and why.
func describeRest(cluster string, e *operation.InventoryEdit) (text string) {
	var left []inventory.Correction
	var reasons strings.Builder
	for _, c := range e.Corrections {
		if c.IsComputed && c.OtherFile == "" {
			reasons.WriteString("etcdplay cannot write " + c.Path() + ", since its value is an expression.\n")
		}
		if c.IsComputed || !e.Written {
			left = append(left, c)
		}
	}
	if e.Obstacle != nil {
		reasons.WriteString(exit.Sentence(fmt.Errorf("the file cannot be changed by etcdplay: %w", e.Obstacle)) + "\n")
	}
	if e.Written {
		text = "The inventory was updated.\n"
	}
	text += listCorrections(cluster, e.File, left)
	if reasons.String() != "" {
		text += "\n" + reasons.String()
	}
	return text
}

// listCorrections says what to write, under a heading for the cluster and for each host.
func listCorrections(cluster, file string, all []inventory.Correction) (text string) {
	for i, c := range all {
		newHost := i == 0 || all[i-1].Host != c.Host || all[i-1].Name == "address"
		if newHost && i > 0 {
			text += "\n"
		}
		switch {
		case newHost && c.Host == "":
			text += fmt.Sprintf("Write into cluster %q of %s:\n\n", cluster, file)
		case c.Name == "address":
			text += fmt.Sprintf("Write into a new block host %q of %s:\n\n", c.Host, file)
		case newHost:
			text += fmt.Sprintf("Write into the member block of host %q of %s:\n\n", c.Host, cmp.Or(c.OtherFile, file))
		}
		if c.Block == "" {
			text += "  " + c.String() + "\n"
			continue
		}
		if newHost || all[i-1].Block != c.Block {
			text += "  " + c.Block + " {\n"
		}
		text += "    " + c.String() + "\n"
		if i == len(all)-1 || all[i+1].Host != c.Host || all[i+1].Block != c.Block {
			text += "  }\n"
		}
	}
	return text
}

func editRecord(cluster string, e *operation.InventoryEdit) render.Record {
	written, left := map[string]any{}, map[string]any{}
	for _, c := range e.Corrections {
		to := left
		if e.Written && !c.IsComputed {
			to = written
		}
		if to[c.Path()] = c.Values; !c.IsList {
			to[c.Path()] = c.Values[0]
		}
	}
	r := render.Record{
		Message: prose.OneLine(describeRest(cluster, e)), Type: "inventory",
		Data: map[string]any{"file": e.File, "cluster": cluster, "written": written, "left": left, "effects": append([]string{}, e.Effects...)},
	}
	if len(left) > 0 {
		r.Level = "warn"
	}
	return r
}
