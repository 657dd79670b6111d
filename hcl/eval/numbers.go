package eval

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

func numberFunctions() []Function {
	return []Function{
		{
			Name: "abs", Group: "numbers", Signature: "abs(n number) number",
			Doc:     "The number without its sign.",
			Example: `abs(-2)`, Yields: `2`, Impl: bounded(stdlib.AbsoluteFunc, nil),
		},
		{
			Name: "ceil", Group: "numbers", Signature: "ceil(n number) number",
			Doc:     "n rounded up to a whole number.",
			Example: `ceil(1.2)`, Yields: `2`, Impl: bounded(stdlib.CeilFunc, nil),
		},
		{
			Name: "floor", Group: "numbers", Signature: "floor(n number) number",
			Doc:     "n rounded down to a whole number.",
			Example: `floor(1.8)`, Yields: `1`, Impl: bounded(stdlib.FloorFunc, nil),
		},
		{
			Name: "max", Group: "numbers", Signature: "max(numbers...) number",
			Doc:     "The largest of the numbers.",
			Example: `max(1, 3, 2)`, Yields: `3`, Impl: bounded(stdlib.MaxFunc, nil),
		},
		{
			Name: "min", Group: "numbers", Signature: "min(numbers...) number",
			Doc:     "The smallest of the numbers.",
			Example: `min(2, 1, 3)`, Yields: `1`, Impl: bounded(stdlib.MinFunc, nil),
		},
		{
			Name: "sum", Group: "numbers", Signature: "sum(numbers list(number)) number",
			Doc:     "The sum of a list or a set of numbers. An empty list yields 0.",
			Example: `sum([1, 2, 4.5])`, Yields: `7.5`, Impl: bounded(pureFunction(cty.Number, addNumbers, param("numbers", cty.List(cty.Number))), nil),
		},
	}
}

func addNumbers(args []cty.Value) (cty.Value, error) {
	total := cty.Zero
	for i, n := range args[0].AsValueSlice() {
		if n.IsNull() {
			return cty.NilVal, function.NewArgErrorf(0, "element %d is null", i)
		}
		total = total.Add(n)
	}
	return total, nil
}
