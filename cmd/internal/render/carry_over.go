package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// carriedFile is a managed file with the same changes on all these hosts.
type carriedFile struct {
	tool, path string
	hosts      []string
	lines      []string
}

// carryOverText returns what a run has changed in files that another tool manages. Values are not wrapped,
// so that they can be copied.
func (p Paint) carryOverText(values []runs.CarriedValue) string {
	files := groupCarried(values)
	var b strings.Builder
	for _, tool := range lists.AppendNew(nil, lists.Map(files, func(f carriedFile) string { return f.tool })...) {
		b.WriteString(p.Wrap(fmt.Sprintf("\nCarry these changes over to %s, or its next run may undo them:\n", cleanLine(tool))))
		for _, f := range lists.Filter(files, func(f carriedFile) bool { return f.tool == tool }) {
			b.WriteString("  " + cleanLine(f.path+" on "+strings.Join(f.hosts, ", ")) + "\n")
			for _, line := range f.lines {
				b.WriteString("    " + cleanLine(line) + "\n")
			}
		}
	}
	return b.String()
}

// groupCarried returns the files of values, which are sorted by host and file.
func groupCarried(values []runs.CarriedValue) (files []carriedFile) {
	for len(values) > 0 {
		first := values[0]
		ofFile := lists.Filter(values, func(v runs.CarriedValue) bool { return v.Host == first.Host && v.File == first.File })
		values = values[len(ofFile):]
		lines := lists.Map(ofFile, describeCarried)
		if first.Unsure {
			lines = append(lines, "The run stopped while it wrote this file. Check whether the file has these changes.")
		}
		same := lists.Find(files, func(f carriedFile) bool {
			return f.tool == first.Tool && f.path == first.File && slices.Equal(f.lines, lines)
		})
		if same != nil {
			same.hosts = append(same.hosts, first.Host)
		} else {
			files = append(files, carriedFile{first.Tool, first.File, []string{first.Host}, lines})
		}
	}
	return files
}

func describeCarried(v runs.CarriedValue) string {
	switch {
	case v.Change == runs.FileRemoved:
		return "The file was removed."
	case v.Change == runs.LinesChanged:
		return "Lines that are not settings have changed: see the file."
	case v.Change == runs.SettingRemoved:
		return v.Setting + " was removed"
	case v.Value == "":
		return v.Setting + ` = ""`
	}
	return v.Setting + " = " + v.Value
}
