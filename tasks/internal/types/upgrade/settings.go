package upgrade

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// findSettings compares the settings that etcd starts with with those that the releases on the
// way know. The upgrade replaces what has a successor.
func (f *findings) findSettings(start etcdunit.Start, releases []string) {
	if _, why := start.Setting("none"); why != "" {
		f.addProblem("the settings of etcd cannot be determined, so a later version may refuse them: %s. Write them into the unit or its files", why)
		return
	}
	set, written := map[string]string{}, map[string]etcdunit.Setting{}
	for _, flag := range etcdflags.All() {
		s, unknown := start.Setting(flag)
		lacks := func(release string) bool { return !etcdflags.Has(release, flag) }
		if i := slices.IndexFunc(releases, lacks); unknown != "" && i >= 0 {
			f.addProblem("etcd %s does not have --%s, and what replaces it is not known: %s. Write its value into the unit or its files", releases[i], flag, unknown)
		}
		if s.Name != "" {
			set[flag], written[flag] = s.Value, s
		}
	}
	for _, release := range releases {
		changed, undecided := etcdflags.Translate(release, set)
		for _, flag := range undecided {
			f.addProblem("etcd %s does not have %s. %s To remove it: %s",
				release, describeSetting(written, flag, set[flag]), etcdflags.Advice(release, flag), advice.Run("configure", "set="+flag+"="))
			delete(set, flag)
		}
		var gone, added []string
		for _, flag := range slices.Sorted(maps.Keys(changed)) {
			if _, was := set[flag]; was {
				gone = append(gone, describeSetting(written, flag, set[flag]))
				delete(set, flag)
			}
			if value := changed[flag]; value != "" {
				added = append(added, flag+"="+value)
				set[flag] = value
			}
		}
		switch {
		case len(gone) > 0 && len(added) > 0:
			f.addNote("for etcd %s, %s becomes %s", release, strings.Join(gone, ", "), strings.Join(added, ", "))
		case len(gone) > 0:
			f.addNote("for etcd %s, %s is removed, since it has no effect there", release, strings.Join(gone, ", "))
		}
	}
}

// describeSetting returns a setting as it is written, with file and line, or the one that an
// earlier step of the upgrade has made of it.
func describeSetting(written map[string]etcdunit.Setting, flag, value string) string {
	if s, ok := written[flag]; ok && s.Value == value {
		return s.String()
	}
	return fmt.Sprintf("--%s=%s", flag, value)
}
