package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

func needsType() *engine.Type {
	return engine.Define(engine.Spec[needsArgs, needsResults, needsResults]{
		Name: "etcd_needs",
		Doc: "Finds what hosts lack to run a member: the user, the binary, the unit and certificates. " +
			"It returns the hosts that prepare-host may complete, as the inventory's install and certificates blocks allow.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observeNeeds, Plan: planNeeds,
		Report: func(_ needsArgs, r needsResults) needsResults { return r },
	})
}

type needsArgs struct {
	Hosts   []etcdclient.Via `play:"hosts,required" doc:"The hosts that are to run members."`
	Like    []string         `play:"like" default:"none" doc:"The names of hosts that show how etcd is installed in this cluster."`
	Running []string         `play:"running" default:"none" doc:"The versions that the members run. Empty texts are ignored."`

	Restores bool `play:"restores" default:"false" doc:"Also refuse if several things are missing for a restore, on the hosts or on this machine: certificates, the CA, the password, or the key of the backups."`
}

type needsResults struct {
	Install      []string `play:"install" doc:"The names of the hosts that lack the user, the binary or the unit."`
	Certificates []string `play:"certificates" doc:"The names of the hosts that lack certificate files, and may get them."`
	Refusal      string   `play:"refusal" doc:"All that hosts lack which may not get etcd, and what to add to the inventory or to install; empty if there is no such host."`
	Version      string   `play:"version" doc:"The version to install: the lowest that runs, else that on a host of like; empty if neither is known, or nothing is to be installed."`
	Binary       string   `play:"binary" doc:"The path of the binary on a host of like; empty if it is not known."`
}

// hostNeeds is what one host lacks.
type hostNeeds struct {
	lacks
	name         string
	certificates bool
	err          error
}

func observeNeeds(ctx context.Context, l engine.Look, a needsArgs) (r needsResults, err error) {
	c := l.Cluster
	if c.Install == nil && c.Certificates == nil && !l.Began.IsZero() {
		return r, nil // there is nothing to decide, and the plan has looked for a refusal
	}
	read := func(binary string) []hostNeeds {
		return lists.MapParallel(a.Hosts, func(h etcdclient.Via) hostNeeds { return readNeeds(ctx, l, h, binary) })
	}
	all := read("")
	var like pattern
	if slices.ContainsFunc(all, hostNeeds.any) {
		like = findPattern(ctx, l, a.Like)
		like.version = cmp.Or(findLowest(a.Running), like.version)
		all = read(like.binary)
	}
	mayInstall := c.Install != nil && like.otherWay == ""
	var refused []hostNeeds
	var uncertified []string
	for _, h := range all {
		switch {
		case h.err != nil:
			return r, h.err
		case h.any() && mayInstall:
			r.Install = append(r.Install, h.name)
			r.Version = like.version
			r.Binary = like.binary
		case h.isHopeless(like):
			refused = append(refused, h)
		}
		if h.certificates && c.Certificates != nil {
			r.Certificates = append(r.Certificates, h.name)
		} else if h.certificates {
			uncertified = append(uncertified, h.name)
		}
	}
	if refused != nil {
		r.Refusal = describeRefusal(c, refused, like)
	}
	if a.Restores {
		r.Refusal = listRestoreLacks(c, r, len(all), uncertified)
	}
	return r, nil
}

// isHopeless reports whether a host that is not prepared cannot become a member. If it has the user and the certificates,
// but no unit, etcd_configure decides later: that copies the unit of a member, and a site's task may bring the binary.
func (h hostNeeds) isHopeless(like pattern) bool {
	switch {
	case h.Account:
		return true
	case !h.Unit:
		return h.Binary
	case like == pattern{}:
		return true
	}
	return h.certificates && h.Binary && like.binary != ""
}

// readNeeds finds nothing where the other checks of a playbook say more: on a host that cannot be reached, or whose etcd
// another tool runs.
func readNeeds(ctx context.Context, l engine.Look, h etcdclient.Via, binary string) hostNeeds {
	n, c := hostNeeds{name: h.Name}, l.Cluster.On(h.Name)
	if !etcdunit.TraitsOf(c.Unit).IsUnit {
		return n
	}
	r, err := l.At(ctx, h.Name)
	if err != nil {
		return n
	}
	if n.lacks, n.err = readLacks(ctx, r, c, binary); n.err != nil {
		return n
	}
	if n.Unit {
		if m, err := etcdunit.FindManager(ctx, r); err != nil || m.Name != "" {
			return hostNeeds{name: h.Name, err: err}
		}
	}
	t := plans.ValueOr(h.Member.ServerTLS, etcdclient.ViaTLS{})
	var files []string
	for _, name := range lists.Without([]*string{t.CertFile, t.KeyFile, t.CAFile, t.PeerCertFile, t.PeerKeyFile, t.PeerCAFile}, nil) {
		origin, _ := n.start.Origin(*name) // without one, etcd reads the file itself
		files = lists.AppendNew(files, cmp.Or(origin, *name))
	}
	for _, file := range pathstate.StatAll(ctx, r, files...) {
		n.certificates = n.certificates || errors.Is(file.Err, fs.ErrNotExist)
	}
	return n
}

// pattern is how the cluster's other hosts have etcd. It is zero if none has.
type pattern struct {
	binary, version string
	otherWay        string // what to install by hand, if it is not a plain binary
	isPackage       bool
}

// findPattern asks the first of the hosts that has etcd.
func findPattern(ctx context.Context, l engine.Look, hosts []string) pattern {
	for _, name := range silence.OrderHosts(l, hosts) {
		var k lacks
		r, err := l.At(ctx, name)
		if err == nil {
			k, err = readLacks(ctx, r, l.Cluster.On(name), "")
		}
		if err == nil && !k.Unit && !k.Binary {
			return describePattern(ctx, r, k)
		}
	}
	return pattern{}
}

func describePattern(ctx context.Context, r conn.Reader, k lacks) pattern {
	p := pattern{binary: k.Path, version: k.Version}
	switch {
	case k.start.InContainer():
		p.otherWay = fmt.Sprintf("On %s, etcd runs in a container, which %s starts. Install that and etcd's user in the same way", r.Name(), k.start.Program())
	case k.Path == "":
		p.otherWay = fmt.Sprintf("On %s, %s starts etcd. Install etcd and its user in the same way", r.Name(), k.start.Program())
	case !k.sandbox: // whose programs see the packages of this machine
		owner, err := findOwner(ctx, r, k.Path)
		if err != nil {
			p.otherWay = fmt.Sprintf("It is not known whether etcd comes from a package on %s (%v). Try again, or install etcd in the same way", r.Name(), err)
		} else if owner.Name != "" {
			p.isPackage = true
			p.otherWay = fmt.Sprintf("On %s, etcd comes from a package. Install the same one with `%s`", r.Name(), owner.describeInstall())
		}
	}
	return p
}

func (p pkg) describeInstall() string {
	if p.Tool == "apt" {
		return "apt-get install " + p.Name + "=" + p.Installed
	}
	return "dnf install " + p.Name + "-" + p.Installed
}

// findLowest returns "" without any version.
func findLowest(versions []string) string {
	known := lists.Without(versions, "")
	slices.SortFunc(known, releases.Compare)
	return cmp.Or(known...)
}

// describeRefusal says at once all that the hosts lack, and all that the operator has to do.
func describeRefusal(c engine.Cluster, hosts []hostNeeds, like pattern) string {
	var sentences, lines []string
	needsSource := false
	for _, h := range hosts {
		h.Binary = h.Binary && (like.otherWay == "" || like.isPackage)
		parts := h.list(c.On(h.name))
		if h.certificates || (c.Scheme == "https" && like == pattern{}) {
			parts = append(parts, "certificates")
			needsSource = c.Certificates == nil
		}
		sentences = append(sentences, "Host "+h.name+" lacks "+prose.List(parts)+".")
		if h.Unit && !h.Account {
			sentences = append(sentences, "If its unit has another name than "+c.On(h.name).Unit+", correct the inventory.")
		}
	}
	if like.otherWay != "" {
		sentences = append(sentences, like.otherWay+". etcdplay runs no package manager, and does not make one host different from the others.")
	} else {
		lines = append(lines, "install {")
		if like.version == "" {
			lines = append(lines, fmt.Sprintf("  version = %q", slices.Max(releases.Newest())))
		}
		lines = append(lines, `  # source = "/srv/etcd/{version}/etcd" # default: a download`, "}")
	}
	if needsSource {
		lines = append(lines, "certificates {", `  ca_file     = "~/etcd-ca/ca.pem"`, `  ca_key_file = "~/etcd-ca/ca-key.pem"`, "}")
	}
	text := strings.Join(sentences, " ")
	if lines == nil {
		return text
	}
	return text + " To let etcdplay install what it can, add these lines to the cluster block of the inventory:\n\n  " +
		strings.Join(lines, "\n  ") + "\n\nOr install it yourself. Nothing was changed."
}

func planNeeds(p engine.Planning, _ needsArgs, r needsResults) (engine.Planned, needsResults) {
	var parts []string
	if r.Refusal != "" {
		parts = append(parts, "something is missing that may not be installed")
	}
	if len(r.Install) > 0 {
		parts = append(parts, "etcd is missing on "+prose.List(r.Install))
	}
	if len(r.Certificates) > 0 {
		parts = append(parts, "certificates are missing on "+prose.List(r.Certificates))
	}
	if !p.Observed {
		return engine.Planned{Summary: "what the hosts lack to run etcd"}, r
	}
	return engine.Planned{Summary: cmp.Or(strings.Join(parts, "; "), "nothing has to be installed")}, r
}
