package planfile

import (
	"bytes"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

const hostFile = "# Zq9\nOTHER=Zq9\nETCD_DISCOVERY_PASSWORD=Zq9\nETCD_MAX_WALS=5\n"

// editing returns a plan that adds a line to a file, with a password in an argument.
func editing(file, url string) *runs.Plan {
	p := small()
	p.Entries[1].Diff = &engine.Diff{Path: "/etc/x", Action: "update", Exists: true, Before: file, After: file + "ETCD_NAME=a\n"}
	p.Entries[1].Args = cty.ObjectVal(map[string]cty.Value{"url": cty.StringVal(url)})
	return p
}

// The checksum of the lines that stay depends on etcd's settings, and on no secret.
func TestLinesThatStay(t *testing.T) {
	then, data := saved(t, editing(hostFile, "http://u:Zq9@h/"))
	if bytes.Contains(data, []byte("Zq9")) {
		t.Errorf("a secret is in the document:\n%s", data)
	}
	if now, _ := saved(t, editing(strings.ReplaceAll(hostFile, "Zq9", "other"), "http://u:other@h/")); now.Hash != then.Hash {
		t.Error("the plan depends on the secrets, so they could be guessed")
	}
	if now, _ := saved(t, editing(strings.ReplaceAll(hostFile, "=5", "=6"), "http://u:Zq9@h/")); len(Compare(&then.Plan, &now.Plan)) != 1 {
		t.Errorf("got %q, want the changed setting as a difference", Compare(&then.Plan, &now.Plan))
	}
}

// A stored plan may have whole files, and plain values that count as secrets.
func TestPlanWithWholeFiles(t *testing.T) {
	f, _ := saved(t, editing(hostFile, "http://plain/"))
	f.Plan.Steps[1].Diffs[0] = Diff{Path: "/etc/x", Action: "update", Exists: true, Before: hostFile, After: hostFile + "ETCD_NAME=a\n"}
	f, err := f.Edited(func(plan []byte) ([]byte, error) {
		return bytes.ReplaceAll(plan, []byte("//plain"), []byte("//u:pass@h")), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	data, _ := f.Write()
	then, err := Read(data)
	if err != nil {
		t.Fatal(err)
	}
	if d := then.Plan.Steps[1].Diffs[0]; strings.Contains(d.Before+d.After, "Zq9") {
		t.Errorf("its page would show %+v", d)
	}
	if now, _ := saved(t, editing(hostFile, "http://u:pass@h/")); len(Compare(&then.Plan, &now.Plan)) > 0 {
		t.Errorf("got %q, want no difference", Compare(&then.Plan, &now.Plan))
	}
	if now, _ := saved(t, editing(hostFile, "http://u:pass@other/")); len(Compare(&then.Plan, &now.Plan)) != 1 {
		t.Errorf("got %q, want the other URL as a difference", Compare(&then.Plan, &now.Plan))
	}
}
