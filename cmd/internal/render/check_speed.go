package render

import (
	"strings"

	"github.com/etcdplay/etcdplay/tasks/check"
)

// speedTable shows the figures of check --slow beside their limits. A figure above its limit has an exclamation mark, and
// a dash is one that is not known.
func (p Paint) speedTable(s check.Speed, width int) string {
	rows := [][]string{append([]string{"in " + Span(s.Window), "limit"}, s.Members...)}
	for _, f := range s.Figures {
		row := []string{f.Label, ""}
		if f.Limit != nil {
			row[1] = f.Limit.Text
		}
		for _, v := range f.Values {
			switch {
			case v == nil:
				row = append(row, "-")
			case f.Limit != nil && v.Number > f.Limit.Number:
				row = append(row, v.Text+" !")
			default:
				row = append(row, v.Text)
			}
		}
		rows = append(rows, row)
	}
	var text strings.Builder
	text.WriteString(p.fitColumns(rows))
	if p.Verbose {
		for _, detail := range s.Details {
			text.WriteString("\n" + strings.ReplaceAll(wrapToScreen(detail, width, 2), "\n", "\n  ") + "\n")
		}
	} else if len(s.Details) > 0 {
		text.WriteString(p.faint("Requests, clients and other processes are shown with --verbose.") + "\n")
	}
	return text.String()
}

// figureRecord is one figure in a record of type speed.
type figureRecord struct {
	Name    string             `json:"name"`
	Limit   float64            `json:"limit,omitempty"`
	Members map[string]float64 `json:"members"` // without those of which it is not known
}

func speedRecord(s check.Speed) Record {
	figures := []figureRecord{}
	for _, f := range s.Figures {
		figure := figureRecord{Name: f.Name, Members: map[string]float64{}}
		if f.Limit != nil {
			figure.Limit = f.Limit.Number
		}
		for i, v := range f.Values {
			if v != nil {
				figure.Members[s.Members[i]] = v.Number
			}
		}
		figures = append(figures, figure)
	}
	data := map[string]any{"figures": figures, "details": append([]string{}, s.Details...)}
	return Record{Message: "Measured for " + Span(s.Window) + ".", Type: "speed", Seconds: s.Window.Seconds(), Data: data}
}
