package file

import (
	"context"
	"fmt"
	"path"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Stat reads what exists at a path.
func Stat() *engine.Type {
	return engine.Define(engine.Spec[statArgs, statState, statResults]{
		Name: "stat",
		Doc: "Reads whether a path exists, what it is, its owner, group and mode, and how much space is free on its file system. " +
			"A symbolic link is not followed, unless follow is set. A missing path is a result, not an error.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true, Usual: engine.Usual{Seconds: 0.02},
		Observe: observeStat, Report: reportStat, Plan: planStat, Model: modelStat,
	})
}

type statArgs struct {
	Path   string `play:"path,required,abspath,nosecret" doc:"The path."`
	Follow bool   `play:"follow" doc:"If the path is a symbolic link, describe its target." default:"false"`
}

type statResults struct {
	Exists    bool   `play:"exists" doc:"Whether the path exists."`
	FreeBytes uint64 `play:"free_bytes" doc:"Bytes that are free for unprivileged users on the file system of the path, or of its nearest existing parent."`
	IsDir     bool   `play:"is_dir" doc:"Whether it is a directory."`
	Link      bool   `play:"link" doc:"Whether the path is a symbolic link."`
	Mount     bool   `play:"mount" doc:"Whether it is a mount point, which cannot be renamed."`
	Modified  string `play:"modified" doc:"When its content was last changed, by the host's clock, such as \"2026-11-22T09:55:00Z\"; empty if the path does not exist."`
	Owner     string `play:"owner" doc:"The name of its owner, or the uid if it has no name; empty if the path does not exist."`
	OfPackage bool   `play:"of_package" doc:"Whether it is a directory as etcd's packages leave it: it belongs to the system account etcd, and its parent does not."`
	Group     string `play:"group" doc:"The name of its group, or the gid if it has no name; empty if the path does not exist."`
	Mode      string `play:"mode" doc:"Its permission bits as four octal digits, such as \"0640\"; empty if the path does not exist."`
	Size      int64  `play:"size" doc:"The size of the file in bytes; 0 if the path does not exist."`
}

type statState struct {
	pathState
	Free      uint64    `json:"free"`
	Modified  time.Time `json:"modified"`
	OfPackage bool      `json:"of_package,omitempty"`
	Followed  bool      `json:"followed,omitempty"` // the path is a link, and the other fields describe what it leads to
}

func observeStat(ctx context.Context, l engine.Look, a statArgs) (s statState, err error) {
	var noSpace error
	var asking sync.WaitGroup
	asking.Go(func() { s.Free, noSpace = l.Host.FreeBytes(ctx, a.Path) }) // in the same round trip
	i, err := l.Host.Stat(ctx, a.Path)
	asking.Wait()
	if s.Followed = a.Follow && i.IsLink(); s.Followed {
		i, err = conn.Follow(ctx, l.Host, a.Path)
	}
	if s.pathState, err = pathStateOf(i, err); err != nil {
		return s, err
	}
	s.Modified = i.MTime
	s.OfPackage = s.Mode.IsDir() && s.Owner == packageAccount && isTopOfAccount(ctx, l.Host, a.Path)
	return s, noSpace
}

// packageAccount is the user that etcd's packages create.
const packageAccount = "etcd"

// isTopOfAccount is false for a directory of packageAccount in another one, and for the home directory of a person.
func isTopOfAccount(ctx context.Context, r conn.Reader, dir string) bool {
	r = conn.Remember(r) // Resolve has read the parent too
	real, err := conn.Resolve(ctx, r, dir)
	if err != nil {
		return false
	}
	parent, err := r.Stat(ctx, path.Dir(real))
	return err == nil && parent.Owner != packageAccount && conn.FindHome(ctx, r, packageAccount, real) == ""
}

func reportStat(_ statArgs, s statState) statResults {
	r := statResults{Exists: s.Exists, FreeBytes: s.Free, IsDir: s.Mode.IsDir(), Link: s.Followed || s.IsLink(), Mount: s.Mount, Owner: s.Owner, Size: s.Size}
	r.OfPackage = s.OfPackage
	if s.Exists {
		r.Group = s.Group
		r.Mode = fmt.Sprintf("%04o", chmodBits(s.Mode))
		r.Modified = s.Modified.UTC().Format(time.RFC3339)
	}
	return r
}

func planStat(p engine.Planning, a statArgs, s statState) (engine.Planned, statResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Summary: "what is at " + plans.ShowArg(p, "path", a.Path)}, statResults{}
	case !s.Exists:
		return engine.Planned{Summary: fmt.Sprintf("%q: does not exist", a.Path)}, reportStat(a, s)
	case s.Mode.IsRegular():
		return engine.Planned{Summary: fmt.Sprintf("%q: %s of %d bytes", a.Path, s.Kind(), s.Size)}, reportStat(a, s)
	}
	return engine.Planned{Summary: fmt.Sprintf("%q: %s", a.Path, s.Kind())}, reportStat(a, s)
}

// modelStat answers for paths that the plan creates or removes.
func modelStat(host string, a statArgs, w *world.World) (statResults, []string, bool) {
	switch state, _, content := w.Hosts[host].Look(a.Path); state {
	case world.Absent:
		return statResults{}, []string{"free_bytes"}, true
	case world.Dir:
		return statResults{Exists: true, IsDir: true}, []string{"free_bytes", "group", "mode", "modified", "of_package", "owner", "size"}, true
	case world.File:
		unknown := []string{"free_bytes", "group", "mode", "modified", "owner"}
		if content == nil {
			unknown = append(unknown, "size")
		}
		return statResults{Exists: true, Size: int64(len(content))}, unknown, true
	}
	return statResults{}, nil, false
}
