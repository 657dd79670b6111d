package releases

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestPath(t *testing.T) {
	for _, c := range []struct {
		running, to, via string // lists are separated by spaces
		want             string // or "parameter: part of the error"
	}{
		// The way.
		{running: "3.4.23 3.4.23 3.4.23", to: "3.7.5", want: "3.5.37 3.6.18 3.7.5"},
		{running: "3.4.23", to: "3.5.37", want: "3.5.37"},
		{running: "3.5.37 3.5.37", to: "3.6.18", want: "3.6.18"},
		{running: "3.5.32", to: "3.6.18", want: "3.6.18"},
		{running: "3.6.18", to: "3.7", want: "3.7.5"},
		{running: "3.7.5 3.7.5", to: "3.7.5", want: ""},
		{running: "3.7.5", to: "3.7", want: ""},

		// A patch release comes first where the step would not be safe.
		{running: "3.5.31", to: "3.6.18", want: "3.5.37 3.6.18"},
		{running: "3.5.37 3.5.2", to: "3.6.18", want: "3.5.37 3.6.18"},
		{running: "3.6.10", to: "3.7.5", want: "3.6.18 3.7.5"},
		{running: "3.5.9", to: "3.7.5", want: "3.5.37 3.6.18 3.7.5"},
		{running: "3.5.9", to: "3.5.20", want: "3.5.20"},

		// As people and vendors write releases.
		{running: "3.6.18", to: "v3.7.5", want: "3.7.5"},
		{running: "3.5.37-k3s1", to: "3.5.37", want: ""},
		{running: "3.5.30-k3s1", to: "3.5.37-k3s1", want: "3.5.37-k3s1"},
		{running: "3.4.23+dfsg-1", to: "3.5.16-4+b1", want: "3.5.16"},
		{running: "3.6.0-rc.1", to: "3.6.0", want: "3.6.0"},
		{running: "3.6.0-rc.1", to: "3.7.5", want: "3.6.18 3.7.5"},
		{running: "3.6.18", to: "3.7.0-rc.0", want: "3.7.0-rc.0"},
		{running: "3.7.0~rc1", to: "3.7.0-beta.0", want: "to: older than 3.7.0~rc1"},

		// Patch releases that are newer than the table.
		{running: "3.6.99", to: "3.7.99", want: "3.7.99"},
		{running: "3.7.99", to: "3.7", want: ""},
		{running: "3.7.99 3.7.5", to: "3.7", want: "3.7.99"},
		{running: "3.5.37 3.6.99", to: "3.7.5", want: "3.6.99 3.7.5"},
		{running: "3.7.99", to: "3.7.5", want: "to: `etcdplay plan downgrade --var to=3.7.5`"},

		// An update that stopped half way.
		{running: "3.5.37 3.6.18 3.5.37", to: "3.6.18", want: "3.6.18"},
		{running: "3.5.37 3.6.18", to: "3.7.5", want: "3.6.18 3.7.5"},
		{running: "3.5.33 3.6.14", to: "3.7.5", want: "3.6.14 3.7.5"},
		{running: "3.5.33 3.6.14", to: "3.7.5", via: "3.5.37 3.6.13", want: "3.6.14 3.7.5"},
		{running: "3.5.33 3.6.14", to: "3.7.5", via: "3.6.15", want: "3.6.15 3.7.5"},
		{running: "3.5.33 3.6.2", to: "3.7.5", want: "3.6.18 3.7.5"},
		{running: "3.5.20 3.5.33", to: "3.6.18", want: "3.5.33 3.6.18"},
		{running: "3.5.20 3.6.18", to: "3.6.18", want: "3.5.37 3.6.18"}, // back, and then all together
		{running: "3.5.20 3.6.18", to: "3.6.18", via: "3.5.33", want: "3.5.33 3.6.18"},
		{running: "3.6.18 3.5.37", to: "3.5.37", want: "to: which a member runs"},
		{running: "3.4.23 3.6.18", to: "3.6.18", want: "running: are incompatible; upgrade the oldest members to 3.5.37 first"},

		// Stops of a site.
		{running: "3.4.23", to: "3.7.5", via: "3.5.33 3.6.14", want: "3.5.33 3.6.14 3.7.5"},
		{running: "3.4.23", to: "3.7.5", via: "v3.6.14", want: "3.5.37 3.6.14 3.7.5"},
		{running: "3.5.33 3.5.33", to: "3.7.5", via: "3.6.14 3.5.33", want: "3.6.14 3.7.5"},
		{running: "3.6.14", to: "3.7.5", via: "3.5.33 3.6.14", want: "3.7.5"},
		{running: "3.5.10", to: "3.6.18", via: "3.5.20 3.5.32", want: "3.5.20 3.5.32 3.6.18"},
		{running: "3.5.37", to: "3.7", via: "3.6.14 3.7.2", want: "3.6.14 3.7.2"},
		{running: "3.4.23", to: "3.7.5", via: "3.5.9", want: "via: from 3.5.9 to 3.6 is not safe (learners-return)"},
		{running: "3.5.9", to: "3.6.18", via: "3.5.31", want: "via: Choose 3.5.32 or a later 3.5"},
		{running: "3.5.9", to: "3.5.37", via: "3.6.18", want: "via: newer than 3.5.37"},
		{running: "3.5.37", to: "3.7.5", via: "3.6.12 3.6.2", want: "via: from 3.5 to 3.6.2 is not safe (v2-data-mistaken)"},
		{running: "3.5.37", to: "3.7.5", via: "3.6", want: "via: not an etcd version"},

		// What cannot be done.
		{running: "3.4.23", to: "3.5.2", want: "to: is not safe (data-diverges)"},
		{running: "3.5.37", to: "3.6.1", want: "to: Choose 3.6.5 or a later 3.6"},
		{running: "3.7.5", to: "3.6.18", want: "to: `etcdplay plan downgrade --var to=3.6.18`"},
		{running: "3.7.5", to: "3.8.0", want: "to: use a newer etcdplay"},
		{running: "3.6.18", to: "3.8", want: "to: or upgrade to 3.7.5 for now"},
		{running: "3.8.1", to: "3.8.2", want: "to: knows etcd 3.4 to 3.7"},
		{running: "3.8.2", to: "3.8.2", want: ""},
		{running: "3.3.27", to: "3.7.5", want: "running: upgrade to 3.4.45 manually first"},
		{running: "", to: "3.7.5", want: "running: no member"},
		{running: "3.6.18 ?", to: "3.7.5", want: `running: "?" is not a version`},
		{running: "3.6.18", to: "latest", want: `to: write for example "3.7.5"`},
		{running: "3.6.18", to: "3", want: "to: not an etcd version"},
		{running: "3.6.18", to: "", want: "to: not an etcd version"},
		{running: "3.6.18", to: "3.7.5/../../evil", want: "to: not an etcd version"},
		{running: "3.6.18", to: "99999999999999999999.1.1", want: "to: not an etcd version"},
	} {
		path, err := Path(strings.Fields(c.running), c.to, strings.Fields(c.via))
		got := strings.Join(path, " ")
		arg, part, refused := strings.Cut(c.want, ": ")
		if wrong := (*Error)(nil); errors.As(err, &wrong) {
			got = wrong.Arg + ": " + wrong.Reason
			if refused && wrong.Arg == arg && strings.Contains(wrong.Reason, part) {
				continue
			}
		}
		if got != c.want {
			t.Errorf("from %s to %s via %q\ngot  %s\nwant %s", c.running, c.to, c.via, got, c.want)
		}
	}
	if _, err := Path([]string{"3.6.18", " "}, "3.7.5", nil); err == nil || !strings.Contains(err.Error(), "not known") {
		t.Errorf("a member without a version: %v", err)
	}
}

// TestTable has what Path and others rely on.
func TestTable(t *testing.T) {
	for i, r := range newest {
		if found := slices.Concat(atLeaving(mustParse(r)), atArrival(mustParse(r))); len(found) > 0 {
			t.Errorf("%s is the newest release, and has the trap %s", r, found[0].Code)
		}
		if i > 0 && mustParse(newest[i-1]).compare(mustParse(r)) >= 0 {
			t.Errorf("%s is not in order", r)
		}
	}
	seen := map[string]bool{}
	for _, trap := range Traps() {
		if seen[trap.Step+trap.Code] {
			t.Errorf("%s of %s is there twice", trap.Code, trap.Step)
		}
		seen[trap.Step+trap.Code] = true
		step := indexOf(trap.Step)
		if step < 1 {
			t.Errorf("%s: there is no step to %s", trap.Code, trap.Step)
			continue
		}
		if trap.LeaveFrom != "" && indexOf(mustParse(trap.LeaveFrom).minor) != step-1 || trap.ArriveAt != "" && mustParse(trap.ArriveAt).minor != trap.Step {
			t.Errorf("%s: its releases are not those of the step to %s", trap.Code, trap.Step)
		}
		if !strings.HasPrefix(trap.Source, "https://") || !strings.HasSuffix(trap.What, ".") || !strings.HasSuffix(trap.Cure, ".") {
			t.Errorf("%s lacks a source or a sentence: %+v", trap.Code, trap)
		}
	}
}

func FuzzPath(f *testing.F) {
	f.Add("3.4.23", "3.7", "3.5.33")
	f.Add("3.5.0-rc.1", "v3.6.18-k3s1", "")
	f.Fuzz(func(t *testing.T, running, to, via string) {
		path, err := Path([]string{running}, to, strings.Fields(via))
		if err != nil {
			return
		}
		at := mustParse(strings.TrimPrefix(strings.TrimSpace(running), "v"))
		for _, next := range path {
			r := mustParse(next)
			if r.compare(at) <= 0 || indexOf(r.minor)-indexOf(at.minor) > 1 {
				t.Errorf("from %s to %s via %s: %s follows %s", running, to, via, next, at.text)
			}
			at = r
		}
	})
}
