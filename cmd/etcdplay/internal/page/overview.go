package page

import (
	_ "embed"
	"html/template"
	"io"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
)

// Overview is what the page about many clusters shows.
type Overview struct {
	render.Overview
	Made    time.Time
	Version string // of etcdplay
}

//go:embed overview.html
var overviewLayout string

// WriteOverview writes a page with the table of the overview, and all problems of each row.
func WriteOverview(w io.Writer, o Overview) error {
	return writeLayout(w, overviewLayout, o, template.FuncMap{
		"lower": strings.ToLower,
		"style": func() template.CSS { return template.CSS(style) },
		"width": func() int { return 2 + len(o.Columns) },
		"class": func(g render.Grade) string { return [...]string{"good", "busy", "bad", "bad"}[g] },
	})
}
