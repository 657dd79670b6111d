package certs

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func authorityType() *engine.Type {
	return engine.Define(engine.Spec[authorityArgs, authorityState, authorityResults]{
		Name: "certificate_authority", Purpose: engine.ChangesTrust,
		Doc: "Adds CA certificates to a file of trusted CAs, or makes them the only ones. A missing file is created with its directory. " +
			"Owner, mode and links stay, and the old file is kept as FILE.before-RUN. etcd reads the file only when it starts.",
		Example: `task "certificate_authority" "trust" {
  on_each = cluster.members
  path    = "/etc/etcd/pki/ca.pem"
  from    = "new-ca.pem"
}`,
		Effect: engine.Change, Where: engine.OnHost, KeepsMembers: true, Usual: engine.Usual{Seconds: 0.2},
		Check: func(a authorityArgs) error {
			if a.From == "" && a.PEM == "" {
				return &engine.ArgError{Arg: "from", Text: "Set from or pem."}
			}
			return nil
		},
		Observe: observeAuthority, Plan: planAuthority,
		Footprint: func(ctx context.Context, l engine.Look, _ authorityArgs, s authorityState) engine.Footprint {
			return plans.LinkingFootprint(ctx, l, s.File)
		},
		Apply: applyAuthority,
		Settle: func(ctx context.Context, l engine.Look, a authorityArgs, _ authorityState) (engine.Settlement, authorityResults, error) {
			s, err := observeAuthority(ctx, l, a)
			return plans.Settlement(!s.isDue(), true), authorityResults{Changed: true, Trusted: s.Trusted}, err
		},
		Verify: func(ctx context.Context, l engine.Look, a authorityArgs, _ authorityResults) error {
			s, err := observeAuthority(ctx, l, a)
			if err == nil && s.isDue() {
				err = fmt.Errorf("%s does not have the CA certificates of %s", a.Path, a.origin())
			}
			return err
		},
		Advance: func(host, _ string, a authorityArgs, _ authorityResults, w *world.World) {
			w.Host(host).MarkPresent(a.Path)
		},
	})
}

type authorityArgs struct {
	Path string `play:"path,required,abspath,nosecret" doc:"The file on the host."`
	From string `play:"from,nosecret" default:"none" doc:"A file on this machine with the CA certificates. Nothing else in it is copied."`
	PEM  string `play:"pem,nosecret" default:"none" doc:"CA certificates that the members trust, as returned by certificate_trust. If it is not empty, it is used instead of from."`
	Only bool   `play:"only" default:"false" doc:"Remove all other CAs from the file. The task fails if a member needs one of them."`
}

func (a authorityArgs) origin() string {
	if a.PEM != "" {
		return "the members"
	}
	return a.From
}

// read does not judge the authorities of the members: these may run with one that has expired.
func (a authorityArgs) read() (pki.Chain, error) {
	if a.PEM == "" {
		return readAuthorities("from", a.From)
	}
	all, err := pki.ParseChain([]byte(a.PEM))
	if err != nil {
		return nil, fmt.Errorf("pem %w", err)
	}
	return all.Without(nil), nil
}

type authorityResults struct {
	Changed bool     `play:"changed" doc:"Whether the file was written."`
	Trusted []string `play:"trusted" doc:"The CAs in from or pem, with checksums. A run must use the same ones as its plan."`
}

type authorityState struct {
	File    string   `json:"file"` // without links
	Trusted []string `json:"trusted"`
	Added   []string `json:"added"`
	Removed []string `json:"removed"`

	old, content pki.Chain
	foreign      pki.Chain // those that stay, although the members do not trust them
}

func (s authorityState) isDue() bool { return len(s.Added)+len(s.Removed) > 0 }

// mostAuthorities is the size of a file above which it is taken for the roots of a system.
const mostAuthorities = 30

// readAuthorities reads authorities that hosts are to trust.
func readAuthorities(arg, file string) (pki.Chain, error) {
	all, err := pki.ReadChain(arg, file)
	for _, ca := range all {
		if err := certissue.CheckAuthority(ca, file); err != nil {
			return nil, err
		}
	}
	return all.Without(nil), err
}

func observeAuthority(ctx context.Context, l engine.Look, a authorityArgs) (s authorityState, err error) {
	wanted, err := a.read()
	if err != nil {
		return s, err
	}
	if s.File, err = startfile.Resolve(ctx, conn.Remember(l.Host), a.Path); err != nil {
		return s, err
	}
	seen, _, err := startfile.ReadFiles(ctx, l.Host, s.File)
	if err != nil {
		return s, err
	}
	old := seen[s.File].Chain
	s.old = old
	if seen[s.File].Exists && old == nil {
		return s, fmt.Errorf("%s on %s has no certificate, or a damaged one; correct or remove it", s.File, l.Host.Name())
	}
	describeAll := func(all pki.Chain) []string { return lists.Map([]*x509.Certificate(all), pki.DescribeAuthority) }
	s.Trusted, s.Added, s.content = describeAll(wanted), describeAll(wanted.Without(old)), slices.Concat(old, wanted.Without(old))
	if a.Only {
		s.Removed, s.content = describeAll(old.Without(wanted)), wanted
	} else if a.PEM != "" {
		s.foreign = old.Without(wanted)
	}
	if len(old) > mostAuthorities && s.isDue() {
		return s, fmt.Errorf("%s on %s has %d CAs, so it looks like the system trust store; give etcd a CA file of its own first", s.File, l.Host.Name(), len(old))
	}
	return s, nil
}

func planAuthority(p engine.Planning, a authorityArgs, s authorityState) (engine.Planned, authorityResults) {
	if a.PEM != "" || p.Unknown["pem"] {
		a.From = "the CAs of the members"
	}
	if p.Unknown["path"] || p.Unknown["from"] {
		a.Path, a.From = cmp.Or(a.Path, "a CA file"), cmp.Or(a.From, "the new CAs")
	}
	planned := engine.Planned{Needed: true, Summary: a.Path + ": add " + a.From, Action: engine.Action{Do: "trust the new CA on", Whom: p.Host}}
	if a.Only {
		planned.Summary, planned.Action.Do = a.Path+": only "+a.From, "trust only the new CA on"
	}
	switch {
	case !p.Observed:
		planned.Unknown = []string{"changed", "trusted"}
	case !s.isDue():
		planned = engine.Planned{Summary: a.Path + " has " + strings.Join(s.Trusted, ", ")}
	}
	planned.Warnings = warnOfExpiry(s.content.Without(s.old))
	for _, ca := range s.foreign {
		planned.Warnings = append(planned.Warnings, engine.Diagnostic{
			Summary: "A host trusts more CAs than the members",
			Detail: fmt.Sprintf("%s on %s keeps %s, which no member trusts there. Once the host is a member, the playbook rotate-ca removes it.",
				a.Path, p.Host, pki.DescribeAuthority(ca)),
		})
	}
	plans.AddDetails(&planned, "adds", s.Added)
	plans.AddDetails(&planned, "removes", s.Removed)
	return planned, authorityResults{Changed: s.isDue(), Trusted: s.Trusted}
}

func applyAuthority(ctx context.Context, h engine.Hands, a authorityArgs, s authorityState) (authorityResults, error) {
	r := authorityResults{Changed: s.isDue(), Trusted: s.Trusted}
	if !s.isDue() {
		return r, nil
	}
	if len(s.Removed) > 0 {
		if err := checkNotNeeded(ctx, h.Look, a.Path, s.old, s.content); err != nil {
			return r, engine.Definite(err)
		}
	}
	if err := startfile.MakeFolders(ctx, h.Host, s.File); err != nil {
		return r, err
	}
	if err := startfile.WriteStaged(ctx, h.Host, s.File, s.content.Encode()); err != nil {
		return r, err
	}
	if err := startfile.GiveRights(ctx, h.Host, s.File, conn.Attr{Mode: 0o644}); err != nil {
		return r, err
	}
	return r, startfile.Switch(ctx, h, s.File)
}
