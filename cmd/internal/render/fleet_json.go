package render

import (
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
)

// FleetRecord returns the record of a fleet run as a whole.
func FleetRecord(f *fleet.Fleet) Record {
	s := f.Summarize()
	r := Record{Level: levelOf(s.State), Message: s.ID + ": " + string(s.State), Type: "fleet", Status: string(s.State), Counts: map[string]int{}, Data: s}
	for _, c := range f.Clusters {
		r.Counts[string(c.State)]++
	}
	return r
}

// WaveRecords returns a record for each wave of a new fleet run.
func WaveRecords(f *fleet.Fleet) (records []Record) {
	for _, wave := range f.Waves() {
		records = append(records, Record{
			Message: wave[0].WaveName(), Type: "fleet_wave", Data: map[string]any{"fleet": f.ID, "wave": wave[0].Wave, "clusters": clusterNames(wave)},
		})
	}
	return records
}

// ClusterRecord returns the record of one cluster of a fleet run.
func ClusterRecord(f *fleet.Fleet, c fleet.Cluster) Record {
	return Record{
		Level: levelOf(c.State), Message: c.Name + ": " + string(c.State), Type: "fleet_cluster", Run: c.Run, Status: string(c.State),
		Data: struct {
			Fleet   string `json:"fleet"`
			Cluster string `json:"cluster"`
			Wave    int    `json:"wave"`
			fleet.Outcome
			Began time.Time `json:"began,omitzero"`
			Ended time.Time `json:"ended,omitzero"`
		}{f.ID, c.Name, c.Wave, c.Outcome, c.Began, c.Ended},
	}
}

func levelOf(s fleet.State) string {
	if s == fleet.Failed || s == fleet.Interrupted {
		return "error"
	}
	return "info"
}
