package gather

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/compaction"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// This file turns what the readers of hosts return into plain facts without secrets.

// noteStart notes what the settings of the next start say.
func noteStart(h *facts.Host, start etcdunit.Start) {
	if pod, ok := start.Pod(); ok {
		h.Pod = facts.Pod{Dir: pod.Dir, Path: pod.Path(), File: pod.File, Parked: pod.Parked, Rivals: pod.Rivals}
		if pod.IsServerParked() {
			h.Pod.ParkedServer = pod.ServerFile
		}
	}
	peerURLs, _ := start.AdvertisedURLs()
	_, unclear := start.Setting("listen-peer-urls")
	h.Start = facts.Start{
		Known:              true,
		InContainer:        start.InContainer(),
		PeerURLs:           peerURLs,
		ListenClientURLs:   strings.Split(start.Effective("listen-client-urls"), ","),
		ListenHTTPURLs:     lists.Without(strings.Split(start.Value("listen-client-http-urls"), ","), ""),
		ListenPeerURLs:     maskSetting(start, "listen-peer-urls"),
		PeerListeners:      inspect.ParseListeners(etcdflags.Effective(start.Value, "listen-peer-urls")),
		PeerListenersKnown: unclear == "" && start.ShowsAll(),
		PeerCertFile:       start.Value("peer-cert-file"),
		HasClientCA:        start.Value("trusted-ca-file") != "",
		LostEnvFile:        start.LostEnvFile(),
	}
	if _, unclear := start.Setting("initial-cluster"); unclear == "" {
		h.Start.InitialCluster = maskSetting(start, "initial-cluster")
	}
	h.ForcesNew, _ = start.ForcesNewCluster()
	h.Alone = !strings.Contains(start.Value("initial-cluster"), ",")
	state, unclear := start.Setting("initial-cluster-state")
	switch {
	case unclear != "":
	case state.Value == "new":
		h.NewCluster = state.String()
	case state.Value == "" && h.Supervisor().IsManaged:
		h.NewCluster = "no --initial-cluster-state in " + h.Pod.File
	}
}

// noteInspection notes what runs on the host, and where its data is. h.Next has to be set before.
func noteInspection(h *facts.Host, seen *inspect.Host) {
	h.NoUnit = seen.NoUnit
	h.EngineStopped = seen.Unit.SubState == container.EngineStopped
	h.OnlyMask, h.OnlyMaskFix = etcdunit.WhyOnlyMask(seen.Unit, seen.Loaded)
	h.OutsideUnit = seen.DescribeUnowned()
	h.Uncontrolled = cmp.Or(seen.WhyUncontrolled(), seen.BootSettings().Unclear())
	h.Ephemeral = seen.Ephemeral
	h.Lost = seen.Lost
	h.Abandoned = seen.Abandoned
	h.Denied = seen.Denied
	h.Displaced = seen.Displaced
	h.AutoCompaction = compaction.SettingOf(seen.Now)
	if p := seen.Process; p != nil {
		h.Process = &facts.Process{
			PID:              p.PID,
			Began:            p.Began,
			Unit:             p.Unit,
			Contained:        p.Contained,
			ShowsFiles:       p.Database.Inode != 0,
			Listeners:        p.Listeners,
			ListenClientURLs: maskSetting(seen.Now, "listen-client-urls"),
			ListenPeerURLs:   maskSetting(seen.Now, "listen-peer-urls"),
		}
	}
	if h.Next != nil {
		h.Changes = lists.Map(h.Next.Settings, func(flag string) facts.Change {
			return facts.Change{Flag: flag, Now: maskSetting(seen.Now, flag), Next: maskSetting(seen.BootSettings(), flag)}
		})
	}
}

func maskSetting(start etcdunit.Start, flag string) facts.Setting {
	set, _ := start.Setting(flag) // what is unclear has a finding of its own
	if secret.IsName(set.Flag) {
		set.Value = secret.Masked
	}
	return facts.Setting{IsSet: set.Name != "", Value: secret.Mask(set.Value), At: set.At}
}

// hideSetupValues replaces each value by a number. The values may be secrets, and only their equality matters.
func hideSetupValues(hosts []*facts.Host) {
	numbers := map[string]string{"": ""} // an empty value equals a missing one
	for _, h := range hosts {
		for _, name := range slices.Sorted(maps.Keys(h.Setup)) {
			item := h.Setup[name]
			for _, value := range []*string{&item.Value, &item.Literal} {
				if _, known := numbers[*value]; !known {
					numbers[*value] = strconv.Itoa(len(numbers))
				}
				*value = numbers[*value]
			}
			h.Setup[name] = item
		}
	}
}
