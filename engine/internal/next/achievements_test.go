package next

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/world"
)

func newType(name string, purpose engine.Purpose, kind engine.Kind, args ...string) *engine.Type {
	t := &engine.Type{Name: name, Purpose: purpose, Effect: engine.Change, Opaque: name == "exec"}
	for _, arg := range args {
		t.Args = append(t.Args, engine.Arg{Name: arg, Type: cty.String, Kind: kind})
	}
	return t
}

func newUnitType() *engine.Type {
	type args struct {
		State string `play:"state"`
	}
	return engine.Define(engine.Spec[args, bool, struct{}]{
		Name: "unit", Doc: "Runs the member's unit.", Purpose: engine.RunsUnit, Effect: engine.Change, Where: engine.OnHost,
		DeedOf: func(a args, _ map[string]bool) engine.Deed { return engine.Deed{State: engine.UnitState(a.State)} },
		Apply:  func(context.Context, engine.Hands, args, bool) (struct{}, error) { return struct{}{}, nil },
	})
}

// deed is a task that TestAchievements can name.
type deed struct {
	*engine.Type
	host string
	args []string
}

func listDeeds() map[string]deed {
	var text engine.Kind
	exec, unit := newType("exec", "", text, "argv"), newUnitType()
	move, file := newType("move", engine.MovesData, engine.AbsPath, "from", "to"), newType("file", "", engine.AbsPath, "path")
	remove := newType("remove", engine.RemovesMember, engine.MemberID, "id")
	return map[string]deed{
		"read": {&engine.Type{Name: "read", Effect: engine.Read}, "", nil}, "silence": {exec, "", []string{"true"}},
		"drain": {exec, "a", []string{"true"}}, "patch": {exec, "a", []string{"true"}}, "wipe": {exec, "a", []string{"rm -rf /data"}},
		"stop": {unit, "a", []string{"stopped"}}, "start": {unit, "a", []string{"started"}}, "restart": {unit, "a", []string{"restarted"}},
		"move": {move, "a", []string{"/data", "/old"}}, "back": {move, "a", []string{"/old", "/data"}}, "aside": {move, "a", []string{"/data", "/failed"}},
		"conf": {file, "a", []string{"/conf"}}, "add": {newType("add", engine.AddsMember, text), "", nil},
		"remove": {remove, "", []string{"1"}}, "undo": {remove, "", []string{"2"}},
		"promote": {newType("promote", "", engine.MemberID, "id"), "", []string{"2"}},
	}
}

// TestAchievements fails a phase after its tasks, on a host a with the old member 1 and perhaps a new member 2.
func TestAchievements(t *testing.T) {
	const replace = "silence drain read stop remove move add conf start promote"
	for _, c := range []struct {
		tasks, rescue, always string
		isEdited, isDown      bool
		again                 string
	}{
		{tasks: "read conf silence", always: "silence", again: "read conf silence"},
		{tasks: replace, always: "silence", again: "silence drain start"},
		{tasks: "read stop remove move add conf start", always: "silence", isEdited: true, again: ""},
		{tasks: "read stop remove add conf start", rescue: "drain", again: "conf start"},
		{tasks: replace, rescue: "stop", isDown: true, again: "silence drain conf start"},
		{tasks: replace, rescue: "stop undo aside", isDown: true, again: "silence drain stop add conf start promote"},
		{tasks: "read stop remove", always: "silence", isDown: true, again: "stop"},
		{tasks: "read stop move", rescue: "back start", again: "read stop move"},
		{tasks: "wipe stop remove add start", always: "drain", again: ""},
		{tasks: "patch remove add start", always: "drain", again: ""},
		{tasks: "remove silence add start", always: "silence", again: ""},
		{tasks: "remove add wipe start", rescue: "stop", isDown: true, again: "start"},
		{tasks: "conf stop move patch start", always: "drain", again: "conf stop start"},
		{tasks: "stop move patch start", rescue: "stop", isDown: true, again: "stop start"},
		{tasks: "stop patch start", rescue: "stop drain start", again: "stop patch start"},
		{tasks: "silence stop patch start read", always: "silence", again: "silence read"},
		{tasks: "read conf restart", always: "silence", again: ""},
		{tasks: "read conf restart", always: "drain", again: "conf restart"},
		{tasks: "patch restart", always: "silence", again: "patch restart"},
		{tasks: "conf restart read remove", always: "silence", isEdited: true, again: "conf restart read"},
	} {
		w, ph := failPhase(t, c.tasks, c.rescue, c.always)
		w.Edits.Inventory = c.isEdited
		member := world.Member{ID: "2", Name: "a", Host: "a", Health: world.Healthy}
		if c.isDown {
			member.Health = world.Unhealthy
		}
		if err := w.State.Apply(w.Begin(ph, Present{Cluster: &world.Cluster{Known: true, Members: []world.Member{member}}}).Line); err != nil {
			t.Fatal(err)
		}
		again := slices.DeleteFunc(strings.Fields(c.tasks), func(name string) bool { return w.State.IsDone("task." + name) })
		if got := strings.Join(again, " "); got != c.again {
			t.Errorf("%+v: these run again: %s", c, got)
		}
	}
}

func failPhase(t *testing.T, tasks, rescue, always string) (Walk, *engine.Phase) {
	ph, deeds, peer := &engine.Phase{}, listDeeds(), []string{"http://127.0.0.1:2380"}
	listMembers := func(id string) *history.MembersLine {
		c := &world.Cluster{ID: "c"}
		if id != "" {
			c.Members = []world.Member{{ID: id, PeerURLs: peer}}
		}
		return new(history.ListedMembers(c))
	}
	key := history.PhaseKey("", 0)
	lines := []any{process("run"), history.ClusterLine{T: "cluster", MembersLine: *listMembers("1")}, history.PhaseLine{T: "phase", Key: key, State: history.PhaseBegun}}
	do := func(names, prefix string, place engine.Place) (all []*engine.Task) {
		for name := range strings.FieldsSeq(names) {
			d, attrs := deeds[name], map[string]cty.Value{}
			for i, arg := range d.Args {
				attrs[arg.Name] = cty.StringVal(d.args[i])
			}
			args, err := journal.Encode(cty.ObjectVal(attrs))
			if err != nil {
				t.Fatal(err)
			}
			address := "task." + prefix + name
			done := history.DoneLine{T: "done", Task: address, Type: d.Name, Host: d.host, Effect: d.Effect, Place: place, Status: outcome.OK, Changed: d.Effect != engine.Read}
			done.Members = map[string]*history.MembersLine{"add": listMembers("2"), "remove": listMembers(""), "undo": listMembers("")}[name]
			lines = append(lines, history.IntentLine{T: "intent", Task: address, Type: d.Name, Host: d.host, Place: place, Args: args}, done)
			all = append(all, &engine.Task{Name: prefix + name, Type: d.Type})
		}
		return all
	}
	ph.Tasks, ph.Rescue, ph.Always = do(tasks, "", engine.InPhase), do(rescue, "rescue_", engine.InRescue), do(always, "always_", engine.InAlways)
	lines = append(lines, history.PhaseLine{T: "phase", Key: key, State: history.PhaseRescuing},
		history.PhaseLine{T: "phase", Key: key, State: history.PhaseFailed, Tasks: evaluate.ListRepeated(ph, "")}, process("resume"))
	p := &engine.Program{
		Phases: []*engine.Phase{ph}, Cluster: engine.Cluster{Unit: "etcd.service", DataDir: "/data"},
		Hosts: []engine.HostSpec{{Name: "a"}},
	}
	p.Hosts[0].Member.PeerURLs = peer
	return Walk{State: stateAfter(t, lines...), Program: p}, ph
}
