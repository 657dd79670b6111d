package check

import (
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/backup"
)

// judgeBackups has one finding for all places whose backups are old, since one run makes a backup
// for all of them.
func (j *judge) judgeBackups() {
	var without, foreign, causes []string
	id, small := j.Client.ID, ""
	if j.Cluster.Known && j.Cluster.ID != "" {
		id = j.Cluster.ID
	}
	for _, b := range j.Backups {
		newest := backup.NewestGood(backup.OfCluster(b.Backups, id), j.Now)
		if newest != nil && small == "" {
			small = newest.SizeWarning()
		}
		switch {
		case b.Err != nil:
			j.add(Warning, "backups-unread", wholeCluster, "Backups could not be read: "+prose.OneLine(b.Err.Error())+".",
				"Make the backup destination available, or correct its backup block in the inventory. Then list the backups.", j.etcdplay("backups")...)
		case b.Place.MaxAge == 0:
		case newest == nil && backup.NewestGood(b.Backups, j.Now) != nil:
			foreign = append(foreign, b.Place.Name)
		case newest == nil:
			without = append(without, b.Place.Name)
		case j.Now.Sub(newest.Taken) > b.Place.MaxAge:
			causes = append(causes, fmt.Sprintf("The newest good backup in %s was taken %s, and max_age is %s.",
				b.Place.Name, ago(j.Now.Sub(newest.Taken)), shortDuration(b.Place.MaxAge)))
		}
	}
	if small != "" {
		j.add(Warning, "backup-small", wholeCluster, "The newest "+small+".",
			"If the keys were deleted by mistake, the playbook restore-keys brings them back; the larger backup is kept. "+
				"Otherwise no action is needed: the warning clears after a week in which the cluster has keys.", j.etcdplay("backups")...)
	}
	cure := "Take a backup now, and find out why the last one is missing."
	if len(causes) == 0 {
		cure = "Take a backup now."
	}
	if len(without) > 0 {
		causes = append(causes, "There is no good backup of the cluster in "+prose.List(without)+".")
	}
	if len(foreign) > 0 {
		causes = append(causes, fmt.Sprintf("The backups in %s do not have the cluster ID %s: they are from another cluster, or from before a restore.", prose.List(foreign), id))
	}
	if len(causes) > 0 {
		j.add(Warning, "backup-old", wholeCluster, strings.Join(causes, " "), cure, j.etcdplay("run", "backup")...)
	}
}

// shortDuration writes a duration as in an inventory: 26h, not 26h0m0s.
func shortDuration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}
