package check

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/remains"
)

// readUsable returns the result usable of etcd_data_dir, by which the recovery playbooks choose a survivor.
func readUsable(t *testing.T, h *facts.Host) bool {
	typ := remains.DataDir()
	observed, err := json.Marshal(h.Data)
	must(t, err)
	state, err := typ.State(observed)
	must(t, err)
	return typ.Report(cty.EmptyObjectVal, state).GetAttr("usable").True()
}

// TestRecoveryAgreesOnUsableCopies holds for the recorded drills that check advises recover-quorum-v3 only if that playbook
// would find a usable database, and names no other host as the survivor.
func TestRecoveryAgreesOnUsableCopies(t *testing.T) {
	advised := 0
	for name, checks := range readRecordings(t) {
		for _, f := range checks {
			var usable []string
			for _, h := range f.Hosts {
				isReadLater := h.Data == nil || h.Data.Locked // the playbook stops etcd first
				if isReadLater || readUsable(t, h) {
					usable = append(usable, h.Name)
				}
			}
			_, remedy, _ := judge(f).ChooseRemedy(func(Remedy) bool { return false })
			if remedy.Playbook != "recover-quorum-v3" {
				continue
			}
			advised++
			for _, v := range remedy.Vars {
				if survivor, isNamed := strings.CutPrefix(v, "survivor="); isNamed && !slices.Contains(usable, survivor) {
					t.Errorf("%s: check advises %s, but only %v are usable", name, remedy.Command, usable)
				}
			}
			if len(usable) == 0 {
				t.Errorf("%s: check advises %s, but no copy is usable", name, remedy.Command)
			}
		}
	}
	if advised < 3 {
		t.Errorf("only %d checks advise a recovery", advised)
	}
}
