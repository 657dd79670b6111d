package certs

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func stageType() *engine.Type {
	return engine.Define(engine.Spec[stageArgs, stageState, stageResults]{
		Name: "certificate_stage",
		Doc: "Puts new certificates and keys beside those of a host, as FILE.etcdplay-new; certificate_switch activates them. " +
			"They come from one of certificates, sign_command and ca_key_file; without these, from the inventory's certificates block, or from kubeadm. " +
			"Except with certificates, the key is created on the host and stays there. Subject, names and key usages are those of the old certificate. " +
			"A plan checks the files or the CA, and signs nothing. Each signed certificate is checked before it is written.",
		Example: `task "certificate_files" "found" {
  on_each = cluster.members
}

task "certificate_stage" "staged" {
  on_each      = cluster.members
  wanted       = task.found[target.name].wanted
  trusted_by   = flatten([for f in task.found : f.trusted_by])
  sign_command = "./sign.sh"
}`,
		Effect: engine.Change, Where: engine.OnHost, KeepsMembers: true, Timeout: 10 * time.Minute, Usual: engine.Usual{Seconds: 0.5, Unsure: true},
		Purpose: engine.IssuesCertificates, ReachOf: reachOfStage, Check: checkStage, Observe: observeStage, Plan: plans.Preparing("stage new certificates", planStage),
		Footprint: func(ctx context.Context, l engine.Look, _ stageArgs, s stageState) engine.Footprint {
			return plans.LinkingFootprint(ctx, l, s.Files...)
		},
		Apply: applyStage,
		// Staging again replaces what an attempt has left.
		Settle: func(context.Context, engine.Look, stageArgs, stageState) (engine.Settlement, stageResults, error) {
			return engine.Partial, stageResults{}, nil
		},
		Advance: func(host, _ string, _ stageArgs, r stageResults, w *world.World) {
			for _, file := range r.Files {
				w.Host(host).MarkPresent(file + startfile.NewEnding)
			}
		},
	})
}

type stageArgs struct {
	Wanted       []wanted     `play:"wanted,required" doc:"The certificates, as returned by certificate_files. roles has one or more of server, gateway, client, peer and peer-client. names has names, addresses or URLs that the certificate must cover. common_name is used only for a first certificate."`
	TrustedBy    []trustedCAs `play:"trusted_by" default:"none" doc:"The CAs that have to accept the certificates, as returned by certificate_files."`
	PeerNames    []string     `play:"peer_common_names" default:"any" doc:"The common names that are allowed for a peer certificate, as returned by certificate_trust. If the certificate would have none of them, it is signed with the first."`
	Certificates *string      `play:"certificates,nosecret" default:"none" doc:"A directory on this machine with HOST/NAME, or NAME for all hosts. NAME is that of the file on the host. You can omit a key that the host already has."`
	SignCommand  *string      `play:"sign_command,nosecret" default:"none" doc:"A command for /bin/sh on this machine. It gets the CSR on stdin, and names and key usages in ETCDPLAY_CERT_*. It prints the certificate."`
	CAFile       *string      `play:"ca_file,nosecret" default:"none" doc:"The CA certificate, on this machine. It has to be the issuer of all certificates."`
	CAKeyFile    *string      `play:"ca_key_file,nosecret" default:"none" doc:"The private key of the CA, on this machine."`
	ValidFor     *string      `play:"valid_for,lifetime" default:"as long as the old one, at least a year" doc:"How long a signed certificate is valid."`
	KeepFor      *string      `play:"keep_for,lifetime" default:"none stays" doc:"An existing certificate is kept if it passes all checks and is valid for this long."`
	AllowChanges bool         `play:"allow_changes" default:"false" doc:"Accept another common name, and the loss of names and key usages that the member does not need."`
	Owner        *string      `play:"owner" default:"the login user" doc:"The owner of a first key and certificate. Later ones get the permissions of the files that they replace."`
	Group        *string      `play:"group" default:"the login user's group" doc:"Their group."`
}

type stageResults struct {
	Changed bool     `play:"changed" doc:"Whether anything was staged."`
	Files   []string `play:"files" doc:"The files that are to be replaced, without links."`
	From    []string `play:"from" doc:"The operator's certificates, or the CA, with checksums. A run must use the same ones as its plan."`
	Left    []string `play:"left" doc:"Sentences about client certificates that the source does not have, and that stay."`
	Expires string   `play:"expires" doc:"When the first of the new certificates expires, RFC 3339; empty without any."`
}

// stageState has no key, and nothing of one.
type stageState struct {
	Files   []string        `json:"files"`
	From    []string        `json:"from"`
	Left    []string        `json:"left"`
	Details []engine.Detail `json:"-"`

	warnings engine.Diagnostics
}

const nameSource = "name a source: certificates (a directory), sign_command, or ca_file with ca_key_file"

func reachOfStage(a stageArgs) (reach engine.Reach) {
	for _, w := range a.Wanted {
		reach.Paths = lists.AppendNew(reach.Paths, w.KeyFile, w.CertFile)
	}
	if plans.ValueOr(a.SignCommand, "") != "" {
		reach.Does = "runs a command"
	}
	return reach
}

func checkStage(a stageArgs) error {
	switch sources := lists.Filter([]*string{a.Certificates, a.SignCommand, a.CAKeyFile}, func(s *string) bool { return plans.ValueOr(s, "") != "" }); {
	case len(sources) > 1:
		return &engine.ArgError{Arg: "certificates", Text: "Set only one of certificates, sign_command and ca_key_file."}
	case plans.ValueOr(a.CAKeyFile, "") != "" && plans.ValueOr(a.CAFile, "") == "":
		return &engine.ArgError{Arg: "ca_key_file", Text: "Also set ca_file, the certificate of this CA."}
	case a.ValidFor != nil && plans.DurationOr(a.ValidFor, 0) < 2*certissue.LeastLife:
		return &engine.ArgError{Arg: "valid_for", Text: "A certificate has to be valid for two hours or more. A year is 8760h."}
	case a.ValidFor != nil && plans.ValueOr(a.Certificates, "") != "":
		return &engine.ArgError{Arg: "valid_for", Text: "The files in certificates are signed already. Remove valid_for."}
	}
	return checkWanted(a.Wanted)
}

// staging is the work on one host.
type staging struct {
	cluster, host string
	groups        []*group
	source        source    // nil if none is named
	authorities   pki.Chain // of ca_file
	keys          *keyStore
	validFor      time.Duration

	clock                pki.Clock
	trusts, restrictions []pki.Verifier
	allowChanges         bool // of subject, names and uses that the member does not need
	warnings             engine.Diagnostics
}

// withSourceOf returns the arguments with the inventory's source, unless they name a source or a CA themselves.
func (a stageArgs) withSourceOf(c engine.Cluster) stageArgs {
	isNamed := slices.ContainsFunc([]*string{a.Certificates, a.SignCommand, a.CAKeyFile, a.CAFile}, func(s *string) bool { return plans.ValueOr(s, "") != "" })
	from := c.Certificates
	if isNamed || from == nil {
		return a
	}
	a.CAFile = &from.CAFile
	a.CAKeyFile = &from.CAKeyFile
	a.SignCommand = &from.SignCommand
	a.Certificates = &from.Directory
	if a.ValidFor == nil && from.ValidFor != "" {
		a.ValidFor = &from.ValidFor
	}
	return a
}

func openStaging(ctx context.Context, l engine.Look, a stageArgs) (s *staging, err error) {
	a = a.withSourceOf(l.Cluster)
	s = &staging{cluster: l.Cluster.Name, host: l.Host.Name(), validFor: plans.DurationOr(a.ValidFor, 0), allowChanges: a.AllowChanges}
	if file := plans.ValueOr(a.CAFile, ""); file != "" {
		if s.authorities, err = pki.ReadChain("ca_file", file); err != nil {
			return nil, err
		}
	}
	s.addDemands(ctx, l, a)
	switch {
	case plans.ValueOr(a.Certificates, "") != "":
		s.source, err = openFolder(*a.Certificates)
	case plans.ValueOr(a.SignCommand, "") != "":
		s.source = openCommand(*a.SignCommand)
	case plans.ValueOr(a.CAKeyFile, "") != "":
		s.source, err = openAuthority(s.authorities, *a.CAFile, *a.CAKeyFile)
	case etcdunit.TraitsOf(l.Cluster.Unit).IsManaged && a.ValidFor != nil:
		err = errors.New("kubeadm takes the validity from certificateValidityPeriod in its ClusterConfiguration; remove valid_for")
	case etcdunit.TraitsOf(l.Cluster.Unit).IsManaged:
		s.source = kubeadm{}
	}
	if err != nil {
		return nil, err
	}
	groups, machine, err := readGroups(ctx, l.Host, a.Wanted)
	if err != nil {
		return nil, err
	}
	s.groups, s.clock, s.keys = groups, machine.Clock, newKeyStore(l.Host, machine)
	for _, g := range s.groups {
		for _, o := range g.orders {
			if s.addSharedNames(ctx, l, o); o.has(pki.Peer) || o.has(pki.PeerClient) {
				o.allowed = a.PeerNames
			}
		}
	}
	return s, nil
}

// refusal is an error about certificates that must not be installed.
type refusal []string

func (r refusal) Error() string { return strings.Join(r, "; ") }

// complete adds the intermediate authorities that a certificate came without.
func (s *staging) complete(o *order, c pki.Chain) pki.Chain {
	return c.Completed(slices.Concat(s.authorities, o.old))
}

// leave is for a group that the source has nothing for. A client's certificate stays if it still works.
func (s *staging) leave(g *group, why string) (offer, error) {
	o := g.orders[0]
	if !o.isOfProgram() || o.old == nil {
		return offer{}, refusal{fmt.Sprintf("%s cannot be renewed: %s; %s", o.CertFile, why, nameSource)}
	}
	if problems := s.findProblems(o, o.old, 0); problems != nil {
		return offer{}, refusal{fmt.Sprintf("the client certificate %s %s, and %s; replace it first", o.CertFile, strings.Join(problems, ", and "), why)}
	}
	return offer{why: why, isLeft: true}, nil
}

// isGoodFor reports whether the present certificates of a group work for this long.
func (s *staging) isGoodFor(ctx context.Context, g *group, life time.Duration) (bool, error) {
	for _, o := range g.orders {
		if life == 0 || o.old == nil || s.findProblems(o, o.old, life) != nil {
			return false, nil
		}
		if ok, err := s.keys.matches(ctx, g.keyFile, o.old[0]); !ok {
			return false, err
		}
	}
	return true, nil
}

func observeStage(ctx context.Context, l engine.Look, a stageArgs) (state stageState, err error) {
	if len(a.Wanted) == 0 {
		return state, nil
	}
	s, err := openStaging(ctx, l, a)
	if err != nil {
		return state, err
	}
	var problems []string
	for _, g := range s.groups {
		found := offer{why: "it is valid for long enough"}
		switch good, err := s.isGoodFor(ctx, g, plans.DurationOr(a.KeepFor, 0)); {
		case err != nil:
			return state, err
		case good:
			s.warnOfNames(g.orders[0], g.orders[0].old)
		case s.source == nil:
			return state, fmt.Errorf("%s needs a new certificate; %s", g.orders[0].CertFile, nameSource)
		default:
			found, err = s.source.preview(ctx, s, g)
			if refused, ok := errors.AsType[refusal](err); ok {
				problems = append(problems, refused...)
				continue
			} else if err != nil {
				return state, err
			}
		}
		state.add(s, g, found)
	}
	if problems != nil {
		return state, refusal(problems)
	}
	state.warnings = append(state.warnings, s.warnings...)
	return state, s.checkOwner(ctx, l.Host, a)
}

// checkOwner refuses a host that lacks the owner of a first certificate.
func (s *staging) checkOwner(ctx context.Context, host conn.Reader, a stageArgs) error {
	isFirst := func(g *group) bool { return slices.ContainsFunc(g.orders, func(o *order) bool { return o.old == nil }) }
	if a.Owner == nil && a.Group == nil || !slices.ContainsFunc(s.groups, isFirst) {
		return nil
	}
	missing, err := owner.FindMissing(ctx, host, plans.ValueOr(a.Owner, ""), plans.ValueOr(a.Group, ""))
	if missing != nil {
		return fmt.Errorf("the key on %s would have no owner: %s; install etcd there first, or correct user and group in the inventory", s.host, strings.Join(missing, ", and "))
	}
	return err
}

func (state *stageState) add(s *staging, g *group, found offer) {
	state.From = lists.AppendNew(state.From, found.pins...)
	state.warnings = append(state.warnings, warnOfExpiry(found.limits)...)
	if found.texts != nil && !found.keepsKey {
		state.Files = append(state.Files, g.keyFile)
	}
	for i, o := range g.orders {
		if found.texts != nil {
			state.Files = append(state.Files, o.file)
			state.Details = append(state.Details, engine.Detail{Name: path.Base(o.CertFile), Value: found.texts[i]})
			continue
		}
		text := fmt.Sprintf("stays, and expires on %s: %s", pki.FormatDay(o.old.Until()), found.why)
		state.Details = append(state.Details, engine.Detail{Name: path.Base(o.CertFile), Value: text})
		if found.isLeft {
			state.Left = append(state.Left, fmt.Sprintf("%s on %s %s.", o.CertFile, s.host, text))
		}
	}
}

func planStage(p engine.Planning, _ stageArgs, s stageState) (engine.Planned, stageResults) {
	if !p.Observed {
		return engine.Planned{Needed: true, Summary: "stage new certificates", Unknown: []string{"changed", "files", "from", "left", "expires"}}, stageResults{}
	}
	r := stageResults{Changed: len(s.Files) > 0, Files: s.Files, From: s.From, Left: s.Left}
	if !r.Changed {
		return engine.Planned{Summary: "no certificate changes", Details: s.Details, Warnings: s.warnings}, r
	}
	return engine.Planned{Needed: true, Summary: "stage " + listNames(s.Files), Details: s.Details, Unknown: []string{"expires"}, Warnings: s.warnings}, r
}

// listNames returns the names of files without their folders.
func listNames(files []string) string { return strings.Join(lists.Map(files, path.Base), ", ") }

func applyStage(ctx context.Context, h engine.Hands, a stageArgs, state stageState) (stageResults, error) {
	r := stageResults{Changed: len(state.Files) > 0, Files: state.Files, From: state.From, Left: state.Left}
	s, err := openStaging(ctx, h.Look, a)
	if err != nil {
		return r, engine.Definite(err)
	}
	var all pki.Chain
	for _, g := range s.groups {
		if !slices.Contains(state.Files, g.orders[0].file) {
			continue
		}
		staged, err := s.stage(ctx, h, g, conn.Attr{Owner: plans.ValueOr(a.Owner, ""), Group: plans.ValueOr(a.Group, "")})
		if err != nil {
			_ = startfile.DiscardStaged(ctx, h.Host, state.Files) // what remains is not in use, and the next attempt replaces it
			return r, engine.Definite(err)
		}
		all = append(all, staged...)
	}
	if all != nil {
		r.Expires = all.Until().UTC().Format(time.RFC3339)
	}
	return r, nil
}

// stage writes the new files of a group, and returns its certificates. first is the owner of files that replace none.
func (s *staging) stage(ctx context.Context, h engine.Hands, g *group, first conn.Attr) (leaves pki.Chain, err error) {
	if err := startfile.MakeFolders(ctx, h.Host, g.files()...); err != nil {
		return nil, err
	}
	if err := startfile.DiscardStaged(ctx, h.Host, g.files()); err != nil {
		return nil, err
	}
	all, err := s.source.supply(ctx, h, s, g)
	if err != nil {
		return nil, err
	}
	keyFile := g.keyFile + startfile.NewEnding
	seen, machine, err := startfile.ReadFiles(ctx, h.Host, keyFile)
	if s.clock = machine.Clock; err != nil {
		return nil, err
	}
	if first.Mode = 0o600; !seen[keyFile].Exists {
		keyFile = g.keyFile
	} else if err := startfile.GiveRights(ctx, h.Host, g.keyFile, first); err != nil {
		return nil, err
	}
	key, err := s.keys.open(ctx, keyFile)
	if err != nil {
		return nil, err
	}
	first.Mode = 0o644
	for i, o := range g.orders {
		c := s.complete(o, all[i])
		problems := s.findProblems(o, c, certissue.LeastLife)
		if !pki.IsSameKey(key.PublicKey, c[0].PublicKey) {
			problems = append(problems, "does not match the host's key")
		}
		if problems != nil {
			return nil, fmt.Errorf("%s %s; no certificate was installed", s.source.nameOf(s, o), strings.Join(problems, ", and "))
		}
		if err := startfile.WriteStaged(ctx, h.Host, o.file, c.Encode()); err != nil {
			return nil, err
		}
		if err := startfile.GiveRights(ctx, h.Host, o.file, first); err != nil {
			return nil, err
		}
		leaves = append(leaves, c[0])
	}
	return leaves, nil
}
