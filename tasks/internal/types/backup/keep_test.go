package backup

import "github.com/etcdplay/etcdplay/tasks/internal/data/backup"

func namesOf(all []backup.Backup) []string {
	var names []string
	for _, b := range all {
		names = append(names, b.Name)
	}
	return names
}
