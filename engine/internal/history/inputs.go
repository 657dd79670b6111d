package history

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// NewRunLine returns the first line of the journal.
func NewRunLine(p *engine.Program, id engine.Identity, inv Invocation) (runLine, error) {
	key := make([]byte, 32)
	rand.Read(key)
	head := runLine{
		V: journal.Version, T: "run", ID: id.ID, StartedAt: id.StartedAt, User: id.User, Rehearsal: id.Rehearsal, Invocation: inv,
		Playbook: playbookLine{Name: p.Name, Version: p.Version, Language: p.Language, File: p.File, Digest: p.Digest},
		Cluster:  p.Cluster.Name, Inventory: p.Inventory, Templates: p.Templates, Changes: p.Changes, Apart: evaluate.ReachOf(p) == evaluate.ChangesApart, Key: key,
	}
	for _, in := range p.Inputs {
		l := InputLine{Name: in.Name, Source: in.Source, Sensitive: in.Sensitive || in.Value.ContainsMarked()}
		var err error
		v := in.Value
		if l.Sensitive {
			if l.HMAC, err = SealValue(key, v); err != nil {
				return runLine{}, err
			}
			v = cty.NullVal(v.Type())
		}
		if l.Value, err = journal.Encode(v); err != nil {
			return runLine{}, outcome.Errorf(outcome.ErrInput, "variable %s: %w", in.Name, err)
		}
		head.Inputs = append(head.Inputs, l)
	}
	return head, nil
}

func (f *State) addOverride(l OverrideLine) {
	f.overrides = append(f.overrides, l.Text+" ("+l.By+")")
	for _, assignment := range l.Vars {
		name, _, _ := strings.Cut(assignment, "=")
		others := lists.Filter(f.Head.Invocation.Vars, func(v string) bool { return !strings.HasPrefix(v, name+"=") })
		f.Head.Invocation.Vars = append(others, assignment)
	}
}

// SealValue returns a keyed hash of a sensitive value, to detect a changed one.
func SealValue(key []byte, v cty.Value) ([]byte, error) {
	plain, _ := v.UnmarkDeep()
	b, err := ctyjson.Marshal(plain, plain.Type())
	if err != nil {
		return nil, err
	}
	m := hmac.New(sha256.New, key)
	m.Write(b)
	return m.Sum(nil), nil
}

// NameHosts replaces each host of the inventory in v by its name. What the inventory says
// about a host may change during a run, like everything else in it: see acceptChanges.
func NameHosts(v cty.Value) cty.Value {
	named, err := cty.Transform(v, func(_ cty.Path, v cty.Value) (cty.Value, error) {
		ty := v.Type()
		switch {
		case !ty.IsObjectType() || !ty.HasAttribute("name") || !ty.HasAttribute("address") || !ty.HasAttribute("member"):
			return v, nil
		case v.IsNull():
			return cty.NullVal(cty.String), nil
		}
		return v.GetAttr("name"), nil
	})
	if err != nil {
		return v
	}
	return named
}
