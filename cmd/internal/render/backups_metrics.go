package render

import (
	"bytes"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// WriteBackupMetrics writes what is known of the newest good backups to a file for the textfile
// collector of Prometheus' node exporter. The figures of a place that could not be read stay as they
// are in the file, so that the age of its newest backup goes on growing.
func WriteBackupMetrics(file string, all []backup.Contents, now time.Time) error {
	g, before := newGauges("backup"), readMetrics(file)
	for _, x := range withEarlierPlaces(all, before["etcdplay_backup_read_success"]) {
		labels := []string{"cluster", x.Cluster, "place", x.Place.Name}
		g.set("read_success", "Whether the backups could be read when this file was written.", oneIf(x.Err == nil), labels...)
		newest := backup.NewestGood(backup.OfCluster(x.Backups, x.ClusterID), now)
		for _, one := range []struct {
			name, help string
			value      func(b *backup.Backup) float64
		}{
			{"newest_timestamp_seconds", "When the newest good backup was taken, as Unix time; 0 if none is known.", func(b *backup.Backup) float64 { return float64(b.Taken.Unix()) }},
			{"newest_size_bytes", "The size of the newest good backup as it is stored.", func(b *backup.Backup) float64 { return float64(b.Object.Size) }},
			{"newest_duration_seconds", "How long it took to make the newest good backup.", func(b *backup.Backup) float64 { return b.Seconds }},
			{"newest_tried", "Whether the newest good backup was verified by a test restore.", func(b *backup.Backup) float64 { return oneIf(b.Trial != nil) }},
			{"newest_small", "Whether the newest good backup is empty, or much smaller than the one before it.", func(b *backup.Backup) float64 { return oneIf(b.SmallerThan != nil) }},
			{"members_differ", "Whether a backup has found members with different data, and no later comparison was equal.", func(b *backup.Backup) float64 {
				return oneIf(backup.MergeHashChecks(x.Backups, b.ClusterID, now).Difference != nil)
			}},
			{"members_equal_timestamp_seconds", "When a backup last found the same data on all voters, as Unix time; 0 if none has.", func(b *backup.Backup) float64 {
				return float64(max(backup.MergeHashChecks(x.Backups, b.ClusterID, now).LastEqual.Unix(), 0))
			}},
		} {
			value := 0.0
			switch {
			case x.Err != nil:
				value = gaugeOf(before["etcdplay_backup_"+one.name], x.Cluster, x.Place.Name)
			case newest != nil:
				value = one.value(newest)
			}
			g.set(one.name, one.help, value, labels...)
		}
		const recorded = "recorded_timestamp_seconds"
		until, isRecorded := findRecorded(x)
		if x.Err != nil {
			until = gaugeOf(before["etcdplay_backup_"+recorded], x.Cluster, x.Place.Name)
			isRecorded = until > 0
		}
		if isRecorded {
			g.set(recorded, "The last moment that the continuous backup can restore, as Unix time; 0 if there is none.", until, labels...)
		}
	}
	return g.write(file)
}

// findRecorded returns the last moment that a place can restore from segments. isRecorded is false if no recorder is
// meant to store any there.
func findRecorded(place backup.Contents) (until float64, isRecorded bool) {
	if len(place.Ranges) == 0 || place.Ranges[len(place.Ranges)-1].Ended {
		return 0, false
	}
	if r := backup.NewestRestorable(place.Ranges, ""); r != nil {
		until = float64(r.Until.Unix())
	}
	return until, true
}

// withEarlierPlaces gives a cluster whose file cannot be read the places that it has in earlier metrics.
func withEarlierPlaces(all []backup.Contents, earlier *dto.MetricFamily) (placed []backup.Contents) {
	places := map[string][]string{}
	for _, m := range earlier.GetMetric() {
		labels := labelsOf(m)
		places[labels["cluster"]] = append(places[labels["cluster"]], labels["place"])
	}
	for _, x := range all {
		if x.Err == nil || x.Place.Name != "" || len(places[x.Cluster]) == 0 {
			placed = append(placed, x)
			continue
		}
		for _, x.Place.Name = range places[x.Cluster] {
			placed = append(placed, x)
		}
	}
	return placed
}

func labelsOf(m *dto.Metric) map[string]string {
	labels := map[string]string{}
	for _, l := range m.GetLabel() {
		labels[l.GetName()] = l.GetValue()
	}
	return labels
}

// readMetrics reads the metrics of a file. What cannot be read is as good as missing.
func readMetrics(file string) map[string]*dto.MetricFamily {
	text, err := input.Read(input.List, file)
	if err != nil {
		return nil
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil
	}
	return families
}

// gaugeOf returns the value for a place; 0 if there is none.
func gaugeOf(f *dto.MetricFamily, cluster, place string) float64 {
	for _, m := range f.GetMetric() {
		if labels := labelsOf(m); labels["cluster"] == cluster && labels["place"] == place {
			return m.GetGauge().GetValue()
		}
	}
	return 0
}
