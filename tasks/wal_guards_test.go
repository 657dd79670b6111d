package tasks_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// TestMain lets sandboxes and their hosts run this binary.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Serve(context.Background(), tasks.Verbs(), os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	sandboxtest.Main(m)
}

// walLayout is one way to place the WAL of a member whose data directory is /srv/data.
type walLayout struct {
	name         string
	dir          string // where the files are
	flag         string
	link, target string
}

var walLayouts = []walLayout{
	{name: "default", dir: "/srv/data/member/wal"},
	{name: "separate", dir: "/srv/wal", flag: "--wal-dir=/srv/wal"},
	{name: "linked", dir: "/srv/wal", link: "/srv/data/member/wal", target: "../../wal"},
	{name: "separate and linked", dir: "/srv/wal", flag: "--wal-dir=/srv/link", link: "/srv/link", target: "wal"},
}

type walOwner struct{ member, cluster uint64 }

var (
	ownMember     = walOwner{0xa, 0xc1}
	removedMember = walOwner{0xb, 0xc1}
	otherCluster  = walOwner{0xa, 0xc2}
)

// walHost is the host of a stopped member. etcd's own package writes its WAL, and its cluster is a model.
type walHost struct {
	walLayout
	t    *testing.T
	box  *sandbox.Sandbox
	host conn.Host
}

// TestWALGuards holds that each guard that reads a WAL decides the same, wherever the WAL is.
func TestWALGuards(t *testing.T) {
	h := walHost{t: t}
	var err error
	h.box, err = sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Spares: 1, Debian: true})
	h.must(err)
	t.Cleanup(func() { h.must(h.box.Down(context.Background(), false)) })
	h.host, err = h.box.Host(t.Context(), h.box.Hosts()[0].Name)
	h.must(err)
	for _, layout := range walLayouts {
		unit := "[Service]\nExecStart=/usr/bin/etcd --name=a --data-dir=/srv/data " + layout.flag + "\n"
		h.must(os.WriteFile(h.path("/etc/systemd/system/kv.service"), []byte(unit), 0o644))
		h.must(h.host.Units().Reload(t.Context()))
		for name, test := range map[string]func(walHost){
			"start":          walHost.testStart,
			"half of data":   walHost.testHalfOfData,
			"diverged":       walHost.testDiverged,
			"first start":    walHost.testFirstStart,
			"start-member":   walHost.testService,
			"move aside":     walHost.testMoveAside,
			"forced cluster": walHost.testForcedCluster,
			"end of WAL":     walHost.testEnd,
			"v2 keys":        walHost.testV2Keys,
			"purge":          walHost.testPurge,
		} {
			t.Run(layout.name+"/"+name, func(t *testing.T) { test(walHost{layout, t, h.box, h.host}) })
		}
	}
}

func (h walHost) testStart() {
	for owner, want := range map[walOwner]string{ownMember: "<nil>", removedMember: "member b, which is not in the member list", otherCluster: "belongs to cluster c2"} {
		h.writeData(owner)
		h.expect(h.judgeStart("started"), want)
		h.expect(h.judgeStart("restarted"), want)
	}
	if h.flag != "" { // etcd ignores the WAL at the default path
		h.writeData(otherCluster)
		h.writeWAL("/srv/data/member/wal", ownMember)
		h.expect(h.judgeStart("started"), "belongs to cluster c2")
	}
}

func (h walHost) testHalfOfData() {
	h.writeData(ownMember)
	h.must(os.RemoveAll(h.path(h.dir)))
	h.expect(h.judgeStart("started"), "has no WAL")
	h.writeData(ownMember)
	h.must(os.RemoveAll(h.path("/srv/data/member")))
	h.expect(h.judgeStart("started"), "the data directory there is empty")
	if h.flag != "" {
		h.writeData(removedMember)
		h.must(os.RemoveAll(h.path("/srv/data/member")))
		h.expect(h.judgeStart("started"), "member b, which is not in the member list")
	}
}

func (h walHost) testDiverged() {
	h.writeData(ownMember)
	w, l := h.model(), h.look()
	w.Cluster.Members = append(w.Cluster.Members, world.Member{ID: "d", Name: "d", Health: world.Healthy, Term: 2})
	lineage.NoteSurvey(l.Kept, w.Cluster)
	typ, args, state := h.observe(l, "systemd_unit", "unit", "kv.service", "state", "started")
	h.expect(typ.Guard(h.host.Name(), args, state, w).Err(), "entries of raft term 5")
}

func (h walHost) testFirstStart() {
	h.writeData(removedMember)
	w := h.model()
	w.Cluster.Members = []world.Member{{}, {Host: h.host.Name(), Planned: "task.add"}}
	typ, args, _ := h.observe(h.look(), "systemd_unit", "unit", "kv.service", "state", "started")
	h.expect(typ.Precheck(h.t.Context(), h.look(), args, w), "contains the WAL of another member")
}

func (h walHost) testService() {
	for owner, want := range map[walOwner]string{ownMember: `""`, otherCluster: "another cluster, c2"} {
		h.writeData(owner)
		typ, args, state := h.observe(h.look(), "etcd_service")
		h.expect(typ.Report(args, state).GetAttr("obstacle").GoString(), want)
	}
}

// testMoveAside plans for a member that is listed with another address than its host has in the inventory.
func (h walHost) testMoveAside() {
	elsewhere := h.model().Cluster
	elsewhere.Members[0].Host = ""
	env := runs.Env{
		Data: tasks.DataOf, Dial: refuseDial, Now: time.Now,
		Survey: func(context.Context, engine.Look, []string) world.Cluster { return elsewhere },
		Host:   func(context.Context, engine.HostSpec) (conn.Host, error) { return h.host, nil },
	}
	var err error
	env.Identity, err = engine.NewIdentity(time.Now(), "test")
	h.must(err)
	program := h.bindMove(env.Identity)
	for _, owner := range []walOwner{ownMember, removedMember, otherCluster} {
		h.writeData(owner)
		plan, err := runs.MakePlan(h.t.Context(), program, env)
		h.must(err)
		if owner == ownMember {
			h.expect(plan.Failed, "which is still a member")
		} else if len(plan.Failed) > 0 {
			h.t.Errorf("the data of %x may not be moved: %v", owner, plan.Failed)
		}
	}
}

// bindMove returns a program that moves the host's data directory aside.
func (h walHost) bindMove(id engine.Identity) *engine.Program {
	const playbook = `playbook "aside" { language = 1 }
task "move" "aside" {
  on   = host.%s
  from = "/srv/data"
  to   = "/srv/aside"
}
`
	mustLoad := func(ds engine.Diagnostics) {
		if ds.HasErrors() {
			h.t.Fatal(ds)
		}
	}
	name := filepath.Join(h.t.TempDir(), "aside.hcl")
	h.must(os.WriteFile(name, fmt.Appendf(nil, playbook, h.host.Name()), 0o600))
	book, ds := hcl.Load(name, hcl.Options{Types: tasks.Types()})
	mustLoad(ds)
	text, err := os.ReadFile(h.box.Inventory())
	h.must(err)
	inv, ds := inventory.Load(h.box.Inventory(), text)
	mustLoad(ds)
	program, ds := book.Bind(inv, hcl.Values{}, id)
	mustLoad(ds)
	program.Cluster = h.look().Cluster
	program.Cluster.Endpoints = []string{"http://127.0.0.1:1"} // never dialled; a plan surveys only a cluster with endpoints
	return program
}

func (h walHost) testForcedCluster() {
	judge := func() error {
		typ, args, state := h.observe(h.look(), "etcd2_force_new_cluster", "unit", "kv.service", "data_dir", "/srv/data")
		return h.errorOf("Q13", typ.Guard(h.host.Name(), args, state, h.model()))
	}
	h.writeData(ownMember)
	h.expect(judge(), "<nil>")
	h.must(os.RemoveAll(h.path(h.dir)))
	if h.flag != "" { // etcd ignores the WAL at the default path
		h.writeWAL("/srv/data/member/wal", ownMember)
	}
	h.expect(judge(), "contains no WAL")
}

// testEnd holds that the readings from which the recoveries choose their survivor agree.
func (h walHost) testEnd() {
	h.writeData(ownMember)
	for name, given := range map[string][]string{"etcd2_data": {"data_dir", "/srv/data"}, "etcd_data_dir": nil} {
		typ, args, state := h.observe(h.look(), name, given...)
		for field, want := range map[string]cty.Value{
			"member_id": cty.StringVal("a"), "cluster_id": cty.StringVal("c1"),
			"term": cty.NumberIntVal(5), "index": cty.NumberIntVal(2), "commit": cty.NumberIntVal(1),
		} {
			if got := typ.Report(args, state).GetAttr(field); !got.RawEquals(want) {
				h.t.Errorf("%s.%s: got %#v, want %#v", name, field, got, want)
			}
		}
	}
}

func (h walHost) testV2Keys() {
	h.writeData(ownMember)
	dirs, err := inspect.ReadDirs(h.t.Context(), h.host, "kv.service", "/srv/data")
	h.must(err)
	content, err := v2data.Read(h.t.Context(), h.host, dirs)
	if err != nil || content.Keys != 1 {
		h.t.Errorf("got %d v2 keys, %v; want 1", content.Keys, err)
	}
}

func (h walHost) testPurge() {
	h.writeData(ownMember)
	why, err := inuse.FindUse(h.t.Context(), h.host, h.look().Cluster, h.dir)
	h.must(err)
	h.expect(why, "etcd uses it")
}

// writeData replaces the host's data.
func (h walHost) writeData(owner walOwner) {
	h.must(os.RemoveAll(h.path("/srv")))
	h.must(os.MkdirAll(h.path("/srv/data/member/snap"), 0o700))
	h.writeWAL(h.dir, owner)
	if h.link != "" {
		h.must(os.Symlink(h.target, h.path(h.link)))
	}
}

// writeWAL writes two entries of term 5. The first is committed, and sets a v2 key.
func (h walHost) writeWAL(dir string, owner walOwner) {
	const putV2Key = "\x08\x01\x12\x03PUT\x1a\x04/1/k\x22\x01v\x28\x00"
	wal.SegmentSizeBytes = 64 << 10
	metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: &owner.member, ClusterID: &owner.cluster})
	h.must(err)
	w, err := wal.Create(zap.NewNop(), h.path(dir), metadata)
	h.must(err)
	var term, first, second uint64 = 5, 1, 2
	normal := raftpb.EntryNormal
	entries := []*raftpb.Entry{{Type: &normal, Term: &term, Index: &first, Data: []byte(putV2Key)}, {Type: &normal, Term: &term, Index: &second}}
	h.must(w.Save(&raftpb.HardState{Term: &term, Commit: &first}, entries))
	h.must(w.Close())
}

func (h walHost) path(onHost string) string { return h.box.HostRoot(h.host.Name()) + onHost }

func refuseDial(context.Context, string) (net.Conn, error) {
	return nil, errors.New("no member runs in this test")
}

func (h walHost) look() engine.Look {
	return engine.Look{
		Host: h.host, Cluster: engine.Cluster{ID: "c1", Unit: "kv.service", DataDir: "/srv/data"},
		Kept: &engine.Kept{}, Began: time.Now(), Dial: refuseDial, Say: func(string, ...any) {},
		AtNow: func(context.Context, string) (conn.Reader, error) { return h.host, nil },
	}
}

func (h walHost) model() *world.World {
	member := world.Member{ID: "a", Name: "a", Host: h.host.Name(), ClientURLs: []string{"http://127.0.0.1:1"}}
	return &world.World{
		Cluster: world.Cluster{Known: true, ID: "c1", Members: []world.Member{member}},
		Hosts:   map[string]*world.Host{h.host.Name(): {}},
	}
}

// observe takes the arguments of the task as pairs of name and value.
func (h walHost) observe(l engine.Look, name string, pairs ...string) (*engine.Type, cty.Value, engine.State) {
	typ := *lists.Find(tasks.Types(), func(typ *engine.Type) bool { return typ.Name == name })
	given := map[string]cty.Value{}
	for i := 0; i < len(pairs); i += 2 {
		given[pairs[i]] = cty.StringVal(pairs[i+1])
	}
	args := enginetest.Args(typ, given)
	state, err := typ.Observe(h.t.Context(), l, args)
	h.must(err)
	return typ, args, state
}

func (h walHost) judgeStart(wanted string) error {
	typ, args, state := h.observe(h.look(), "systemd_unit", "unit", "kv.service", "state", wanted)
	return h.errorOf("Q20", typ.Guard(h.host.Name(), args, state, h.model()))
}

// errorOf returns the refusal of one rule, which must have been checked.
func (h walHost) errorOf(rule string, v world.Verdict) error {
	v.Checks = lists.Filter(v.Checks, func(c world.Check) bool { return c.ID == rule })
	if len(v.Checks) == 0 {
		h.t.Errorf("%s was not checked", rule)
	}
	return v.Err()
}

func (h walHost) expect(got any, want string) {
	h.t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		h.t.Errorf("got %v, want %s", got, want)
	}
}

func (h walHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}
