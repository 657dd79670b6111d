package rehearsecmd

import (
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// describeStandIn returns the note on what a sandbox cannot show of members that no unit runs. ok is false for a unit.
// fromHosts says that the sandbox's members have the settings of the real ones.
func describeStandIn(unit string, fromHosts bool) (note rehearsal.Finding, ok bool) {
	traits := etcdunit.TraitsOf(unit)
	settings := "without the settings of " + traits.Files
	if fromHosts {
		settings = "with the settings of " + traits.Files
	}
	return rehearsal.Finding{
		Note: true, Text: "A sandbox has " + traits.SandboxLacks + ": etcd runs there as a unit, " + settings + ".", Help: traits.Unrehearsed,
	}, !traits.IsUnit
}
