package planfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Compare returns in which points, that a run could notice, the second plan is another one than
// the first. What changes by itself, such as the size of a database, does not count.
func Compare(then, now *Plan) []Difference {
	then = then.inState(now.StateDir)
	ds := differences(CompareWorlds(then, now))
	ds.compareSteps(then.Steps, now.Steps)
	ds.compareOutputs(then.Outputs, now.Outputs)
	return ds
}

// inState returns the plan as it would be if etcdplay had its own files in dir: for another user, or
// on another machine.
func (p *Plan) inState(dir string) *Plan {
	if p.StateDir == dir || p.StateDir == "" {
		return p
	}
	quoted := func(path string) string {
		text, _ := prose.JSON(path) // a string always has a JSON form
		return strings.Trim(string(text), `"`)
	}
	text, err := prose.JSON(p)
	if err != nil {
		return p
	}
	var moved Plan
	if json.Unmarshal([]byte(strings.ReplaceAll(string(text), quoted(p.StateDir), quoted(dir))), &moved) != nil {
		return p
	}
	return &moved
}

// CompareWorlds compares what plans are made from, and the clusters that they found, but not what
// the plans do.
func CompareWorlds(then, now *Plan) []Difference {
	ds := differences(CompareSources(then, now))
	for _, path := range unionOf(then.Templates, now.Templates) {
		ds.note("template "+path, describeDigest(then.Templates[path]), describeDigest(now.Templates[path]))
	}
	ds.compareClusters(&then.Cluster, &now.Cluster)
	return ds
}

// CompareSources compares only playbook, inventory and the values of variables.
func CompareSources(then, now *Plan) []Difference {
	ds := differences(CompareFiles(then, now))
	before, after := byKey(then.Inputs, now.Inputs, func(in Input) string { return in.Name })
	for _, name := range unionOf(before, after) {
		ds.compareInputs(before[name], after[name])
	}
	return ds
}

// CompareFiles compares only playbook and inventory.
func CompareFiles(then, now *Plan) []Difference {
	var ds differences
	if then.Playbook.Digest != now.Playbook.Digest {
		ds.note("playbook", then.describePlaybook(), now.describePlaybook())
	}
	if then.Inventory != now.Inventory {
		ds.note("inventory", then.describeInventory(), now.describeInventory())
	}
	return ds
}

func (p *Plan) describePlaybook() string {
	return fmt.Sprintf("%s, %s, in etcdplay %s", strings.TrimSpace(p.Playbook.Name+" "+p.Playbook.Version), describeDigest(p.Playbook.Digest), p.Etcdplay)
}

func (p *Plan) describeInventory() string {
	path := p.Invocation.Inventory
	if !filepath.IsAbs(path) {
		path = filepath.Join(p.Invocation.Dir, path)
	}
	return path + ", " + describeDigest(p.Inventory)
}

func describeDigest(digest string) string {
	if digest == "" {
		return "none"
	}
	return "content " + ShortHash(digest)
}

// compareInputs notes a variable whose value differs. Its source tells where to look.
func (ds *differences) compareInputs(then, now Input) {
	a, b := decoded(&then.Value), decoded(&now.Value)
	if then.Sensitive && now.Sensitive || !then.Sensitive && runs.MatchesPlan(a, now.Value.comparable(b)) {
		return
	}
	describe := func(in Input, v cty.Value) string {
		if in.Name == "" {
			return "no such variable"
		}
		return formatValue(v) + " (" + in.Source + ")"
	}
	ds.note("variable "+cmp.Or(then.Name, now.Name), describe(then, a), describe(now, b))
}

type differences []Difference

// note adds a difference unless then and now are equal.
func (ds *differences) note(what, then, now string) {
	if then != now {
		*ds = append(*ds, Difference{What: what, Then: then, Now: now})
	}
}

// decoded returns the value; null if there is none.
func decoded(v *Value) cty.Value {
	if v != nil {
		if plain, err := v.Decode(); err == nil {
			return plain
		}
	}
	return cty.NullVal(cty.DynamicPseudoType)
}

// comparable returns the value with its sensitive parts if they are known, else decoded. A stored plan may
// have plain values that count as secrets.
func (v *Value) comparable(decoded cty.Value) cty.Value {
	if v == nil || v.whole == nil {
		return decoded
	}
	return v.whole()
}

// formatValue returns a value for people, as JSON.
func formatValue(v cty.Value) string {
	switch {
	case v.ContainsMarked():
		return "(sensitive)"
	case v.IsNull():
		return "none"
	case !v.IsWhollyKnown():
		return "known during the run"
	}
	b, err := ctyjson.Marshal(v, v.Type())
	if err != nil {
		return v.Type().FriendlyName()
	}
	return string(b)
}

func (ds *differences) compareClusters(then, now *Cluster) {
	ds.note("ID of the cluster", cmp.Or(then.ID, "none"), cmp.Or(now.ID, "none"))
	before, after := byKey(then.Members, now.Members, func(m Member) string { return m.ID })
	for _, id := range unionOf(before, after) {
		a, was := before[id]
		b, is := after[id]
		if was && is && (a.Version == "" || b.Version == "") {
			b.Version = a.Version
		}
		ds.note("member "+id, a.describe(was), b.describe(is))
	}
	ds.note("members and quorum", describeBudget(then.Budget), describeBudget(now.Budget))
}

func (m Member) describe(isListed bool) string {
	if !isListed {
		return "not a member"
	}
	words := []string{cmp.Or(m.Name, "without a name")}
	if m.Host != "" && m.Host != m.Name {
		words = append(words, "on "+m.Host)
	}
	words = append(words, "at "+strings.Join(slices.Sorted(slices.Values(m.PeerURLs)), " "))
	if m.Learner {
		words = append(words, "a learner")
	}
	if m.Version != "" {
		words = append(words, "etcd "+m.Version)
	}
	if m.Healthy {
		return strings.Join(append(words, "healthy"), ", ")
	}
	return strings.Join(append(words, "not healthy"), ", ")
}

func describeBudget(b world.Budget) string {
	if !b.Known {
		return "not known"
	}
	text := fmt.Sprintf("%d of %d voters healthy, quorum %d", b.Healthy, b.Voters, b.Quorum)
	if b.Learners > 0 {
		text += fmt.Sprintf(", learners: %d", b.Learners)
	}
	return text
}

func (ds *differences) compareSteps(then, now []Step) {
	after := map[string]*Step{}
	for i := range now {
		after[now[i].Address] = &now[i]
	}
	before := map[string]bool{}
	for i := range then {
		a := &then[i]
		before[a.Address] = true
		b := after[a.Address]
		switch isHook := runs.IsHook(a.Address); {
		case b == nil && isHook: // whether it runs follows from the other steps, of which some adapt
		case b == nil:
			ds.note(a.Address, a.describe(), "not in the plan")
		case isHook && !a.Skipped && !b.Skipped:
			ds.compareArguments(a, b)
		default:
			ds.compareStep(a, b)
		}
	}
	for i := range now {
		if b := &now[i]; !before[b.Address] && !runs.IsHook(b.Address) {
			ds.note(b.Address, "not in the plan", b.describe())
		}
	}
}

func (ds *differences) compareStep(then, now *Step) {
	if a, b := then.describe(), now.describe(); a != b {
		ds.note(then.Address, a, b)
		return
	}
	if then.Role == engine.Assert {
		return // a plan in which it does not hold ends there
	}
	ds.compareArguments(then, now)
	ds.compareOutlines(then.Outline, now.Outline)
	if then.Adapts || then.Effect == engine.Read {
		return
	}
	ds.compareAttributes(then.Address+": result ", then.Results, now.Results, incidentalResults...)
	if len(then.Diffs) == 0 && !decoded(then.Args).IsWhollyKnown() {
		return // the saved plan has left the files open, and now there may be drafts of them
	}
	before, after := byKey(then.Diffs, now.Diffs, func(d Diff) string { return d.Path })
	for _, path := range unionOf(before, after) {
		a, b := before[path], after[path]
		ds.note(then.Address+": present content of "+path, a.had(), b.had())
		ds.note(then.Address+": new content of "+path, a.gets(), b.gets())
		if a.had() == b.had() && a.Rest != b.Rest && a.Path == b.Path {
			ds.note(then.Address+": present content of "+path, "lines that stay: content "+ShortHash(a.Rest), "lines that stay: content "+ShortHash(b.Rest))
		}
	}
}

func (d Diff) had() string {
	if !d.Exists {
		return "no file"
	}
	return d.Before
}

func (d Diff) gets() string {
	switch {
	case d.Path == "":
		return "not written"
	case d.Removed:
		return "removed"
	}
	return d.After
}

// compareArguments notes in which arguments a step differs, unless a run would accept other arguments too.
func (ds *differences) compareArguments(then, now *Step) {
	if !now.mayDiffer {
		ds.compareAttributes(now.Address+": argument ", then.Args, now.Args, now.varying...)
	}
}

// incidentalResults are the results of a change that say nothing about what a run writes. The first repeats Step.Needed,
// and the second differs after each restart of a unit. All other results count even if there is nothing to change, because a
// later step may use what is already there, such as an uploaded script.
var incidentalResults = []string{"changed", "invocation_id"}

// compareAttributes notes in which attributes two objects differ.
func (ds *differences) compareAttributes(what string, then, now *Value, ignored ...string) {
	a, b := attributes(then), attributes(now)
	for _, name := range lists.Without(unionOf(a, b), ignored...) {
		x, y := orNull(a[name]), orNull(b[name])
		if now != nil && now.whole != nil && !x.ContainsMarked() && now.whole().Type().HasAttribute(name) && runs.MatchesPlan(x, now.whole().GetAttr(name)) {
			continue // see comparable
		}
		if !runs.MatchesPlan(x, y) {
			ds.note(what+name, formatValue(x), formatValue(y))
		}
	}
}

func attributes(v *Value) map[string]cty.Value {
	if v == nil {
		return nil
	}
	plain, err := v.Decode()
	if err != nil || !plain.Type().IsObjectType() || plain.IsNull() {
		return nil // the hash says that the document is as it was written
	}
	plain, _ = plain.Unmark()
	return plain.AsValueMap()
}

func orNull(v cty.Value) cty.Value {
	if v == cty.NilVal {
		return cty.NullVal(cty.DynamicPseudoType)
	}
	return v
}

// describe says what a run is held to, besides arguments and results.
func (s *Step) describe() string {
	if s.Kind == runs.PhaseEntry {
		return "phase" + s.when()
	}
	words := []string{string(s.Effect), s.Type + prose.OnHost(s.Host)}
	if !s.Needed && !s.Adapts && !s.Skipped && (s.Effect == engine.Change || s.Effect == engine.Destroy) {
		words = append(words, "(nothing to change)")
	}
	return strings.Join(words, " ") + s.when()
}

func (s *Step) when() string {
	switch {
	case s.Skipped:
		return ", skipped"
	case s.Perhaps:
		return ", perhaps"
	}
	return ""
}

func (ds *differences) compareOutputs(then, now []Output) {
	before, after := map[string]*Value{}, map[string]*Value{}
	for i, out := range then {
		if !out.Varies {
			before[out.Name] = &then[i].Value
		}
	}
	for i, out := range now {
		if !out.Varies {
			after[out.Name] = &now[i].Value
		}
	}
	for _, name := range unionOf(before, after) {
		if a, b := decoded(before[name]), decoded(after[name]); !runs.MatchesPlan(a, b) && !runs.MatchesPlan(a, after[name].comparable(b)) {
			ds.note("output "+name, formatValue(a), formatValue(b))
		}
	}
}

// byKey returns the elements of two lists by their keys.
func byKey[V any](then, now []V, key func(V) string) (before, after map[string]V) {
	before, after = map[string]V{}, map[string]V{}
	for _, v := range then {
		before[key(v)] = v
	}
	for _, v := range now {
		after[key(v)] = v
	}
	return before, after
}

// unionOf returns the keys of both maps in order.
func unionOf[V any](a, b map[string]V) []string {
	return lists.Union(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
}
