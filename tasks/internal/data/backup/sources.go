package backup

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

func DescribeGain(g sources.Gain) string {
	switch {
	case g.IsLost:
		return g.Title + " has writes that the cluster has lost"
	case g.Revisions == 0:
		return g.Title + " has later writes"
	}
	return fmt.Sprintf("%s has %s", g.Title, prose.Count(int(g.Revisions), "more revision"))
}

// SpellRestore returns the arguments of the command that restores a source.
func SpellRestore(all sources.List, s sources.Source, lostHosts []string, hasQuorum bool) []string {
	if s.Kind == sources.Backup {
		s.Latest = "" // that would pass over a backup which is small or not verified
	}
	vars := all.Spell(s)
	if len(lostHosts) > 0 {
		vars = append(vars, "lost="+strings.Join(lostHosts, ","))
	}
	if hasQuorum {
		vars = append(vars, "even_if_healthy=true")
	}
	words := []string{"run", s.Playbook}
	for _, v := range vars {
		words = append(words, "--var", v)
	}
	return words
}

// DescribeGain names the source that has more writes than a backup, as a clause, and returns the arguments of the
// command that restores it. The clause is "" if there is none.
func (a *Account) DescribeGain(b Backup) (clause string, command []string) {
	chosen := a.findBackup(b.Name)
	if chosen == nil {
		return "", nil
	}
	gain := a.FindGain(b.ClusterID, *chosen)
	if gain == nil {
		return "", nil
	}
	return DescribeGain(*gain), SpellRestore(a.List, gain.Source, nil, false)
}
