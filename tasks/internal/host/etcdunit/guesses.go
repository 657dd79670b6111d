package etcdunit

import (
	"cmp"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// keepAgreedSettings makes each setting unknown that has another value in the same start with another script.Guess.
// A start that does not reach etcd is not compared, because it gives etcd no settings.
func (s *Start) keepAgreedSettings(other Start) {
	if s.Unclear() != "" {
		return
	}
	reachesEtcd := other.chain.Broken == ""
	s.whyUnread = other.whyUnread
	if s.ShowsAll() && reachesEtcd && !other.ShowsAll() {
		s.whyUnread = "the arguments of etcd may depend on the output of a command, in " + other.chain.LastScript()
	}
	if s.whyUnread != "" {
		s.Args = nil
		return
	}
	if !reachesEtcd {
		return
	}
	for _, flag := range lists.Union(s.Flags(), other.Flags()) {
		own, theirs := s.settings[flag], other.settings[flag]
		if own.Value != theirs.Value {
			s.settings[flag] = Setting{Flag: flag, Name: cmp.Or(own.Name, theirs.Name), Value: cmdline.Unknown}
		}
	}
}
