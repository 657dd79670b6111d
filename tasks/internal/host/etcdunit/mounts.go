package etcdunit

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// outsideUnit returns the host's path for an absolute path of an etcd that runs in no container. They differ below
// a mount that only the unit has.
func (s *Start) outsideUnit(file string) string {
	if s.InContainer() {
		return file
	}
	if s.process != nil {
		return cmp.Or(s.process.HostPath(file), file)
	}
	return s.unit.HostPath(file)
}

var (
	anonymousVolume = lazyregexp.New(`/volumes/[0-9a-f]{64}/_data/`)
	privateTmp      = lazyregexp.New(`/systemd-private-[0-9a-f]{32}-`)
)

// WhyEphemeral says why the database or the WAL of a process would be gone after a stop of its unit; "" if nothing
// shows that. It reads the unit's files only if the process gives a reason to.
func WhyEphemeral(ctx context.Context, r conn.Reader, u conn.Unit, p proc.Process) string {
	for _, f := range append([]proc.File{p.Database}, p.Logs...) {
		onHost := p.HostPath(f.Path)
		endsWithContainer := p.Contained && (onHost == "" || anonymousVolume.MatchString(onHost))
		switch {
		case f.Path == "" || f.Deleted:
		case privateTmp.MatchString(onHost):
			return fmt.Sprintf("%s is in the private temporary directory of the unit (PrivateTmp=)", f.Path)
		case endsWithContainer || strings.HasPrefix(onHost, "/run/"):
			start, _ := Read(ctx, r, u) // a unit that cannot be read is not shown to keep anything
			if endsWithContainer && !start.keepsRoot(p) && !start.isMountedFromHost(ctx, r, f) {
				return fmt.Sprintf("etcd runs in a container as %s, and its file %s is not on a host volume", p, f.Path)
			}
			if start.unit.IsInRuntimeDirectory(onHost) {
				return fmt.Sprintf("%s is in a directory that systemd removes (RuntimeDirectory=)", f.Path)
			}
		}
	}
	return ""
}

// keepsRoot reports whether each start of a contained etcd gets the same root directory.
func (s Start) keepsRoot(p proc.Process) bool {
	if len(s.Argv) == 0 || (s.container != nil && s.run.Stored == "") {
		return false
	}
	_, isImage := s.Image()
	if !isImage && s.ShowsAll() && p.PID == s.mainPID { // the unit starts etcd itself, as with RootDirectory=
		return true
	}
	command := cmdline.ContainerCommand(s.chain.LastStep().Argv)
	return command != nil && !slices.Contains(command, "run")
}

// isMountedFromHost reports whether the host has the file where the settings mount it from. The mount tables do not
// always lead there, as with several subvolumes of one btrfs.
func (s Start) isMountedFromHost(ctx context.Context, r conn.Reader, f proc.File) bool {
	info, err := r.Stat(ctx, cmp.Or(s.HostPath(f.Path), f.Path))
	return err == nil && f.Inode != 0 && info.Inode == f.Inode
}

// Origin returns the host's file behind one that etcd is given; "" if the host has none. isCopy says that etcd
// does not see a file that is put in its place before it restarts.
func (s Start) Origin(file string) (origin string, isCopy bool) {
	if origin := s.unit.CredentialOrigin(file); origin != "" {
		return origin, true
	}
	if rest, ok := strings.CutPrefix(file, "/etc/ssl/certs/"); ok && s.Env["ETCD_SSL_DIR"] != "" && !s.InContainer() {
		return path.Join(s.Env["ETCD_SSL_DIR"], rest), false // Container Linux's wrapper mounts it
	}
	origin = s.HostPath(file)
	return origin, s.InContainer() && origin != "" && s.HostPath(path.Dir(file)) != path.Dir(origin)
}
