package render

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// BackupsOverview returns a row for each place of each cluster. Contents without a place are of a cluster
// that has none or, with Err, whose file cannot be read. command returns the one that lists the backups of a cluster.
func BackupsOverview(all []backup.Contents, now time.Time, command func(cluster string) string) Overview {
	rows := make([]OverviewRow, len(all))
	for i, x := range all {
		rows[i] = placeRow(x, now)
		rows[i].Command = command(x.Cluster)
	}
	return newOverview("Backups", []string{"DESTINATION", "BACKUPS", "NEWEST GOOD", "AGE", "SIZE", "KEYS", "TEST RESTORE"}, rows)
}

func placeRow(x backup.Contents, now time.Time) OverviewRow {
	row := OverviewRow{Cluster: x.Cluster}
	add := func(g Grade, problem string) {
		row.Grade, row.Problems = max(row.Grade, g), append(row.Problems, problem)
	}
	if x.Place.Name != "" {
		row.Cells = []string{x.Place.Name}
	}
	switch {
	case x.Err != nil:
		add(GradeUnknown, x.Err.Error())
		return row
	case x.Place.Name == "":
		add(GradeCritical, "The inventory has no backup block for the cluster.")
		return row
	}
	row.Cells = append(row.Cells, fmt.Sprint(len(x.Backups)))
	newest := backup.NewestGood(backup.OfCluster(x.Backups, x.ClusterID), now)
	if newest == nil {
		add(GradeCritical, "There is no good backup of the cluster.")
		return row
	}
	age := strings.TrimSpace(humanize.RelTime(newest.Taken, now, "", "ahead"))
	row.Cells = append(row.Cells, newest.Name, age, sizeOrDash(newest.Object.Size), fmt.Sprint(newest.TotalKeys), backupState(*newest))
	if x.Place.MaxAge > 0 && now.Sub(newest.Taken) > x.Place.MaxAge {
		add(GradeWarning, "The newest good backup is older than max_age.")
	}
	if small := newest.SizeWarning(); small != "" {
		add(GradeWarning, "The newest "+small+".")
	}
	for _, b := range x.Backups {
		if b.State == backup.Damaged && !b.Taken.Before(newest.Taken) {
			add(GradeWarning, b.Name+": "+b.Problem)
		}
	}
	return row
}
