package scripttest

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"go.etcd.io/etcd/api/v3/version"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// projectDir is the project's folder, as seen by the tests of this package.
const projectDir = "../../../.."

// TestLayouts runs the script testdata/layout.txtar with each of the ways in which people have
// etcd on their hosts. $LAYOUT is its name, and $DATA a member's data directory.
func TestLayouts(t *testing.T) {
	runLayouts(t, "testdata/layout.txtar")
}

// TestLayoutUpgrades runs testdata/layout-upgrade.txtar in the same way.
func TestLayoutUpgrades(t *testing.T) {
	runLayouts(t, "testdata/layout-upgrade.txtar")
}

func runLayouts(t *testing.T, script string) {
	t.Parallel()
	for _, l := range programtest.Layouts {
		t.Run("layout="+l.Name, func(t *testing.T) {
			t.Parallel()
			skipSlow(t)
			p := scriptParams(t)
			p.Files = []string{script}
			others := p.Condition
			p.Condition = func(name string) (bool, error) {
				if holds, ok := map[string]bool{"image": l.Image, "secured": l.TLS, "container": l.Name == "container"}[name]; ok {
					return holds, nil
				}
				return others(name)
			}
			p.Setup = func(env *testscript.Env) error {
				env.Setenv("LAYOUT", l.Name)
				env.Setenv("DATA", l.DataDir)
				return setUp(env)
			}
			runScripts(t, p)
		})
	}
}

// TestLayoutsAreWhole holds that each folder of testdata/layouts is run.
func TestLayoutsAreWhole(t *testing.T) {
	found, err := filepath.Glob(filepath.Join(projectDir, "testdata", "layouts", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		if !slices.ContainsFunc(programtest.Layouts, func(l programtest.Layout) bool { return l.Name == filepath.Base(f) }) {
			t.Errorf("%s is in no list", f)
		}
	}
}

// layoutCommand makes a sandbox of three members and one or more spare hosts, on which etcd is
// installed in one of the ways of programtest.Layouts. The inventory that it sets
// $ETCDPLAY_INVENTORY to names the members and addresses only. With the path of an etcd, there
// is one member, which runs that.
func layoutCommand(ts *testscript.TestScript, neg bool, args []string) {
	i, spares := -1, 1
	if len(args) > 0 {
		if _, err := fmt.Sscanf(args[0], "-spares=%d", &spares); err == nil {
			args = args[1:]
		}
	}
	if (len(args) == 1 || len(args) == 2) && !neg {
		i = slices.IndexFunc(programtest.Layouts, func(l programtest.Layout) bool { return l.Name == args[0] })
	}
	if i < 0 {
		ts.Fatalf("usage: layout [-spares=N] NAME [ETCD], with a name in testdata/layouts")
	}
	l := programtest.Layouts[i]
	exe, err := exec.LookPath("etcdplay")
	ts.Check(err)
	me, err := user.Current()
	ts.Check(err)
	o := sandbox.Options{
		Dir: filepath.Join(ts.Getenv("XDG_STATE_HOME"), "etcdplay", "sandboxes", "demo"),
		Exe: exe, Members: 3, Spares: spares, TLS: l.TLS,
		Layout: &sandbox.Layout{
			Unit: l.Unit, Program: l.Program, DataDir: l.DataDir, WorkDir: l.WorkDir, Image: l.Image,
			Files: func(h sandbox.Host, all []sandbox.Host) (map[string]string, error) {
				files, err := l.Files(projectDir, layoutHost(h, all, me.Username))
				tag := "v" + version.Version
				for path, text := range files { // a sandbox may have to use other ports than etcd's
					files[path] = strings.NewReplacer(tag, "v"+cmp.Or(h.Version, version.Version), ":2379", fmt.Sprint(":", h.ClientPort), ":2380", fmt.Sprint(":", h.PeerPort)).Replace(text)
				}
				return files, err
			},
		},
	}
	if len(args) == 2 {
		o.Members, o.Spares, o.Etcd = 1, 0, ts.MkAbs(args[1])
	}
	if l.TLS {
		o.Layout.Certificates = programtest.KubesprayCerts
	}
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(time.Minute))
	defer cancel()
	s, err := sandbox.Up(ctx, o)
	ts.Check(err)
	ts.Setenv("ETCDPLAY_INVENTORY", s.Inventory())
	ts.Setenv("HOSTS", filepath.Join(s.Dir, "hosts"))
}

// layoutHost is a host of a sandbox as the files of a layout name it. All hosts of a
// sandbox have the same loopback address, so that only one could listen there.
func layoutHost(h sandbox.Host, all []sandbox.Host, user string) programtest.Host {
	var initial []string
	for _, m := range all {
		if !m.Spare {
			initial = append(initial, m.Name+"="+m.PeerURL())
		}
	}
	return programtest.Host{
		Name: h.Name, Host: h.Address, Listen: h.Address, User: user, Initial: strings.Join(initial, ","), Spare: h.Spare,
	}
}

// settings prints what a host's member is configured by, for each file that does: the path
// and the text, without what belongs to the host or to its membership.
func settings(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 1 || neg {
		ts.Fatalf("usage: settings HOST")
	}
	s := script.Sandbox(ts)
	i := slices.IndexFunc(s.Hosts(), func(h sandbox.Host) bool { return h.Name == args[0] })
	if i < 0 {
		ts.Fatalf("there is no host %s", args[0])
	}
	h := layoutHost(s.Hosts()[i], nil, "")
	root := filepath.Join(s.Dir, "hosts", h.Name)
	for _, top := range []string{"/etc", "/usr"} {
		ts.Check(filepath.WalkDir(root+top, func(path string, e fs.DirEntry, err error) error {
			rel := strings.TrimPrefix(path, root)
			switch {
			case err != nil:
				return err
			case rel == "/etc/ssl" || rel == "/etc/etcd-tls":
				return fs.SkipDir
			case !e.Type().IsRegular() || rel == "/etc/hostname" || rel == "/etc/machine-id":
				return nil
			}
			text, err := os.ReadFile(path)
			fmt.Fprintf(ts.Stdout(), "== %s\n%s", rel, programtest.Settings(string(text), h))
			return err
		}))
	}
}
