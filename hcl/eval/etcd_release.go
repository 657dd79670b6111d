package eval

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine/releases"
)

func whyNotJoin() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		var others []string
		for _, v := range args[1].AsValueSlice() {
			if !v.IsNull() {
				others = append(others, v.AsString())
			}
		}
		return cty.StringVal(releases.WhyNotJoin(args[0].AsString(), others)), nil
	}, param("version", cty.String), param("others", cty.List(cty.String)))
}
