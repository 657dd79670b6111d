package configure

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// withSchemes returns the arguments with the settings that give the URLs of a host the wanted schemes. Addresses
// and ports stay, and no URL goes back from https to http.
func (a args) withSchemes(get nextstart.ValueOf) args {
	settings := map[string]string{}
	maps.Copy(settings, a.Settings)
	change := func(keepsHTTP bool, flags ...string) {
		for _, flag := range flags {
			var urls []string
			for _, u := range nextstart.SplitList(cmp.Or(get(flag), etcdflags.Default(flag))) {
				if keepsHTTP {
					urls = lists.AppendNew(urls, u)
				}
				urls = lists.AppendNew(urls, world.WithTLS(u))
			}
			if len(urls) > 0 {
				settings[flag] = strings.Join(urls, ",")
			}
		}
	}
	switch plans.ValueOr(a.ClientScheme, "") {
	case "both": // clients that ask for the member list must not be sent to https before they are ready
		change(true, "listen-client-urls", "listen-client-http-urls")
	case "https":
		change(false, "listen-client-urls", "listen-client-http-urls", "advertise-client-urls")
	}
	if a.PeerScheme != nil {
		change(false, "listen-peer-urls", "initial-advertise-peer-urls")
		// Only a member without data reads it, and that one does not start if it lacks its own URL.
		if pairs := nextstart.SplitList(get("initial-cluster")); slices.ContainsFunc(pairs, func(p string) bool { return strings.Contains(p, "=http://") }) {
			settings["initial-cluster"] = strings.ReplaceAll(strings.Join(pairs, ","), "=http://", "=https://")
		}
	}
	a.Settings = settings
	return a
}
