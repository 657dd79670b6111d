package eval

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

// lookup differs from that of cty, which converts the default to the type of the elements, and gives up if any
// element is unknown. Its default also replaces null, since JSON has both forms for an optional field.
func lookup() function.Function {
	fallback := anyParam("default")
	fallback.AllowNull = true
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("map"), param("key", cty.String), fallback},
		Type: func(args []cty.Value) (cty.Type, error) {
			return cty.DynamicPseudoType, requireMaps(args[:1])
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			collection, key, otherwise := args[0], args[1], args[2]
			if !collection.IsKnown() {
				return cty.DynamicVal, nil
			}
			element, isPresent := collection.AsValueMap()[key.AsString()]
			switch {
			case !isPresent || element.IsNull():
				return otherwise, nil
			case !element.IsKnown() && element.Range().CouldBeNull():
				return cty.DynamicVal, nil
			}
			return element, nil
		},
	})
}
