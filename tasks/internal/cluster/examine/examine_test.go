package examine

import (
	"os"
	"strings"
	"testing"
	"time"
)

// TestMetrics reads the metrics of each release, recorded from a member that had got five
// writes of two keys and has a quota of 12345678 bytes.
func TestMetrics(t *testing.T) {
	for _, release := range []string{"3.4", "3.5", "3.6", "3.7"} {
		text, err := os.Open("testdata/metrics/" + release + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		defer text.Close()
		m, err := parseMetrics(text)
		if err != nil {
			t.Fatal(err)
		}
		if len(m) > len(usedMetrics) {
			t.Errorf("%s: %d metrics were parsed, and %d are used", release, len(m), len(usedMetrics))
		}
		started := time.Unix(int64(m.value("process_start_time_seconds")), 0)
		var f MemberFacts
		f.readMetrics(m, clocks{host: started.Add(time.Minute), before: started, after: started.Add(2 * time.Minute)})
		if f.Quota != 12345678 || f.Keys != 2 || f.Revisions != 5 || f.LeaderChanges != 1 || f.Running != time.Minute {
			t.Errorf("%s: got %+v", release, f)
		}
		for name, l := range map[string]Latency{"fsync": f.Fsync, "commit": f.Commit} {
			if l.Count == 0 || l.P99 <= 0 || l.P99 > 10*time.Second {
				t.Errorf("%s: %s is %+v", release, name, l)
			}
		}
		if f.ClockMin != -time.Minute || f.ClockMax != time.Minute+time.Second {
			t.Errorf("%s: the clock is %s to %s ahead", release, f.ClockMin, f.ClockMax)
		}
	}
	for _, text := range []string{"", "<html>", "a 1\n", "process_start_time_seconds{"} {
		if m, err := parseMetrics(strings.NewReader(text)); err == nil {
			t.Errorf("%q: got %v, want an error", text, m)
		}
	}
}

func TestLatency(t *testing.T) {
	for name, c := range map[string]struct {
		buckets string // "upper end:count so far"
		count   string
		want    time.Duration
	}{
		"none":                {"0.001:0 0.002:0", "0", 0},
		"all in the first":    {"0.001:100 0.002:100", "100", 990 * time.Microsecond},
		"within the second":   {"0.001:50 0.002:100", "100", 1980 * time.Microsecond},
		"past the last":       {"0.001:50 0.002:60", "100", 2 * time.Millisecond},
		"an empty one before": {"0.001:0 0.002:0 0.004:100", "100", 3980 * time.Microsecond},
	} {
		const h = "etcd_disk_wal_fsync_duration_seconds"
		text := "# TYPE " + h + " histogram\n"
		for b := range strings.FieldsSeq(c.buckets) {
			end, count, _ := strings.Cut(b, ":")
			text += h + `_bucket{le="` + end + `"} ` + count + "\n"
		}
		m, err := parseMetrics(strings.NewReader(text + h + `_bucket{le="+Inf"} ` + c.count + "\n" + h + "_sum 1\n" + h + "_count " + c.count + "\n"))
		if err != nil {
			t.Fatal(err)
		}
		if got := m.latency(h).P99; (got - c.want).Abs() > time.Microsecond {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
