// Package report has the texts and records about runs that several commands, notices and bug reports
// share. It only formats. It must not know where a text goes.
package report

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// FindingsText returns diagnostics as people read them. sources has the files that they refer to.
func FindingsText(ds engine.Diagnostics, sources map[string][]byte, o diag.Options) string {
	var b strings.Builder
	_ = diag.Write(&b, ds, sources, o) // to memory
	return b.String()
}

// EventLine returns the line of --json about an event.
func EventLine(ev runs.Event, sources map[string][]byte) string {
	return render.EventRecord(ev, func(ds engine.Diagnostics) json.RawMessage {
		all := make([]any, 0, len(ds))
		for _, d := range ds {
			all = append(all, diag.JSON(d, sources))
		}
		return JSON(all)
	}).Line()
}

// JSON encodes a value of this program, which cannot fail.
func JSON(v any) json.RawMessage {
	raw, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("etcdplay: cannot encode a record as JSON: %v", err))
	}
	return raw
}

// Table returns lines whose cells are separated by tabs, with the cells in columns.
func Table(lines string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(w, lines) // to memory
	_ = w.Flush()
	return b.String()
}

// Time returns a time as commands print it, in UTC.
func Time(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }

// TimeOr is Time, or otherwise for the zero time.
func TimeOr(t time.Time, otherwise string) string {
	if t.IsZero() {
		return otherwise
	}
	return Time(t)
}

// StringAttr returns a string attribute of an object, "" if it has none of that name.
func StringAttr(v cty.Value, name string) string {
	if v == cty.NilVal || v.IsNull() || !v.IsKnown() || !v.Type().IsObjectType() || !v.Type().HasAttribute(name) {
		return ""
	}
	attr, _ := v.GetAttr(name).Unmark()
	if attr.Type() != cty.String || attr.IsNull() || !attr.IsKnown() {
		return ""
	}
	return attr.AsString()
}
