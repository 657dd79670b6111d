package eval

import "github.com/zclconf/go-cty/cty/function/stdlib"

func timeFunctions() []Function {
	return []Function{
		{
			Name: "timeadd", Group: "times", Signature: "timeadd(time string, duration string) string",
			Doc:     "The time after a duration, which may be negative. Times are written as in RFC 3339. For a time from now on, begin with a task of type clock: run.started_at is when the plan was made, which may be days before the run.",
			Example: `timeadd("2026-11-22T23:30:00Z", "1h")`, Yields: `"2026-11-23T00:30:00Z"`, Impl: bounded(stdlib.TimeAddFunc, nil),
		},
		{
			Name: "formatdate", Group: "times", Signature: "formatdate(format string, time string) string",
			Doc:     "A time in another form. YYYY, MM, DD, hh, mm, ss and Z stand for its parts; other letters need single quotes.",
			Example: `formatdate("YYYY-MM-DD 'at' hh:mm", "2026-11-22T23:30:00Z")`, Yields: `"2026-11-22 at 23:30"`, Impl: bounded(stdlib.FormatDateFunc, nil),
		},
	}
}
