package eval

import (
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

func timeFunctions() []Function {
	return []Function{
		{
			Name: "timeadd", Group: "times", Signature: "timeadd(time string, duration string) string",
			Doc:     "The time after a duration, which may be negative. Times are written as in RFC 3339. For a time from now on, begin with a task of type clock: run.started_at is when the plan was made, which may be days before the run.",
			Example: `timeadd("2026-11-22T23:30:00Z", "1h")`, Yields: `"2026-11-23T00:30:00Z"`, Impl: bounded(stdlib.TimeAddFunc, nil),
		},
		{
			Name: "timecmp", Group: "times", Signature: "timecmp(a string, b string) number",
			Doc:     "Compares two times in RFC 3339: -1 if a is before b, 0 if they are the same moment, and 1 if a is after b.",
			Example: `timecmp("2026-11-22T01:00:00+02:00", "2026-11-22T00:00:00Z")`, Yields: `-1`,
			Impl: bounded(pureFunction(cty.Number, compareTimes, param("a", cty.String), param("b", cty.String)), nil),
		},
		{
			Name: "formatdate", Group: "times", Signature: "formatdate(format string, time string) string",
			Doc:     "A time in another form. YYYY, MM, DD, hh, mm, ss and Z stand for its parts; other letters need single quotes.",
			Example: `formatdate("YYYY-MM-DD 'at' hh:mm", "2026-11-22T23:30:00Z")`, Yields: `"2026-11-22 at 23:30"`, Impl: bounded(stdlib.FormatDateFunc, nil),
		},
	}
}

func compareTimes(args []cty.Value) (cty.Value, error) {
	var times [2]time.Time
	for i, a := range args {
		parsed, err := time.Parse(time.RFC3339, a.AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(i, "%s is not a time in RFC 3339, such as 2026-11-22T23:30:00Z", quote(a.AsString()))
		}
		times[i] = parsed
	}
	return cty.NumberIntVal(int64(times[0].Compare(times[1]))), nil
}
