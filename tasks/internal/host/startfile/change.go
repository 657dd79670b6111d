package startfile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// Change is new content for a file that the settings of a member name. It is parsed and judged in the plan. A run
// stages it, tries it with the host's etcd, and keeps the old file.
type Change struct {
	Problems []string // why it is refused
	// Awaits is the other half of a pair, if that does not fit yet. The content stays staged until a task brings
	// that half, and then both change in one step.
	Awaits string

	path          string
	content       []byte
	before, after *Set
	with          []string // the other halves that are staged
}

// Expect tells the later tasks of a plan what a file is going to contain: one of them may name it in a setting.
func Expect(l engine.Look, file string, content []byte) {
	plannedContent.Set(l, l.Host.Name()+":"+file, content)
}

// FindChange returns nil unless the start names the file, directly or through links. Who is locked out counts only
// if the member runs.
func FindChange(ctx context.Context, l engine.Look, start etcdunit.Start, runs bool, file string, read func() ([]byte, error)) (_ *Change, err error) {
	c := &Change{before: Find(start), after: Find(start)}
	if c.before.files() == nil {
		return nil, nil
	}
	target := &pki.File{Path: file}
	resolveAll(ctx, l.Host, slices.Concat(c.before.files(), c.after.files(), []*pki.File{target}))
	if c.path = target.Path; c.after.at(c.path) == nil {
		return nil, nil
	}
	if c.content, err = read(); err != nil {
		return nil, err
	}
	if err := c.before.load(ctx, l, l.Host, c.before.files()); err != nil {
		return nil, err
	}
	for _, p := range c.before.pairs() {
		if p.key.Public == nil && p.key.Exists && p.key.Problem == "" && runs { // a host without openssl
			p.key.Public = p.public.Public
		}
	}
	for i, f := range c.after.files() {
		if *f = *c.before.files()[i]; f.Path == c.path {
			f.Parse(c.content)
			c.Problems = lists.AppendNew(c.Problems, f.Problem)
			if f.Content == pki.Revocations && f.Doubtful { // the version decides
				c.Problems = nil
				c.after.Version, _, _ = start.Version(ctx, l.Host, nil) // a plan may not know it
			}
		}
	}
	if c.Problems = lists.Without(c.Problems, ""); c.Problems != nil {
		return c, nil
	}
	if err := c.findHalves(ctx, l); err != nil {
		return nil, err
	}
	c.Problems = lists.AppendNew(c.Problems, lists.Without(c.after.findUnusable(), c.before.findUnusable()...)...)
	if runs {
		c.Problems = append(c.Problems, findLockedOut(ctx, l, c.before, c.after)...)
	}
	return c, nil
}

// resolveAll gives the files their paths without links, as far as a plan knows them.
func resolveAll(ctx context.Context, r conn.Reader, files []*pki.File) {
	r = conn.Remember(r)
	conn.LookAt(ctx, r, slices.Concat(lists.Map(files, func(f *pki.File) []*conn.Glance { return conn.GlancesTo(f.Path) })...)...)
	for _, f := range files {
		real, _ := conn.Resolve(ctx, r, f.Path)
		f.Path = strings.TrimSuffix(strings.TrimSuffix(real, NewEnding), oldEnding)
	}
}

// at returns the file at a path, once for each setting that names it.
func (s *Set) at(path string) []*pki.File {
	return lists.Filter(s.files(), func(f *pki.File) bool { return f.Path == path })
}

// pair is a private key with its certificate or public key.
type pair struct{ key, public *pki.File }

func (s *Set) pairs() []pair {
	c, p := s.Clients, s.Peers
	all := []pair{{s.TokenKey, s.TokenPublicKey}, {c.Key, c.Cert}, {c.DialKey, c.DialCert}, {p.Key, p.Cert}, {p.DialKey, p.DialCert}}
	return lists.Filter(all, func(p pair) bool { return p.key != nil && p.public != nil })
}

// findHalves reads the files that share a key with the new content. Those that the run has staged take the place
// of the old ones.
func (c *Change) findHalves(ctx context.Context, l engine.Look) error {
	all := c.after.pairs()
	i := slices.IndexFunc(all, func(p pair) bool { return p.key.Path == c.path || p.public.Path == c.path })
	if i < 0 {
		return nil
	}
	for _, p := range lists.Filter(all, func(p pair) bool { return p.key.Path == all[i].key.Path }) {
		var old *pki.File
		for _, f := range []*pki.File{p.key, p.public} {
			if f.Path == c.path || slices.Contains(c.before.replaced, f.Path) {
				continue
			}
			staged, kept := &pki.File{Path: f.Path + NewEnding, Content: f.Content}, &pki.File{Path: KeptName(f.Path, l.RunID), Content: pki.Secret}
			if _, err := pki.Read(ctx, l.Host, "", "", staged, kept); err != nil {
				return err
			}
			staged.Path = f.Path
			if staged.Exists && kept.Exists {
				*f, c.with = *staged, lists.AppendNew(c.with, f.Path)
			} else {
				old = f
			}
		}
		if mismatch := p.key.Mismatch(p.public); mismatch != "" && old != nil {
			c.Awaits, old.Public = old.Path, nil
		} else if mismatch != "" {
			c.Problems = append(c.Problems, mismatch)
		}
	}
	return nil
}

// Apply stages the content, tries it, and puts it in use. Zero attributes are those of the old file.
func (c *Change) Apply(ctx context.Context, h engine.Hands, attr conn.Attr) error {
	if err := WriteStaged(ctx, h.Host, c.path, c.content); err != nil {
		return err
	}
	if err := GiveRights(ctx, h.Host, c.path, attr); err != nil {
		return err
	}
	if err := h.Host.SetAttr(ctx, c.path+NewEnding, attr, false); err != nil {
		return err
	}
	if c.Awaits != "" { // the kept file shows the next task that this run has staged it
		return RunScript(ctx, h.Host, nil, `[ -e ".$2" ] || if [ -e ".$1" ]; then ln ".$1" ".$2"; else : >".$2"; fi`, c.path, KeptName(c.path, h.RunID))
	}
	files := append(c.with, c.path)
	if err := c.try(ctx, h, files); err != nil {
		_ = DiscardStaged(ctx, h.Host, []string{c.path}) // it is not in use
		return engine.Definite(fmt.Errorf("%s on %s was not replaced: %w", c.path, h.Host.Name(), err))
	}
	return Switch(ctx, h, files...)
}
