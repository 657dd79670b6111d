package runs

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// stagingBench has a task that stages a directory with two files, and a later phase whose task fails.
type stagingBench struct {
	*bench
	*engine.Program
	dir, failingKey string
	copies          int   // how often the directory was made
	removalError    error // makes a removal end after the first file
	sourceError     error // why the source of the copy is not seen
}

// halfRemovingHost is the host of a stagingBench.
type halfRemovingHost struct {
	conn.Host
	b *stagingBench
}

func (h halfRemovingHost) Remove(ctx context.Context, path string, recursive bool) error {
	if h.b.removalError != nil {
		return errors.Join(os.Remove(path+"/db"), h.b.removalError)
	}
	return h.Host.Remove(ctx, path, recursive)
}

func newStagingBench(t *testing.T) *stagingBench {
	type args struct {
		Path string `play:"path,required,abspath"`
	}
	type none struct{}
	b := &stagingBench{bench: newBench(t), dir: filepath.Join(t.TempDir(), "copy"), failingKey: "last"}
	stage := engine.Define(engine.Spec[args, bool, none]{
		Name: "stage", Doc: "Stages a copy.", Effect: engine.Change, Where: engine.OnHost,
		Observe: func(_ context.Context, _ engine.Look, a args) (bool, error) {
			_, err := os.Stat(a.Path + "/marker")
			return err == nil, nil
		},
		Plan: func(_ engine.Planning, _ args, isThere bool) (engine.Planned, none) {
			return engine.Planned{Needed: !isThere}, none{}
		},
		Apply: func(_ context.Context, _ engine.Hands, a args, _ bool) (none, error) {
			b.copies++
			return none{}, errors.Join(os.Mkdir(a.Path, 0o700), os.WriteFile(a.Path+"/db", nil, 0o600), os.WriteFile(a.Path+"/marker", nil, 0o600))
		},
		Staged: func(_ context.Context, _ engine.Look, a args, _ bool) ([]engine.StagedCopy, error) {
			source := &engine.StagedSource{Check: func(context.Context) error { return b.sourceError }}
			return []engine.StagedCopy{{Path: a.Path, Source: source}}, nil
		},
	})
	b.env.Types, b.env.StateDir = []*engine.Type{stage, b.site.addType(nil)}, b.state
	b.env.Host = func(_ context.Context, spec engine.HostSpec) (conn.Host, error) {
		host, err := local.Dial(spec.Name)
		return halfRemovingHost{host, b}, err
	}
	b.failing(&b.failingKey)
	b.Program = b.program(
		&engine.Phase{Name: "prepare", Tasks: []*engine.Task{b.add("first", "first"), b.onHost(task(stage, "stage", map[string]engine.Expr{"path": str(b.dir)}), "a")}},
		&engine.Phase{Name: "use", Tasks: []*engine.Task{b.add("last", "last")}},
	)
	return b
}

// wantFiles compares the files of the copy, under any name.
func (b *stagingBench) wantFiles(names ...string) {
	b.t.Helper()
	files, _ := filepath.Glob(b.dir + "*/*") // the pattern is right
	for i, file := range files {
		files[i] = filepath.Base(file)
	}
	if !slices.Equal(files, names) {
		b.t.Errorf("the host has %q, want %q", files, names)
	}
}

func (b *stagingBench) finish(wantCopies int) {
	b.t.Helper()
	b.failingKey, b.removalError = "", nil
	if o := b.resume(b.Program); o.Err != nil || b.copies != wantCopies || len(b.site.lines("first")) != 1 {
		b.t.Errorf("resume: got %v, %d copies, and the first task %d times; want %d copies", o.Err, b.copies, len(b.site.lines("first")), wantCopies)
	}
	b.wantFiles("db", "marker")
}

func TestStagedAgainAfterFailure(t *testing.T) {
	b := newStagingBench(t)
	b.run(b.Program)
	b.wantFiles()
	b.finish(2)
}

func TestInterruptedRemovalIsFinished(t *testing.T) {
	b := newStagingBench(t)
	b.removalError = conn.ErrUnreachable
	b.run(b.Program)
	b.wantFiles("marker")
	b.finish(2)
}

func TestRemovalIsNotFinishedWithoutSource(t *testing.T) {
	b := newStagingBench(t)
	b.env.Host = func(_ context.Context, spec engine.HostSpec) (conn.Host, error) {
		host, err := local.Dial(spec.Name)
		return unrenamingHost{host}, err
	}
	b.run(b.Program)
	b.env.Host = func(_ context.Context, spec engine.HostSpec) (conn.Host, error) { return local.Dial(spec.Name) }
	b.failingKey, b.sourceError = "", os.ErrNotExist
	if o := b.resume(b.Program); !errors.Is(o.Err, os.ErrNotExist) {
		t.Errorf("resume: got %v, want the error of the source", o.Err)
	}
	b.wantFiles("db", "marker")
	b.sourceError = nil
	b.finish(2)
}

// unrenamingHost fails at the first step of a removal.
type unrenamingHost struct{ conn.Host }

func (unrenamingHost) Rename(context.Context, string, string) error { return conn.ErrUnreachable }

func TestStagedStaysForResume(t *testing.T) {
	for name, change := range map[string]func(*stagingBench){
		"after another change": func(b *stagingBench) {
			b.Phases[1].Tasks = append([]*engine.Task{b.add("other", "other")}, b.Phases[1].Tasks...)
		},
		"without its source":                func(b *stagingBench) { b.sourceError = conn.ErrUnreachable },
		"in a finished phase with a rescue": func(b *stagingBench) { b.Phases[0].Rescue = []*engine.Task{b.add("undo", "undo")} },
	} {
		t.Run(name, func(t *testing.T) {
			b := newStagingBench(t)
			change(b)
			b.run(b.Program)
			b.wantFiles("db", "marker")
			b.finish(1)
		})
	}
}
