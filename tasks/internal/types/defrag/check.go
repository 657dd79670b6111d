package defrag

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Check refuses a member whose database file could not be defragmented while it is stopped, and finds that file.
func Check() *engine.Type { return engine.Define(checkSpec()) }

func checkSpec() engine.Spec[checkArgs, checkResults, checkResults] {
	return engine.Spec[checkArgs, checkResults, checkResults]{
		Name: "etcd_defragment_check",
		Doc: "Checks that a running member can be stopped, defragmented with etcd_defragment_file, and started again. " +
			"It refuses a member without a host in the inventory, a member that would not come back with the same data and minor version of etcd, " +
			"too little disk space for a copy of the database, and a host on which etcdplay's binary cannot run. A plan checks all that too.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Adapts: true, Usual: engine.Usual{Seconds: 1},
		Check: func(a checkArgs) error {
			_, err := memberlist.ParseID(a.ID)
			return err
		},
		Observe: observeCheck, Precheck: precheck,
		Plan: func(p engine.Planning, a checkArgs, _ checkResults) (engine.Planned, checkResults) {
			return engine.Planned{Summary: "whether member " + plans.ShowArg(p, "id", a.ID) + " can be defragmented while it is stopped"}, checkResults{}
		},
		Report: func(_ checkArgs, r checkResults) checkResults { return r },
	}
}

type checkArgs struct {
	ID string `play:"id,required,member" doc:"The member's ID, hex."`
}

type checkResults struct {
	Database string `play:"database" doc:"The path of the member's database on its host, without symbolic links."`
	Bytes    int64  `play:"bytes" doc:"The size of that database, in bytes."`
}

// diskReserve has to stay free while the copy exists, in bytes: bbolt grows a file in steps, and leaves room in its pages.
const diskReserve = 128 << 20

const stayOnline = "or defragment the member while it runs, without offline"

func refuse(id, help, text string, args ...any) error {
	return world.Verdict{Checks: []world.Check{plans.Check(id, false, help, text, args...)}}.Err()
}

// observeCheck leaves a plan to precheck, which is also called behind planned changes.
func observeCheck(ctx context.Context, l engine.Look, a checkArgs) (checkResults, error) {
	if l.Began.IsZero() {
		return checkResults{}, engine.ErrImagined
	}
	c := survey.Cluster(ctx, l, l.Cluster.Endpoints)
	if !c.Known {
		return checkResults{}, fmt.Errorf("the member list is not known: %s", c.Why)
	}
	return checkMember(ctx, l, &c, a.ID)
}

func precheck(ctx context.Context, l engine.Look, a checkArgs, w *world.World) error {
	if a.ID == "" || !w.Cluster.Known {
		return nil
	}
	_, err := checkMember(ctx, l, &w.Cluster, a.ID)
	return plans.IgnoreImagined(err)
}

// checkMember returns a *world.Refusal for what it finds wrong.
func checkMember(ctx context.Context, l engine.Look, c *world.Cluster, id string) (checkResults, error) {
	m := c.Member(memberlist.CanonicalID(id))
	switch {
	case m == nil:
		return checkResults{}, refuse("member-exists", advice.Inline("check")+" lists the members", "member %s is not in the list", id)
	case m.Host == "":
		return checkResults{}, refuse("can-stop", "add its host to the inventory, "+stayOnline, "%s has no host in the inventory, so it cannot be stopped", m.Label())
	}
	r, err := l.At(ctx, m.Host)
	if err != nil {
		return checkResults{}, fmt.Errorf("host %s: %w", m.Host, err)
	}
	h, err := inspect.Read(ctx, r, l.Cluster.On(m.Host))
	if err != nil {
		return checkResults{}, fmt.Errorf("host %s: %w", m.Host, err)
	}
	if err := checkRestart(ctx, r, h, *m); err != nil {
		return checkResults{}, err
	}
	database, err := findDatabase(ctx, r, h)
	if err != nil {
		return checkResults{}, err
	}
	if err := checkSpace(ctx, l, r, database, m.InUse, c.Compacted); err != nil {
		return checkResults{}, err
	}
	return checkResults{Database: database, Bytes: m.Size}, checkBinary(ctx, r, database)
}

// checkRestart refuses what a restart refuses. A stop and a later start cannot see that: by then, no process is left to compare with.
func checkRestart(ctx context.Context, r conn.Reader, h *inspect.Host, m world.Member) error {
	if why := h.WhyNoRestart(); why != "" {
		return refuse("can-stop", "correct that, "+stayOnline, "on %s, %s", m.Host, why)
	}
	if etcdunit.IsMasked(h.Unit) {
		return refuse("can-start", "finish the run that has masked it, or find out what is wrong: "+advice.Inline("check"), "etcd on %s is masked, so it could not start again", m.Host)
	}
	next, err := nextstart.ReadNextStart(ctx, r, h.Next, h.Unit.MainPID)
	if err != nil {
		return err
	}
	if len(next.Problems) > 0 {
		return refuse("can-start", "fix this on the host first", "etcd on %s would not come back: %s", m.Host, strings.Join(next.Problems, "; "))
	}
	areKnown := m.Version != "" && next.Version != ""
	if areKnown && world.Release(m.Version) != world.Release(next.Version) {
		return refuse("same-release", "reinstall the cluster's etcd version: "+advice.Run("upgrade-member", "member="+m.Host, "to="+m.Version),
			"%s runs etcd %s, but would start %s", m.Host, m.Version, next.Version)
	}
	return nil
}

// findDatabase returns the file that etcd has open, and will open at its next start.
func findDatabase(ctx context.Context, r conn.Reader, h *inspect.Host) (string, error) {
	h.FindDataDir(ctx)
	h.ReadData(ctx)
	if why := cmp.Or(h.Ephemeral, h.Lost, h.Abandoned, h.Denied); why != "" {
		return "", refuse("can-start", "find out what is wrong: "+advice.Inline("check"), "etcd on %s would not come back with its data: %s", r.Name(), why)
	}
	if h.DataDir == "" || h.NoData {
		return "", refuse("has-database", "set data_dir in the inventory, "+stayOnline, "the data directory of etcd on %s was not found", r.Name())
	}
	dir, err := conn.Resolve(ctx, r, rawformat.DefaultDirs(h.DataDir).SnapDir())
	if err != nil {
		return "", err
	}
	database := path.Join(dir, path.Base(rawformat.DatabaseFile))
	file, err := r.Stat(ctx, database)
	if err != nil {
		return "", err
	}
	if !file.Mode.IsRegular() || file.Mount {
		return "", refuse("has-database", "make it a regular file in its directory", "%s on %s is a symbolic link or a mount point, so a copy cannot take its place", database, r.Name())
	}
	isOpenKnown := h.Process != nil && h.Process.Database.Inode != 0
	if isOpenKnown && h.Process.Database.Inode != file.Inode {
		return "", refuse("has-database", "set data_dir in the inventory, "+stayOnline, "etcd on %s has %s open, which is not %s", r.Name(), h.Process.Database.Path, database)
	}
	return database, nil
}

// checkSpace refuses a disk without room for the copy. If a planned compaction may make that smaller, it only warns.
func checkSpace(ctx context.Context, l engine.Look, r conn.Reader, database string, inUse int64, mayShrink bool) error {
	free, err := r.FreeBytes(ctx, path.Dir(database))
	if err != nil {
		return fmt.Errorf("the free space of %s on %s: %w", path.Dir(database), r.Name(), err)
	}
	if int64(free) >= inUse+diskReserve {
		return nil
	}
	text := fmt.Sprintf("the disk with %s on %s has %s free, but a copy of the used part of the database needs %s",
		database, r.Name(), size.Format(int64(free)), size.Format(inUse+diskReserve))
	if mayShrink && free > diskReserve {
		l.Warn("The disk may be too full for a defragmentation", "Now, "+text+". Unless the compaction frees enough, the run stops before it stops that member.")
		return nil
	}
	return refuse("disk-space", "free up space on that disk, or remove history first with "+advice.Run("free-space", "offline=true"), "%s", text)
}

// checkBinary runs this program on the host, which keeps it for the defragmentation. So the member is not down while it is sent.
func checkBinary(ctx context.Context, r conn.Reader, database string) error {
	tool, err := onhost.Find(ctx, r)
	if err != nil {
		return err
	}
	err = tool.Ask(ctx, r, checkVerb, request{Database: database}, &struct{}{})
	if plans.IgnoreImagined(err) == nil || ctx.Err() != nil {
		return err
	}
	return refuse("can-defragment", "correct that, "+stayOnline, "the database on %s cannot be defragmented: %v", r.Name(), err)
}
