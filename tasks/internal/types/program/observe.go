package program

import (
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// observe reads the state of the host, and chooses where the version comes from.
func observe(ctx context.Context, l engine.Look, a args) (state, error) {
	s, err := observeHost(ctx, l, a.Unit, a.Version, false)
	// Only the plan refuses this, so that a run that has begun can end.
	if s.How == image && a.Source != nil && l.Began.IsZero() && !s.isDefaultSandbox(ctx, l.Host) {
		return s.refuse("leave source out. If the host cannot reach the registry, load the image there first",
			"the unit on %s starts a container, so etcd comes from its image, and the source %s would not be used", l.Host.Name(), *a.Source), nil
	}
	if err != nil || s.Problem != "" || s.How == image {
		return s, err
	}
	own := ofRun(s.kept, l.RunID)
	if !s.needed(a) && len(own) == 0 {
		return s, nil
	}
	// With a source, the package matters only for a warning.
	program := l.Host.Name() + " " + s.Program
	if known, ok := memo.Get[pkg](l.Kept, program); ok && a.Source != nil {
		s.Owner = known
	} else if !s.sandbox { // whose programs see the packages of this machine
		if s.Owner, err = findOwner(ctx, l.Host, s.Program); err != nil {
			return s, err
		}
		memo.Put(l.Kept, program, s.Owner)
	}
	if !s.needed(a) {
		if a.Source != nil || s.Owner.Name == "" || s.Owner.whole {
			return s, nil
		}
		s.From = own[0].Version // the program is there, but its package is not installed completely
	}
	if left := installed.FindLeft(s.kept, l.RunID); left != nil {
		return s.refuseLeft(l.Host.Name(), *left), nil
	}
	var all []item
	var files []string
	for _, name := range append([]string{"etcd"}, s.Tools...) {
		i := s.place(name, a.Version)
		all, files = append(all, i), append(files, i.Path, i.File, installed.KeptName(i.Old, a.Version, ""))
	}
	spots, err := s.readSpots(ctx, l.Host, files)
	if err != nil {
		return s, err
	}
	switch etcd, own := all[0], installed.KeptName(all[0].Old, a.Version, ""); {
	case etcd.Link != "" && spots[etcd.File].version == a.Version:
		s.Source = etcd.File + ", which the host has"
		for _, i := range all {
			if i.There = true; i.Link != "" && spots[i.File].exists {
				s.Items = append(s.Items, i)
			}
		}
		s, err = s.pinOwn(ctx, l, a, etcd.File)
	case a.Source == nil && spots[own].version == a.Version:
		s.Source = own + ", which the host has kept"
		for _, i := range all {
			if i.Kept = installed.KeptName(i.Old, a.Version, ""); spots[i.Kept].exists {
				s.Items = append(s.Items, i)
			}
		}
		s, err = s.pinOwn(ctx, l, a, own)
	case a.Source == nil && s.Owner.Name != "":
		s = s.choosePackage(l.Host.Name(), a.Version)
	default:
		s, err = s.chooseRelease(ctx, l, a)
	}
	if err != nil || s.Problem != "" {
		return s, err
	}
	if s.How == binary {
		if err := s.findSent(ctx, l, spots); err != nil {
			return s, err
		}
		s.Details = append(s.Details, s.Owner.warn()...)
	} else if spots, err = s.readSpots(ctx, l.Host, s.Owner.Files); err != nil { // the unit may start them through a link
		return s, err
	}
	return s.checkRoom(l.Host.Name(), spots, ""), nil
}

// sumOnHost returns the SHA-256 of a program.
func sumOnHost(ctx context.Context, l engine.Look, file string) (string, error) {
	return memo.SumOnHost(ctx, l.Kept, l.Host, file, memo.Stamp(ctx, l.Host, file), true)
}

// pinOwn notes the sum of a program that the host has itself. If the task names a source, it has to be
// that program.
func (s state) pinOwn(ctx context.Context, l engine.Look, a args, file string) (state, error) {
	sum, err := sumOnHost(ctx, l, file)
	if err != nil {
		return s, err
	}
	s.Sums = map[string]string{"etcd": sum}
	if a.Source == nil || s.sandbox { // there, a script takes etcd's place
		return s, nil
	}
	named, err := s.chooseRelease(ctx, l, a)
	if err != nil || named.Problem != "" {
		return named, err
	}
	if named.Sums["etcd"] != s.Sums["etcd"] {
		return s.refuse("move that file away, or leave out source to use it", "%s on %s differs from the binary in %s", file, l.Host.Name(), named.Source), nil
	}
	return s, nil
}

// chooseRelease takes the programs from the source.
func (s state) chooseRelease(ctx context.Context, l engine.Look, a args) (state, error) {
	r, closeIt, err := openRelease(ctx, l, a, s.arch)
	if err == nil && s.linux {
		err = r.examine(a.Version, s.arch)
	}
	defer closeIt()
	var bad *badSource
	switch {
	case errors.As(err, &bad):
		return s.refuse(bad.help, "%s", bad.text), nil
	case err != nil:
		return s, err
	}
	s.Source = r.location
	s.Details = []engine.Detail{{Name: "sha256", Value: r.checked}}
	s.Sums = map[string]string{}
	for _, name := range append([]string{"etcd"}, s.Tools...) {
		if f, ok := r.programs[name]; ok {
			i := s.place(name, a.Version)
			i.Size, i.SHA256 = f.Size, f.SHA256
			s.Sums[name] = f.SHA256
			s.Items = append(s.Items, i)
		}
	}
	return s, nil
}
