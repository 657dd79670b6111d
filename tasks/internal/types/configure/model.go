package configure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// model is another member, whose files and settings a new one takes.
type model struct {
	host   string
	reader conn.Reader
	conf   *etcdunit.Configuration
}

// findModel returns the first host of like that can be read and has a member. Without one,
// the error says why.
func (a args) findModel(ctx context.Context, l engine.Look) (m model, err error) {
	var reasons []error
	for _, name := range silence.OrderHosts(l, a.Like) {
		if name == l.Host.Name() || l.At == nil {
			continue
		}
		unit := l.Cluster.UnitOn(name, a.unit(l.Cluster))
		r, err := l.At(ctx, name)
		if err == nil {
			m.host, m.reader = name, r
			m.conf, err = etcdunit.ReadConfiguration(ctx, r, unit, l.Cluster.Dropin)
		}
		switch {
		case errors.Is(err, engine.ErrImagined) || ctx.Err() != nil:
			return m, err
		case err != nil:
			reasons = append(reasons, fmt.Errorf("%s: %w", name, err))
		case m.conf.Start().HasMember():
			return m, nil
		case m.conf.Unclear() != "":
			reasons = append(reasons, fmt.Errorf("%s: %s", name, m.conf.Unclear()))
		default:
			reasons = append(reasons, fmt.Errorf("%s: %s there does not configure a member either", name, unit))
		}
	}
	if len(reasons) == 0 {
		return model{}, errors.New("no other host to copy from was specified (argument like)")
	}
	return model{}, errors.Join(reasons...)
}

// copyFiles gives the host the files of the model, with its own name and addresses. A file
// that the host has is replaced if it decides how etcd starts there; one without settings of
// etcd, such as the variables of a proxy, is kept. The result is the mode and the owner of
// each copied file.
func (a args) copyFiles(ctx context.Context, l engine.Look, m model, c *etcdunit.Configuration, rename func(string) string) (map[string]conn.Attr, error) {
	files, err := m.conf.Files(ctx)
	if err != nil {
		return nil, err
	}
	attrs := map[string]conn.Attr{}
	for _, f := range files {
		starts := f.HasSettings || f.Kind == etcdunit.UnitFile || f.Kind == etcdunit.Script || f.Kind == etcdunit.UnitSource
		if f.Packaged || f.Kind == etcdunit.OtherFile && !starts || path.Base(f.Path) == world.MaskDropin {
			continue
		}
		to := rename(f.Path)
		if unit := a.unit(l.Cluster); strings.Contains(f.Path, l.Cluster.UnitOn(m.host, unit)) {
			to = strings.Replace(f.Path, l.Cluster.UnitOn(m.host, unit), unit, 1)
		}
		exists, err := pathstate.Exists(ctx, l.Host, to)
		if err != nil {
			return nil, err
		}
		if exists && !starts {
			continue
		}
		if err := c.Put(ctx, to, rename(f.Before), f.Kind); err != nil {
			return nil, err
		}
		attrs[to] = conn.Attr{
			Mode: f.Info.Mode.Perm(), Owner: knownName(ctx, l.Host, "/etc/passwd", f.Info.Owner), Group: knownName(ctx, l.Host, "/etc/group", f.Info.Group),
		}
	}
	return attrs, nil
}

// knownName returns the name of a user or group if the host's list has it, else "".
func knownName(ctx context.Context, r conn.Reader, list, name string) string {
	text, _ := r.ReadFile(ctx, list) // without the list, the file belongs to the user of the connection
	if strings.Contains("\n"+string(text), "\n"+name+":") {
		return name
	}
	return ""
}

// renamer returns a function that replaces name and addresses of the model by those of the
// host, also in paths: certificates often have the host's name.
func (a args) renamer(l engine.Look, m model) func(string) string {
	to := map[string]string{m.host: l.Host.Name()}
	if name, ok := m.conf.Value("name"); ok && !slices.Contains([]string{"etcd", etcdflags.DefaultName}, name) {
		to[name] = a.Member.Name
	}
	there := l.Cluster.On(m.host)
	for from, own := range map[string]string{there.DataDir: l.Cluster.DataDir, there.EnvFile: l.Cluster.EnvFile} {
		if from != own {
			to[from] = own
		}
	}
	for _, s := range []struct {
		flag string
		ours []string
	}{
		{"initial-advertise-peer-urls", a.Member.PeerURLs},
		{"listen-peer-urls", a.Member.ListenPeerURLs},
		{"advertise-client-urls", a.Member.ClientURLs},
		{"listen-client-urls", a.Member.ListenClientURLs},
	} {
		value, _ := m.conf.Value(s.flag)
		theirs, ours := firstHost(nextstart.SplitList(value)), firstHost(s.ours)
		if theirs != "" && ours != "" && to[theirs] == "" {
			to[theirs] = ours
		}
	}
	names := lists.Map(slices.Sorted(maps.Keys(to)), regexp.QuoteMeta)
	slices.Reverse(names) // the longer one of two that begin alike
	pattern := regexp.MustCompile(strings.Join(names, "|"))
	return func(text string) string {
		var b strings.Builder
		end := 0
		for _, at := range pattern.FindAllStringIndex(text, -1) {
			if isPartOfWord(text, at[0], at[1]) {
				continue
			}
			b.WriteString(text[end:at[0]] + to[text[at[0]:at[1]]])
			end = at[1]
		}
		return b.String() + text[end:]
	}
}

var wordCharacter = lazyregexp.New(`[A-Za-z0-9_]`)

// isPartOfWord reports whether a letter or a digit is beside the part of the text.
func isPartOfWord(text string, from, to int) bool {
	return from > 0 && wordCharacter.MatchString(text[from-1:from]) || to < len(text) && wordCharacter.MatchString(text[to:to+1])
}

// firstHost returns the first address in URLs that other hosts can reach.
func firstHost(urls []string) string {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err == nil && !isWildcard(u) && !world.IsLocalhost(u.Hostname()) {
			return u.Hostname()
		}
	}
	return ""
}

// takeSettings gives a new member the settings of the model that its host has not got with
// the files: with a smaller quota, for example, the new member would stop the cluster. If the
// host has a member's settings of its own, those with paths or URLs stay as they are.
func (a args) takeSettings(ctx context.Context, m model, c *etcdunit.Configuration, own bool, rename func(string) string) error {
	for _, flag := range lists.Union(m.conf.Flags(), c.Flags()) {
		value, _ := m.conf.Value(flag)
		want := a.withListenAddress(flag, rename(value))
		have, _ := c.Value(flag)
		if !isShared(flag) || a.dropinSets(flag) && have != "" || own && strings.Contains(have+want, "/") {
			continue
		}
		if err := checkListenable(flag, want); err != nil {
			return err
		}
		if nextstart.IsSame(flag, have, want) {
			continue
		}
		_, why := m.conf.Start().Setting(flag)
		switch {
		case why != "":
			return fmt.Errorf("--%s cannot be copied from %s: %s there", flag, m.host, why)
		case want != "" && readsFile(c) && !readsFile(m.conf) && etcdflags.WhyNoKey("", flag) != "":
			return fmt.Errorf("--%s cannot be copied from %s: %s", flag, m.host, etcdflags.WhyNoKey("", flag))
		case want == "":
			if err := c.Remove(ctx, flag); err != nil {
				return err
			}
		default:
			if err := c.Set(ctx, flag, want); err != nil {
				return err
			}
		}
	}
	return nil
}

// readsFile reports whether etcd takes its settings from a configuration file.
func readsFile(c *etcdunit.Configuration) bool {
	file, _ := c.Value("config-file")
	return file != ""
}

// isShared reports whether all members should have the same value of a flag: it is one of
// etcd's, and does not belong to the membership.
func isShared(flag string) bool {
	membership := slices.Contains(impliedFlags, flag)
	if membership || strings.HasPrefix(flag, "discovery") || flag == "initial-cluster" || flag == "force-new-cluster" {
		return false
	}
	return etcdflags.IsKnown(flag)
}
