package render

import (
	"maps"
	"os"
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/etcdplay/etcdplay/engine/journal"
)

// gauges collects what is written to a file for the textfile collector of Prometheus' node exporter.
type gauges struct {
	prefix string // of all names
	byName map[string]*dto.MetricFamily
}

func newGauges(subsystem string) gauges {
	return gauges{"etcdplay_" + subsystem + "_", map[string]*dto.MetricFamily{}}
}

// set sets a gauge. labels are names and values in turn, the same names for each value of a gauge.
func (g gauges) set(name, help string, value float64, labels ...string) {
	name = g.prefix + name
	gauge := g.byName[name]
	if gauge == nil {
		gauge = &dto.MetricFamily{Name: &name, Help: &help, Type: dto.MetricType_GAUGE.Enum()}
		g.byName[name] = gauge
	}
	m := &dto.Metric{Gauge: &dto.Gauge{Value: &value}}
	for i := 0; i+1 < len(labels); i += 2 {
		text := strings.ToValidUTF8(labels[i+1], "\uFFFD")
		m.Label = append(m.Label, &dto.LabelPair{Name: &labels[i], Value: &text})
	}
	slices.SortFunc(m.Label, func(a, b *dto.LabelPair) int { return strings.Compare(a.GetName(), b.GetName()) })
	// The collector refuses a file in which a gauge has two values for the same labels.
	at, found := slices.BinarySearchFunc(gauge.Metric, m, compareLabels)
	if found {
		gauge.Metric[at] = m
		return
	}
	gauge.Metric = slices.Insert(gauge.Metric, at, m)
}

func compareLabels(a, b *dto.Metric) int {
	return slices.CompareFunc(a.Label, b.Label, func(a, b *dto.LabelPair) int { return strings.Compare(a.GetValue(), b.GetValue()) })
}

// write replaces the file in one step. All users can read it.
func (g gauges) write(file string) error {
	return journal.ReplaceFileWith(file, 0o600, func(f *os.File) error {
		for _, name := range slices.Sorted(maps.Keys(g.byName)) {
			if _, err := expfmt.MetricFamilyToText(f, g.byName[name]); err != nil {
				return err
			}
		}
		return f.Chmod(0o644)
	})
}
