package eval

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine/size"
)

func sizeFunctions() []Function {
	return []Function{
		{
			Name: "parse_size", Group: "sizes", Signature: "parse_size(size string) number",
			Doc:     "The number of bytes of a size. Units with an i count by 1024, the others by 1000. A size without a unit is in bytes.",
			Example: `parse_size("100MiB")`, Yields: `104857600`, Impl: bounded(parseSize(), nil),
		},
		{
			Name: "format_size", Group: "sizes", Signature: "format_size(bytes number) string",
			Doc:     "A number of bytes in human-readable form, with a suitable unit.",
			Example: `format_size(104857600)`, Yields: `"100 MiB"`, Impl: bounded(formatSize(), nil),
		},
	}
}

func parseSize() function.Function {
	return pureFunction(cty.Number, func(args []cty.Value) (cty.Value, error) {
		n, err := size.Parse(args[0].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		return cty.NumberIntVal(n), nil
	}, param("size", cty.String))
}

func formatSize() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		n, _ := args[0].AsBigFloat().Int64() // a fraction of a byte, and what is beyond int64, does not matter
		return cty.StringVal(size.Format(n)), nil
	}, param("bytes", cty.Number))
}
