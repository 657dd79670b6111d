package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// startFile is what it means for the host's member that a file gets other content. It is zero for a file that etcd
// does not read.
type startFile struct {
	named    *startfile.Change // the settings name it
	settings *etcdunit.File    // it has the settings of a member that runs
	problems []string
	reader   string // etcd's user, if the file is opened with the rights of that user
}

// observeStartFile calls read only for a file of etcd.
func observeStartFile(ctx context.Context, l engine.Look, file string, read func() ([]byte, error)) (s startFile, err error) {
	mayHaveMember := l.Cluster.Unit != "" && l.Host.Name() != "localhost"
	if !mayHaveMember || isOfRun(l.RunID, file) || scheduled.MatchString(file) {
		return s, nil
	}
	l.Host = conn.Remember(l.Host)
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, l.Cluster.Unit, "")
	if errors.Is(err, conn.ErrUnreachable) {
		return s, err
	} else if err != nil || !c.Starts() { // the host may have no systemd, or the login no right to etcd's files
		return s, ctx.Err()
	}
	u, err := l.Host.Unit(ctx, l.Cluster.Unit)
	runs := err == nil && u.ActiveState == "active"
	if s.named, err = startfile.FindChange(ctx, l, c.Start(), runs, file, read); s.named != nil {
		s.problems = s.named.Problems
	} else if err == nil && runs {
		err = s.judgeSettings(ctx, l, c, file, read)
	}
	if s.named != nil || isOpenedByService(ctx, c, u, file) {
		s.reader = l.Cluster.User
	}
	if errors.Is(err, engine.ErrImagined) { // the run judges it
		return startFile{}, nil
	}
	return s, err
}

// isOpenedByService reports whether etcd reads its settings from the file, or a start script that runs as etcd's user.
// systemd reads its own files as root.
func isOpenedByService(ctx context.Context, c *etcdunit.Configuration, u conn.Unit, file string) bool {
	start := c.Start()
	if config := start.Value("config-file"); config != "" && start.HostPath(config) == file {
		return true
	}
	if start.UserSetting() == "" || slices.Contains(u.EnvironmentFiles, file) {
		return false
	}
	files, _ := c.Files(ctx) // the file then belongs to the user of the connection
	return slices.ContainsFunc(files, func(f etcdunit.File) bool {
		return f.Path == file && (f.Kind == etcdunit.OtherFile || f.Kind == etcdunit.EnvironmentFile)
	})
}

// judgeSettings is for a file with settings. What is wrong already does not count.
func (s *startFile) judgeSettings(ctx context.Context, l engine.Look, c *etcdunit.Configuration, file string, read func() ([]byte, error)) error {
	files, err := c.Files(ctx)
	i := slices.IndexFunc(files, func(f etcdunit.File) bool { return f.Path == file })
	if i < 0 || c.Unclear() != "" {
		return ctx.Err()
	}
	content, readErr := read()
	before := c.Start()
	if err := cmp.Or(err, readErr, c.Put(ctx, file, string(content), files[i].Kind)); err != nil {
		return err
	}
	s.settings = &files[i]
	if c.Unclear() != "" {
		if s.settings.Kind == etcdunit.ConfigFile || s.settings.Kind == etcdunit.Manifest { // a script may be right, and too hard to follow
			s.problems = []string{c.Unclear()}
		}
		return nil
	}
	was, wasErr := nextstart.FindStartProblems(ctx, l.Host, before)
	next, err := nextstart.FindStartProblems(ctx, l.Host, c.Start())
	err = cmp.Or(wasErr, err)
	if len(was.Program)+len(was.Settings) == 0 {
		s.problems = slices.Concat(next.Program, next.Settings)
	}
	if len(s.problems) == 0 && err == nil {
		s.problems, err = startfile.Compare(ctx, l, startfile.Find(before), startfile.Find(c.Start()))
	}
	return err
}

// awaits reports whether the content stays staged.
func (s startFile) awaits() bool { return s.named != nil && s.named.Awaits != "" }

// describe adds to the plan of a change.
func (s startFile) describe(file string, planned engine.Planned) engine.Planned {
	if s.named != nil {
		planned.Details = append(planned.Details, engine.Detail{Name: "note", Value: "etcd reads this file, so it is validated first; the old file is kept as FILE.before-RUN"})
	}
	if s.awaits() {
		planned.Warnings = append(planned.Warnings, engine.Diagnostic{
			Summary: "A file is waiting for its matching certificate or key",
			Detail:  fmt.Sprintf("The new %s does not match %s. It is installed only when a later task of this run writes the matching file, and then both files change in one step.", file, s.named.Awaits),
		})
	}
	return planned
}

// guard adds to the verdict on a change.
func (s startFile) guard(host, file string, v world.Verdict) world.Verdict {
	if len(s.problems) > 0 {
		v.Checks = append(v.Checks, plans.Check("etcd-can-use", false, "correct the new content; the current file is unchanged",
			"etcd on %s reads %s, and with its new content, %s", host, file, strings.Join(s.problems, "; ")))
	}
	return v
}

// write is WriteFile, which keeps the old content of a file of etcd.
func (s startFile) write(ctx context.Context, h engine.Hands, file string, f conn.File) error {
	if s.named != nil {
		return s.named.Apply(ctx, h, f.Attr)
	}
	if s.settings != nil && s.settings.Exists { // the dot hides it from patterns in a unit, and from kubelet
		kept := path.Join(path.Dir(file), "."+path.Base(file)+".replaced-"+h.RunID)
		if err := startfile.RunScript(ctx, h.Host, nil, `[ -e ".$2" ] || ln ".$1" ".$2"`, file, kept); err != nil {
			return err
		}
	}
	return h.Host.WriteFile(ctx, file, f)
}

// readAll reads as much as a file of etcd may have.
func readAll(r io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer r.Close()
	content, err := io.ReadAll(io.LimitReader(r, conn.MaxFile+1))
	if len(content) > conn.MaxFile {
		return nil, fmt.Errorf("etcd reads this file, and its new content is %w", conn.ErrTooBig)
	}
	return content, err
}
