package schedulecmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// checkScheduledInputs refuses values that would not be there at night, or that everybody on the
// host could read in the unit.
func checkScheduledInputs(inputs []engine.Input) error {
	for _, in := range inputs {
		switch {
		case strings.HasPrefix(in.Source, hcl.EnvPrefix):
			return exit.Usagef("", "The variable %s has its value from the environment, which a service does not have. Use --var or --vars-file.", in.Name)
		case in.Sensitive && in.Source == "--var":
			return exit.Usagef("", "The variable %s is sensitive, and everybody on the host could read it in the unit. Write it into a file, and use --vars-file.", in.Name)
		}
	}
	return nil
}

// neededLogins returns the hosts that the playbook logs in to. One that changes the cluster itself
// also logs in to all members, where it excludes other runs, and so does one that stores their files in a
// backup. A place for backups on the host that runs the playbook needs no login.
func neededLogins(pb *hcl.Playbook, plan *runs.Plan, c engine.Cluster, places []string, runsOn string) map[string]bool {
	needed := map[string]bool{}
	ofMembers := slices.ContainsFunc(c.Backups, func(p engine.BackupPlace) bool {
		return p.KubernetesFiles && (places == nil || slices.Contains(places, p.Name))
	})
	for _, e := range plan.Entries {
		if e.Kind == runs.TaskEntry && !e.Skipped && e.Host != "" && e.Host != inventory.Localhost && (e.Host != runsOn || e.Definition.Purpose != engine.KeepsBackups) {
			needed[e.Host] = true
		}
	}
	for _, t := range pb.Types() {
		changes := t.Effect == engine.Change || t.Effect == engine.Destroy
		ofMembers = ofMembers || t.Where == engine.Controller && changes && t.Role != engine.Calls && !t.Independent
	}
	if ofMembers {
		for _, member := range c.Members {
			needed[member] = true
		}
	}
	return needed
}

// usedPlaces returns the names of the backup places that a playbook uses; nil means all.
func usedPlaces(pb *hcl.Playbook, inputs []engine.Input) []string {
	if !pb.Serves(engine.KeepsBackups) {
		return []string{}
	}
	for _, in := range inputs {
		if in.Name != "places" || in.Value.IsNull() || !in.Value.CanIterateElements() {
			continue
		}
		return lists.Map(in.Value.AsValueSlice(), cty.Value.AsString)
	}
	return nil
}

// arrangeCertificate is for a client certificate that is on the hosts. A service on a member's host that logs
// in to no member uses copies of that host's files. One on another host gets its own certificate, if issue reports that it
// has one. Any other logs in to all members.
func arrangeCertificate(ctx context.Context, host conn.Reader, c engine.Cluster, job *schedule.Job, t *schedule.Target, issue func() bool) error {
	if !c.TLS.OnHosts {
		return nil
	}
	if !logsInToMembers(c, *t) {
		isMember := slices.Contains(c.Members, t.Host)
		found, err := etcd.FindClientCertificate(ctx, host, c)
		switch {
		case err == nil && (isMember || c.TLS.Host != engine.TLSFiles{}):
			t.OwnTLS = job.UseHostFiles(found.Files)
			return nil
		case isMember:
			return fmt.Errorf("the client certificate on %s: %w", t.Host, err)
		case issue():
			return nil
		}
		t.OnlyForCertificate = true
	}
	for _, name := range c.Members {
		t.Logins[name] = true
	}
	return nil
}

func logsInToMembers(c engine.Cluster, t schedule.Target) bool {
	return slices.ContainsFunc(c.Members, func(name string) bool { return t.Logins[name] })
}

// checkCommands returns an error unless the host has the binaries that the service runs for its credentials.
func checkCommands(ctx context.Context, host conn.Reader, files schedule.Files) error {
	for _, command := range files.Commands {
		switch _, err := conn.Follow(ctx, host, command); {
		case errors.Is(err, fs.ErrNotExist):
			return exit.Usagef("Install it there. The service runs it as its own user, without your environment.", "%s has no %s, which credentials_command names.", host.Name(), command)
		case err != nil:
			return err
		}
	}
	return nil
}

// addConfinedLogins adds the hosts whose members can be reached only from there, unless the timer runs on that machine.
// Without the login, a URL such as http://localhost:2379 would lead to an etcd on the timer's host.
func addConfinedLogins(confined []string, runsOn engine.HostSpec, all []engine.HostSpec, logins map[string]bool) {
	here := lists.Map(locality.ListNeighbours(runsOn, all), func(h engine.HostSpec) string { return h.Name })
	for _, name := range lists.Without(confined, here...) {
		logins[name] = true
	}
}

// listPrivateKeys names each private key of which the service gets a copy.
func listPrivateKeys(files schedule.Files, t schedule.Target) (keys []string) {
	for _, name := range slices.Sorted(maps.Keys(files.Secrets)) {
		switch {
		case strings.HasPrefix(name, "ssh-key"):
			keys = append(keys, "the private SSH key "+files.Secrets[name])
		case strings.HasSuffix(name, "-key.pem"):
			keys = append(keys, "the private TLS key "+files.Secrets[name])
		}
	}
	if t.OwnTLS != nil && t.OwnTLS.KeyFile != "" {
		keys = append(keys, "the private TLS key of that host's own client certificate")
	}
	return keys
}
