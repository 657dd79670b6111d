package undo

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// rebuildBench is a restored host. The test creates the old data.
type rebuildBench struct {
	*undoBench
	old string // the data directory that was set aside
}

func newRebuildBench(t *testing.T) rebuildBench {
	b := rebuildBench{undoBench: newUndoBench(t, false, "")}
	b.swap(2)
	b.old, b.host.Left = b.at("etcd.before-r1"), 100
	b.check(os.RemoveAll(b.old))
	return b
}

func (b rebuildBench) fill() {
	etcd := snaptest.Start(b.t, b.old, nil)
	etcd.Fill(b.t, 3)
	etcd.Stop()
}

func (b rebuildBench) listArgs(raiseTo int64) map[string]cty.Value {
	return map[string]cty.Value{
		"run": cty.StringVal("r1"), "raise_to": cty.NumberIntVal(raiseTo),
		"database": cty.StringVal(b.at("etcd.rebuild-r1.db")), "raft": cty.StringVal(b.at("etcd.rebuild-r1.raft")),
	}
}

func (b rebuildBench) apply(raiseTo int64, types ...*engine.Type) {
	b.t.Helper()
	for _, typ := range types {
		_, err := snaptest.ApplyTask(b.t, typ, b.hands, b.listArgs(raiseTo))
		b.check(err)
	}
}

// list returns the files beside the data, and those in the directory snap of the old data.
func (b rebuildBench) list() []string {
	beside, _ := filepath.Glob(b.at("*")) // the patterns are valid
	within, _ := filepath.Glob(b.old + "/member/snap/*")
	return append(beside, within...)
}

// listPassing returns the files that exist only while work runs.
func (b rebuildBench) listPassing(work func()) (seen []string) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			default:
				seen = lists.Union(seen, b.list())
			}
		}
	}()
	func() {
		defer close(stop)
		work()
	}()
	<-stopped
	return lists.Without(seen, b.list()...)
}

// A power cut can leave any file that exists for a moment. Abort and purge remove it only if it is a staged copy.
func TestRebuildDeclaresTemporaryFiles(t *testing.T) {
	b := newRebuildBench(t)
	b.fill()
	for _, typ := range []*engine.Type{ExportType(), ImportType()} {
		args := enginetest.Args(typ, b.listArgs(1000))
		state, err := typ.Observe(t.Context(), b.hands.Look, args)
		b.check(err)
		staged, err := typ.ListStaged(t.Context(), b.hands.Look, args, state)
		b.check(err)
		for _, file := range b.listPassing(func() { b.apply(1000, typ) }) {
			isStaged := slices.ContainsFunc(staged, func(s engine.StagedCopy) bool { return s.Path == file })
			isMembersOwn := strings.HasSuffix(file, ".snap.db")
			if !isStaged && !isMembersOwn {
				t.Errorf("%s has written %s, but its staged copies are %v", typ.Name, file, staged)
			}
		}
	}
}

// An import may be killed after it has stored the database, and before the WAL has the raft snapshot.
func TestRebuildAfterKilledImport(t *testing.T) {
	b := newRebuildBench(t)
	b.fill()
	b.apply(1000, ExportType())
	orphan := fmt.Sprintf("%s/member/snap/%016x.snap.db", b.old, 1000)
	b.check(os.Rename(b.at("etcd.rebuild-r1.db"), orphan))
	b.apply(2000, ExportType(), ImportType())
	if slices.Contains(b.list(), orphan) {
		t.Errorf("%s is left", orphan)
	}
	if got := snaptest.ObserveData(t, b.old); got.Problem != "" || got.Revision != 2000 {
		t.Errorf("got revision %d and the problem %q, want revision 2000", got.Revision, got.Problem)
	}
}
