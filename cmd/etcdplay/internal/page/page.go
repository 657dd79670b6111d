// Package page writes a plan, a run or a rehearsal as one HTML page that needs nothing else: no
// script, and no file from elsewhere. Its values are also in it as JSON; see Data. It must not know hosts or the
// command line.
//
// Begin with Write. The text is in page.html, and how it looks in page.css.
package page

import (
	"bytes"
	_ "embed"
	"html/template"
	"io"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Content is what a page shows. At least one of its pointers is set. With Rehearsal, Run is the
// one in the sandbox. With Run, Plan is the one that it carries out; nil if it has kept none.
type Content struct {
	Plan      *planfile.File
	Run       *runs.Record
	Rehearsal *rehearsal.Result
	Made      time.Time
	Version   string // of etcdplay
}

//go:embed page.html
var layout string

//go:embed page.css
var style string

// Write writes the page.
func Write(w io.Writer, c Content) error {
	v, err := newView(&c)
	if err != nil {
		return err
	}
	return writeLayout(w, layout, v, template.FuncMap{"span": span, "pieces": pieces})
}

// textLayout is for all pages: "names" keeps words with a dash on one line, and "prose" also marks what is typed.
const textLayout = `{{define "names"}}{{range names .}}{{if .Code}}<span class="name">{{.Text}}</span>{{else}}{{.Text}}{{end}}{{end}}{{end}}
{{- define "prose"}}{{range prose .}}{{if .Code}}<code>{{template "names" .Text}}</code>{{else}}{{template "names" .Text}}{{end}}{{end}}{{end}}`

func writeLayout(w io.Writer, layout string, v any, funcs template.FuncMap) error {
	t, err := template.New("page").Funcs(funcs).Funcs(template.FuncMap{"utc": utc, "prose": splitCode, "names": names}).Parse(textLayout + layout)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := t.Execute(&b, v); err != nil {
		return err
	}
	_, err = io.WriteString(w, clean(b.String()))
	return err
}

// clean makes characters visible that would control the reader's program or change the direction
// of text. It is applied to the whole page, so that no text can escape it.
func clean(page string) string {
	return strings.Join(lists.Map(strings.Split(page, "\t"), diag.Clean), "\t")
}
