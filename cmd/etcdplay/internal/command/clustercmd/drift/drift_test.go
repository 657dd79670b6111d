package drift

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// site returns the facts of hosts a to h. Each letter of live has a member with etcd 3.6.5, and each of listed is in the inventory.
func site(live, listed string) Facts {
	f := Facts{Wanted: engine.Cluster{Members: strings.Split(listed, "")}, IsOwn: func(id string) bool { return id == "own" }}
	f.Report.Cluster.Known = true
	for host := range strings.SplitSeq("abcdefgh", "") {
		f.Hosts = append(f.Hosts, engine.HostSpec{Name: host})
		f.Report.Hosts = append(f.Report.Hosts, &check.HostFacts{Name: host})
	}
	for host := range strings.SplitSeq(live, "") {
		f.Report.Cluster.Members = append(f.Report.Cluster.Members, world.Member{Name: host, Host: host, Version: "3.6.5", Health: world.Healthy})
	}
	return f
}

// describe returns a line for the refusal, or a part for each difference: its job with the typed texts, "manual" or "note".
func describe(c Comparison) string {
	if c.Refusal != nil {
		return "refused: " + c.Refusal.Text
	}
	var parts []string
	for _, d := range c.Differences {
		switch {
		case d.Job != nil:
			part := strings.Join(append([]string{d.Job.Playbook}, d.Job.Vars...), " ")
			for _, q := range d.Job.Doubts {
				part += " [" + q.Typed + "]"
			}
			parts = append(parts, part)
		case d.IsNote:
			parts = append(parts, "note")
		default:
			parts = append(parts, "manual "+string(d.Subject))
		}
	}
	return strings.Join(parts, "; ")
}

func want(version string) func(*Facts) {
	return func(f *Facts) { f.Wanted.Install = &engine.Install{Version: version} }
}

func wantMinor(newest string) func(*Facts) {
	return func(f *Facts) { f.Wanted.Install = &engine.Install{Version: newest, IsAnyPatch: true} }
}

func find(code string, level check.Level) func(*Facts) {
	return func(f *Facts) { f.Report.Findings = append(f.Report.Findings, check.Finding{Code: code, Level: level}) }
}

func lackSetting(f *Facts) {
	f.Report.Unapplied = map[string][]check.Unapplied{"a": {{Flag: "x", Wanted: "1"}}}
}

func manage(tool string) func(*Facts) { return func(f *Facts) { f.Report.Hosts[0].Manager = tool } }

func unread(host int) func(*Facts) { return func(f *Facts) { f.Report.Hosts[host].Why = "it is off" } }

func hasSettings(f *Facts) { f.Hosts[0].Settings = map[string]string{"x": "1"} }

type edits []func(*Facts)

func TestCompare(t *testing.T) {
	mask := func(f *Facts) { f.Report.Hosts[3].Masked = "masked" }
	wasVoter := func(f *Facts) { f.Notes = []runs.Note{{RunID: "own", Voters: []string{"a", "e"}, End: "ok"}} }
	ahead := func(f *Facts) { f.Report.Cluster.Members[0].Version = "3.7.1" }
	awaitRestart := func(f *Facts) {
		f.Report.Unapplied, f.Report.Hosts[0].Next = map[string][]check.Unapplied{"a": nil}, &etcdunit.NextStart{Settings: []string{"x"}}
	}
	addURL := func(f *Facts) {
		f.Hosts[0].Member.ClientURLs, f.Report.Cluster.Members[0].ClientURLs = []string{"http://a:1", "http://a:2"}, []string{"http://a:1"}
	}
	hostless := func(f *Facts) { f.Report.Cluster.Members[2].Host = "" }
	for name, c := range map[string]struct {
		live, listed string
		edits        edits
		want         string
	}{
		"the same":                 {"abc", "cba", nil, ""},
		"more hosts":               {"abc", "abcde", nil, "scale new=d,e"},
		"fewer hosts":              {"edcba", "abc", nil, "remove-member member=d,e [remove d, e]"},
		"other hosts":              {"abc", "abd", nil, "move-cluster from=c to=a,b,d [remove c]"},
		"fewer and other hosts":    {"abcde", "fgh", nil, "move-cluster from=a,b,c to=f,g,h [remove a, b, c]"},
		"a host that is masked":    {"abc", "abcde", edits{mask}, "scale new=d,e [add d again]"},
		"a host that was lost":     {"abc", "abcde", edits{wasVoter}, "scale new=d,e [add e again]"},
		"a member without a block": {"abc", "abd", edits{hostless, lackSetting}, "manual members; manual settings"},
		"a changed address":        {"ab", "abc", edits{find("address-changed", check.Warning), lackSetting}, "manual settings; manual addresses"},

		"all at once":                 {"abc", "abcde", edits{lackSetting, want("3.6.6")}, "scale new=d,e; upgrade to=3.6.6; configure"},
		"a minor version":             {"abc", "abc", edits{want("3.7.1")}, "upgrade to=3.7.1 [upgrade to 3.7]"},
		"the same version":            {"abc", "abc", edits{want("3.6.5")}, ""},
		"no version":                  {"abc", "abc", edits{want("")}, ""},
		"any patch":                   {"abc", "abc", edits{wantMinor("3.6.16")}, ""},
		"any patch of the next":       {"abc", "abc", edits{wantMinor("3.7.5")}, "upgrade to=3.7 [upgrade to 3.7]"},
		"a lower version":             {"abc", "abc", edits{want("3.5.30")}, "note"},
		"half of an upgrade":          {"abc", "abc", edits{ahead, want("3.7.1")}, "upgrade to=3.7.1 [upgrade to 3.7]"},
		"a member beyond the goal":    {"abc", "abc", edits{ahead, want("3.6.9")}, "note"},
		"kubeadm":                     {"abc", "ab", edits{manage("kubeadm"), want("3.7.1"), lackSetting}, "manual members; manual version; configure"},
		"k3s":                         {"abc", "abcd", edits{manage("k3s"), lackSetting}, "manual members; manual settings"},
		"a timer that follows":        {"abc", "abc", edits{find("timer-outdated", check.Note)}, ""},
		"a timer that does not":       {"abc", "abcde", edits{find("timer-outdated", check.Warning)}, "scale new=d,e; manual timer"},
		"the reason for an upgrade":   {"abc", "abc", edits{find("version-loses-data", check.Critical), want("3.6.6")}, "upgrade to=3.6.6"},
		"settings that are not found": {"abc", "abc", edits{hasSettings}, "manual settings"},
		"a setting before a restart":  {"abc", "abc", edits{hasSettings, awaitRestart}, "configure"},
		"a further client URL":        {"abc", "abc", edits{addURL}, "manual addresses"},
		"a host that is not needed":   {"abc", "abc", edits{unread(0)}, ""},
	} {
		f := site(c.live, c.listed)
		for _, edit := range c.edits {
			edit(&f)
		}
		if got := describe(Compare(f)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRefusals(t *testing.T) {
	heldByRun := func(f *Facts) {
		f.Report.Findings = []check.Finding{{Code: "not-a-member", Remedies: []check.Remedy{{Verb: "resume", RunID: "1"}}}}
	}
	for name, c := range map[string]struct {
		edits edits
		want  string
	}{
		"another ID":               {edits{find("wrong-cluster", check.Critical)}, "init --update"},
		"a member is down":         {edits{find("member-down", check.Warning)}, "etcdplay repair"},
		"an alarm":                 {edits{find("alarm-nospace", check.Critical)}, "etcdplay repair"},
		"an open run":              {edits{find("run-open", check.Note)}, "has not finished"},
		"a host that a run holds":  {edits{heldByRun}, "has not finished"},
		"a run that has failed":    {edits{func(f *Facts) { f.Notes = []runs.Note{{RunID: "1"}} }}, "etcdplay resume 1"},
		"a run at work":            {edits{find("run-at-work", check.Note)}, "Another run"},
		"a leaving host is unread": {edits{unread(2)}, "Host c cannot be read"},
		"a joining host is unread": {edits{unread(3)}, "Host d cannot be read"},
		"another cluster's hosts":  {edits{func(f *Facts) { f.Others = []engine.Cluster{{Name: "two", Members: []string{"c"}}} }}, "cluster two"},
		"another cluster's ID":     {edits{func(f *Facts) { f.Report.Cluster.ID, f.Others = "c1", []engine.Cluster{{Name: "two", ID: "C1"}} }}, "cluster two"},
		"the last endpoint leaves": {edits{func(f *Facts) { f.Wanted.Endpoints, f.Hosts[2].Member.ClientURLs = []string{"c"}, []string{"c"} }}, "endpoints"},
		"settings are not known":   {edits{unread(0), hasSettings}, "Host a cannot be read"},
	} {
		f := site("abc", "abd")
		for _, edit := range c.edits {
			edit(&f)
		}
		compared := Compare(f)
		if got := describe(compared); !strings.HasPrefix(got, "refused") || !strings.Contains(got, c.want) || compared.NextJob() != nil {
			t.Errorf("%s: got %q, want a refusal with %q", name, got, c.want)
		}
	}
}

func TestHistory(t *testing.T) {
	grow := runs.Note{RunID: "r1", Playbook: "scale", User: "ann", Machine: "ws", Voters: []string{"a", "b", "c"}, Members: []string{"d", "e"}, End: "ok"}
	restart := runs.Note{RunID: "r2", Playbook: "rolling-restart", Voters: []string{"a", "b", "c", "d", "e"}, Members: []string{"d", "e"}, End: "ok"}
	f := site("abcde", "abc")
	f.Notes = []runs.Note{restart, grow}
	if got := Compare(f).Differences[0].History; !strings.Contains(got, "Run r1 (scale), by ann on ws") || !strings.Contains(got, "has added d and e.") {
		t.Errorf("got %q", got)
	}
	f.Notes[1].RunID = "own"
	if got := Compare(f).Differences[0].History; got != "" {
		t.Errorf("got %q for the operator's own run", got)
	}
}

func TestCodesExist(t *testing.T) {
	for _, code := range slices.Concat(runCodes, faultCodes, slices.Collect(maps.Keys(subjects))) {
		if !slices.ContainsFunc(check.Codes(), func(c check.Code) bool { return c.Code == code }) {
			t.Errorf("check has no code %s", code)
		}
	}
}
