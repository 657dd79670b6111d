package eval

import (
	"slices"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

func leaderLast() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("hosts"), anyParam("health")},
		Type: func(args []cty.Value) (cty.Type, error) {
			ty, err := memberType(args[0].Type())
			if err != nil || ty.HasDynamicTypes() {
				return cty.DynamicPseudoType, err
			}
			return cty.List(ty), nil
		},
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			hosts, known, err := membersOf(args[0])
			if err != nil || !known || ret == cty.DynamicPseudoType {
				return cty.UnknownVal(ret), err
			}
			if len(hosts) == 0 {
				return cty.ListValEmpty(ret.ElementType()), nil
			}
			var r attributeReader
			for _, h := range hosts {
				r.read(h, "name", cty.String)
			}
			if r.wrong {
				return cty.NilVal, function.NewArgErrorf(0, "a list of hosts is needed, such as cluster.members")
			}
			ranks := r.readRanks(args[1])
			switch {
			case r.wrong:
				return cty.NilVal, function.NewArgErrorf(1, "the results of a task of type etcd_health are needed, such as task.health")
			case r.unknown:
				return cty.UnknownVal(ret), nil
			}
			rank := func(h cty.Value) int { return ranks[h.GetAttr("name").AsString()] }
			slices.SortStableFunc(hosts, func(a, b cty.Value) int { return rank(a) - rank(b) })
			return cty.ListVal(hosts), nil
		},
	})
}

// attributeReader reads attributes of objects, and notes whether any was not known or not there.
type attributeReader struct{ unknown, wrong bool }

// read returns an attribute of this type; ok is false if there is no known one.
func (r *attributeReader) read(object cty.Value, name string, ty cty.Type) (v cty.Value, ok bool) {
	if v = object; v.IsKnown() {
		if v.IsNull() || !v.Type().IsObjectType() || !v.Type().HasAttribute(name) {
			r.wrong = true
			return v, false
		}
		v = v.GetAttr(name)
	}
	ok = v.IsKnown() && !v.IsNull() && (v.Type() == ty || ty == cty.DynamicPseudoType && isSequence(v.Type()))
	r.unknown, r.wrong = r.unknown || !v.IsKnown(), r.wrong || v.IsKnown() && !ok
	return v, ok
}

// readRanks returns, by the name of a host, 2 for the leader and 1 for another voter.
func (r *attributeReader) readRanks(health cty.Value) map[string]int {
	ranks := map[string]int{}
	leader, hasLeader := r.read(health, "leader_id", cty.String)
	members, ok := r.read(health, "members", cty.DynamicPseudoType)
	if !ok || !hasLeader {
		return nil
	}
	for _, m := range members.Elements() {
		id, hasID := r.read(m, "id", cty.String)
		host, hasHost := r.read(m, "host", cty.String)
		learner, hasVote := r.read(m, "learner", cty.Bool)
		switch {
		case !hasID || !hasHost || !hasVote || learner.True():
		case id.RawEquals(leader):
			ranks[host.AsString()] = 2
		default:
			ranks[host.AsString()] = 1
		}
	}
	return ranks
}
