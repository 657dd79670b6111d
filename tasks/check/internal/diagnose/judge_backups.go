package diagnose

import (
	"cmp"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
)

// Overdue is a backup destination whose newest good backup is too old.
type Overdue struct {
	Name        string
	Age, MaxAge time.Duration
}

// judgeBackups has one finding for all destinations whose backups are old, since one run makes a backup
// for all of them.
func (j *judge) judgeBackups() {
	old := BackupsOld{ClusterID: cmp.Or(j.Cluster.ID, j.Client.ID)}
	var small *backup.Backup
	for _, d := range j.Backups {
		newest := backup.NewestGood(backup.OfCluster(d.Backups, old.ClusterID), j.Now)
		if small == nil && newest != nil && newest.SizeWarning() != "" {
			small = newest
		}
		switch {
		case d.NotRead != nil:
			j.add(Warning, "backups-unread", wholeCluster, BackupsUnread{d.NotRead.Why})
		case newest != nil && !world.CheckReadable(j.Cluster.LowestRelease(), newest.Version).Holds:
			old.Unreadable = append(old.Unreadable, d.Name)
		case d.MaxAge == 0:
		case newest == nil && backup.NewestGood(d.Backups, j.Now) != nil:
			old.Foreign = append(old.Foreign, d.Name)
		case newest == nil:
			old.Empty = append(old.Empty, d.Name)
		case j.Now.Sub(newest.Taken) > d.MaxAge:
			old.Overdue = append(old.Overdue, Overdue{Name: d.Name, Age: j.Now.Sub(newest.Taken), MaxAge: d.MaxAge})
		}
	}
	if small != nil {
		j.add(Warning, "backup-small", wholeCluster, BackupSmall{small})
	}
	needsBackup := len(old.Overdue)+len(old.Empty)+len(old.Foreign)+len(old.Unreadable) > 0
	if needsBackup && !j.servesDamage() { // else etcd has to be stopped, and a backup would lack keys
		j.add(Warning, "backup-old", wholeCluster, old).show(j.newRemedy(LosesNothing, "backup"))
	}
	j.judgeVerification(old.ClusterID)
	j.judgeRecording()
}

// judgeVerification finds the destinations whose newest backup has had no test restore. That is a warning once the
// newest verified one is older than the destination allows, because a restore chooses that one.
func (j *judge) judgeVerification(clusterID string) {
	var found BackupUnverified
	severity := Note
	for _, d := range j.Backups {
		own := backup.OfCluster(d.Backups, clusterID)
		if newest := backup.NewestGood(own, j.Now); newest == nil || newest.Trial != nil {
			continue
		}
		found.Destinations = append(found.Destinations, d.Name)
		verified := backup.NewestGood(lists.Filter(own, func(b backup.Backup) bool { return b.Trial != nil }), j.Now)
		isOverdue := verified == nil || j.Now.Sub(verified.Taken) > d.MaxAge
		if d.MaxAge > 0 && isOverdue {
			severity = Warning
		}
	}
	if len(found.Destinations) > 0 {
		j.add(severity, "backup-unverified", wholeCluster, found)
	}
}

// firstBackupPatience is how long a recorder may need for the backup with which a range begins.
const firstBackupPatience = 15 * time.Minute

// judgeRecording judges the newest range of a continuous backup in each destination. No recorder can work without a quorum.
func (j *judge) judgeRecording() {
	var stopped, unusable []backup.Range
	for _, d := range j.Backups {
		if len(d.Ranges) == 0 || !j.HasQuorum() {
			continue
		}
		switch newest := d.Ranges[len(d.Ranges)-1]; {
		case newest.Ended:
		case newest.IsStale(j.Now):
			stopped = append(stopped, newest)
		case newest.Backup == "" && j.Now.Sub(newest.From) > firstBackupPatience:
			unusable = append(unusable, newest)
		}
	}
	if len(stopped) > 0 {
		j.add(Warning, "recording-stopped", wholeCluster, RecordingStopped{stopped})
	}
	if len(unusable) > 0 {
		j.add(Warning, "recording-unusable", wholeCluster, RecordingUnusable{unusable}).show(j.newRemedy(LosesNothing, "backup"))
	}
}
