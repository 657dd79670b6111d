package wording

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// describeSalvages continues the cure of a cluster in which no quorum has its data.
func (w Writer) describeSalvages() (text string) {
	if untried := w.ListUntriedSalvages(); len(untried) > 0 {
		return " The damaged data of " + prose.List(untried) + " may still have later writes, so do not start etcd there. `" +
			w.salvageCommand() + "` first tries to salvage it."
	}
	if slices.ContainsFunc(w.Sources.Sources, func(s sources.Source) bool { return s.Kind == sources.Salvage }) {
		return ""
	}
	for _, host := range w.Salvageable {
		h := w.Host(host)
		command := "`" + w.Command("salvage", host+":"+h.DataDir, "-o", "salvaged.db") + "`"
		if h.Salvage.IsPartial {
			text += " The data of " + host + " can be salvaged only in part, which you have to decide on: " + command + " says what is lost."
		} else if h.FindNotRead(facts.SalvagedData) != nil { // describeNotRead has the reason
			text += " The data of " + host + " was not salvaged. " + command + " tries again, without a time limit."
		}
	}
	return text
}

// describeWritesInWAL continues the cost of a recovery from a database, if the WAL beside it goes further and cannot be applied as it is.
func (w Writer) describeWritesInWAL(r diagnose.Remedy) string {
	d := w.Host(r.Host).Data
	if r.KeepsWAL || d == nil || d.Ahead <= 0 || slices.Contains(w.Salvageable, r.Host) {
		return ""
	}
	return " Its WAL has up to " + prose.Count(int(d.Ahead), "more write") + ", which restore-v3 keeps with --var salvage=" + r.Host + "."
}

// salvageCommand returns repair, unless that could not restore the result.
func (w Writer) salvageCommand() string {
	if w.SharedMachine() != nil {
		return w.Command("salvage", "HOST:DATA_DIR", "-o", "salvaged.db")
	}
	return w.Command("repair")
}

// listSalvageFirst returns the command that comes before a recovery, which may lose what a salvage would keep.
func (w Writer) listSalvageFirst(f *diagnose.Finding) []string {
	recovers := f.Cure.Kind == diagnose.RecoverFromBestData || f.Cure.Kind == diagnose.ChooseSource || f.Cure.Kind == diagnose.RestoreFromElsewhere
	if !recovers || len(w.ListUntriedSalvages()) == 0 {
		return nil
	}
	return []string{w.salvageCommand()}
}
