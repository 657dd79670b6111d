package certs

import (
	"context"
	"crypto"
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// folder is the source with files of the operator.
type folder string

func openFolder(dir string) (source, error) {
	info, err := os.Stat(dir)
	if err == nil && !info.IsDir() {
		err = fmt.Errorf("%s is not a directory", dir)
	}
	if err != nil {
		return nil, fmt.Errorf("%w (certificates)", err)
	}
	return folder(dir), nil
}

// find returns the operator's file for one of a host. If there is none, it is the usual place.
func (f folder) find(host, file string) (found string, exists bool) {
	name, parent := path.Base(file), path.Base(path.Dir(file))
	for _, place := range []string{path.Join(host, parent, name), path.Join(host, name), name} {
		if _, err := os.Lstat(filepath.Join(string(f), place)); err == nil {
			return filepath.Join(string(f), place), true
		}
	}
	return filepath.Join(string(f), host, name), false
}

func (f folder) nameOf(s *staging, o *order) string {
	file, _ := f.find(s.host, o.CertFile)
	return file
}

// read returns the certificates of a group, and its key if the folder has one.
func (f folder) read(s *staging, g *group) (all []pki.Chain, key crypto.Signer, err error) {
	for _, o := range g.orders {
		file, exists := f.find(s.host, o.CertFile)
		if !exists {
			return nil, nil, refusal{fmt.Sprintf("%s does not exist, but is needed to replace %s", file, o.CertFile)}
		}
		c, err := pki.ReadChain("certificates", file)
		if err != nil {
			return nil, nil, refusal{err.Error()}
		}
		all = append(all, s.complete(o, c))
	}
	if file, exists := f.find(s.host, g.orders[0].KeyFile); exists {
		if key, err = pki.ReadKey("certificates", file); err != nil {
			return nil, nil, refusal{err.Error()}
		}
	}
	return all, key, nil
}

func (f folder) preview(ctx context.Context, s *staging, g *group) (found offer, err error) {
	if file, exists := f.find(s.host, g.orders[0].CertFile); !exists && len(g.orders) == 1 && g.orders[0].isOfProgram() {
		return s.leave(g, file+" does not exist")
	}
	all, key, err := f.read(s, g)
	if err != nil {
		return found, err
	}
	hostHasKey, err := s.keys.matches(ctx, g.keyFile, all[0][0])
	if err != nil {
		return found, err
	}
	keyFile, _ := f.find(s.host, g.orders[0].KeyFile)
	var problems []string
	for i, o := range g.orders {
		c, name := all[i], f.nameOf(s, o)
		s.warnOfNames(o, c)
		wrong := s.findProblems(o, c, certissue.LeastLife)
		switch {
		case key != nil && !pki.IsSameKey(key.Public(), c[0].PublicKey):
			wrong = append(wrong, "does not match the key "+keyFile)
		case key == nil && (!hostHasKey || !pki.IsSameKey(all[0][0].PublicKey, c[0].PublicKey)):
			wrong = append(wrong, fmt.Sprintf("does not match the host's key %s, and %s does not exist", g.keyFile, keyFile))
		}
		for _, problem := range wrong {
			problems = append(problems, name+" "+problem)
		}
		text := fmt.Sprintf("%s: %s; until %s", name, describe(c[0]), pki.FormatDay(c[0].NotAfter))
		if o.old != nil && c[0].NotAfter.Before(o.old[0].NotAfter) {
			text += ", which is sooner than the current certificate"
		}
		found.limits = slices.Concat(found.limits, c, s.authorities.LongestLasting())
		found.texts, found.pins = append(found.texts, text), append(found.pins, fmt.Sprintf("%s (SHA-256 %x)", name, sha256.Sum256(c[0].Raw)))
	}
	switch found.keepsKey = hostHasKey; {
	case problems != nil:
		return found, refusal(problems)
	case hostHasKey && slices.EqualFunc(all, g.orders, func(c pki.Chain, o *order) bool { return c.Equal(o.old) }):
		return offer{why: "it is the one in " + string(f)}, nil
	}
	return found, nil
}

func (f folder) supply(ctx context.Context, h engine.Hands, s *staging, g *group) ([]pki.Chain, error) {
	all, key, err := f.read(s, g)
	if err != nil || key == nil {
		return all, err
	}
	if has, err := s.keys.matches(ctx, g.keyFile, all[0][0]); has || err != nil {
		return all, err
	}
	return all, startfile.WriteStaged(ctx, h.Host, g.keyFile, signing.EncodeKey(key))
}
