package eval

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine/world"
)

// These functions give playbooks the arithmetic with which check and repair choose a recovery.

var reachType = cty.Object(map[string]cty.Type{"revision": cty.Number, "applied": cty.Number, "beyond": cty.List(cty.Number), "highest": cty.Number})

func reach() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("data"), anyParam("running")},
		Type:   function.StaticReturnType(reachType),
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			var r attributeReader
			var all []world.Remains
			r.readEach(args[0], func(_, d cty.Value) {
				all = append(all, world.Remains{
					Readable: r.readBool(d, "whole"), Revision: r.readNumber(d, "revision"), Applied: uint64(r.readNumber(d, "applied")),
					Pending: r.readNumber(d, "ahead"), LastWrite: uint64(r.readNumber(d, "last_write")),
				})
			})
			if r.wrong {
				return cty.NilVal, function.NewArgErrorf(0, "the results of etcd_data_dir on several hosts are needed, such as task.data")
			}
			running := world.Remains{Readable: true, Revision: r.readNumber(args[1], "revision"), Applied: uint64(r.readNumber(args[1], "applied"))}
			switch {
			case r.wrong:
				return cty.NilVal, function.NewArgErrorf(1, "the results of a task of type etcd_remains are needed, such as task.before")
			case r.unknown:
				return cty.UnknownVal(ret), nil
			}
			found := world.FindReach(append(all, running))
			var beyond []cty.Value
			for _, n := range found.Beyond[:len(all)] {
				beyond = append(beyond, cty.NumberIntVal(n))
			}
			return cty.ObjectVal(map[string]cty.Value{
				"revision": cty.NumberIntVal(found.Revision), "applied": cty.NumberUIntVal(found.Applied),
				"beyond": listOf(cty.Number, beyond), "highest": cty.NumberIntVal(found.Highest),
			}), nil
		},
	})
}

func longerLogs() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("logs"), anyParam("than")},
		Type:   function.StaticReturnType(cty.List(cty.String)),
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			var r attributeReader
			readEnd := func(log cty.Value) world.Remains {
				return world.Remains{Term: uint64(r.readNumber(log, "term")), Index: uint64(r.readNumber(log, "index"))}
			}
			own := readEnd(args[1])
			if r.wrong {
				return cty.NilVal, function.NewArgErrorf(1, "the results of etcd2_data or etcd_data_dir on one host are needed")
			}
			var hosts []cty.Value
			r.readEach(args[0], func(host, log cty.Value) {
				if r.wrong = r.wrong || host.Type() != cty.String; r.readBool(log, "exists") && readEnd(log).HasLongerLog(own) {
					hosts = append(hosts, host)
				}
			})
			switch {
			case r.wrong:
				return cty.NilVal, function.NewArgErrorf(0, "the results of etcd2_data or etcd_data_dir by host are needed, such as task.logs")
			case r.unknown:
				return cty.UnknownVal(ret), nil
			}
			return listOf(cty.String, hosts), nil
		},
	})
}

// readEach visits the elements of a list or a map.
func (r *attributeReader) readEach(all cty.Value, visit func(key, element cty.Value)) {
	switch {
	case !all.IsKnown():
		r.unknown = true
	case all.IsNull() || !all.CanIterateElements():
		r.wrong = true
	default:
		for key, element := range all.Elements() {
			visit(key, element)
		}
	}
}

// readNumber returns 0 if the attribute cannot be read.
func (r *attributeReader) readNumber(object cty.Value, name string) (n int64) {
	if v, ok := r.read(object, name, cty.Number); ok {
		n, _ = v.AsBigFloat().Int64() // revisions and indexes are whole numbers
	}
	return n
}

func (r *attributeReader) readBool(object cty.Value, name string) bool {
	v, ok := r.read(object, name, cty.Bool)
	return ok && v.True()
}
