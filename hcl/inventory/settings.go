package inventory

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// settingsField is the argument settings of a block.
func settingsField(doc, of string) field {
	return field{
		name: "settings", ty: cty.Map(cty.String), def: "none",
		doc: doc + `, such as { quota-backend-bytes = "8GiB" }: flags of etcd without dashes, and their values. An empty value removes a setting from the ` + of + `. The playbook configure applies them.`,
	}
}

// readSettings returns the argument settings of a block. It reports names that no release of
// etcd has, and settings that are not to be changed this way.
func (r *reader) readSettings(b *block) map[string]string {
	v, ok := b.values["settings"]
	if !ok {
		return nil
	}
	settings := map[string]string{}
	for name, value := range v.Elements() {
		flag := etcdflags.Name(name.AsString())
		if _, twice := settings[flag]; twice {
			r.add(diag.UnsuitableValue, "Unsuitable setting", b.ranges["settings"], b.place, "%s is set twice.", flag)
		}
		settings[flag] = value.AsString()
	}
	all := etcdflags.All()
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		advice := etcdflags.Membership(flag)
		switch {
		case !slices.Contains(all, flag):
			r.add(diag.UnsuitableValue, "Unknown setting", b.ranges["settings"], b.place, "etcd has no flag %q.%s", flag, diag.DidYouMean(flag, all))
		case advice != "":
			r.add(diag.UnsuitableValue, "Unsuitable setting", b.ranges["settings"], b.place, "%s cannot be changed like other settings. %s", flag, advice)
		}
	}
	return settings
}
