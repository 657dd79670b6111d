package page

import (
	_ "embed"
	"html/template"
	"io"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
)

// Fleet is what the page of a fleet run shows.
type Fleet struct {
	*fleet.Fleet
	Commands []render.Command
	Made     time.Time
	Version  string // of etcdplay
	Reloads  bool   // the file is written again and again
}

//go:embed fleet.html
var fleetLayout string

// WriteFleet writes a page with one row for each cluster.
func WriteFleet(w io.Writer, f Fleet) error {
	classes := map[fleet.State]string{fleet.OK: "good", fleet.Failed: "bad", fleet.Interrupted: "bad", fleet.Running: "busy", fleet.Paused: "busy"}
	return writeLayout(w, fleetLayout, f, template.FuncMap{
		"title": render.FleetTitle, "tally": fleet.Tally, "took": render.ClusterTime,
		"style": func() template.CSS { return template.CSS(style) },
		"class": func(s fleet.State) string { return classes[s] },
	})
}
