package configure_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/configure"
)

// TestMain lets the sandbox of the test run this binary.
func TestMain(m *testing.M) { sandboxtest.Main(m) }

// TestLaws configures a host whose unit is read by the sandbox's systemd.
func TestLaws(t *testing.T) {
	conntest.SkipSlow(t, "starts a sandbox")
	box, err := sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: 0, Spares: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	host, err := box.Host(t.Context(), box.Hosts()[0].Name)
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("/bin/true") // an etcd that accepts all values, and does not say its version
	if err != nil {
		t.Fatal(err)
	}
	write(t, host, "/usr/local/bin/etcd", string(program))
	if err := host.SetAttr(t.Context(), "/usr/local/bin/etcd", conn.Attr{Mode: 0o755}, false); err != nil {
		t.Fatal(err)
	}
	const packaged, unit, env = "/usr/lib/systemd/system/etcd.service", "/etc/systemd/system/etcd.service", "/etc/etcd.env"
	for name, files := range map[string]map[string]string{
		"environment file": {
			unit: "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n",
			env:  "ETCD_NAME=a\nETCD_INITIAL_CLUSTER=a=http://10.0.0.1:2380\nETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true\n",
		},
		"flags":                 {unit: "[Service]\nExecStart=/usr/local/bin/etcd --name=\"a\" --initial-cluster a=http://10.0.0.1:2380\n"},
		"packaged unit file":    {packaged: "[Service]\nExecStart=/usr/local/bin/etcd --name a --initial-cluster a=http://10.0.0.1:2380\n"},
		"unit and its variable": {unit: "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd --initial-cluster a=http://10.0.0.1:2380\n", env: "ETCD_NAME=a\n"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, file := range []string{packaged, unit, unit + ".d", env} {
				_ = host.Remove(t.Context(), file, true) // it may be missing
			}
			for file, text := range files {
				write(t, host, file, text)
			}
			if err := host.Units().Reload(t.Context()); err != nil {
				t.Fatal(err)
			}
			urls := func(port string) cty.Value { return cty.ListVal([]cty.Value{cty.StringVal("http://10.0.0.2:" + port)}) }
			c := enginetest.Case{
				Host: host, Cluster: engine.Cluster{Unit: "etcd.service", Dropin: "20-member.conf", Token: "etcd-cluster"},
				Args: map[string]cty.Value{
					"member": cty.ObjectVal(map[string]cty.Value{
						"name": cty.StringVal("b"), "peer_urls": urls("2380"), "client_urls": urls("2379"), "listen_peer_urls": urls("2380"), "listen_client_urls": urls("2379"),
					}),
					"initial_cluster": cty.StringVal("a=http://10.0.0.1:2380,b=http://10.0.0.2:2380"), "initial_cluster_state": cty.StringVal("existing"),
				},
				Fingerprint: func(t testing.TB) string {
					return enginetest.Tree(t, filepath.Join(box.Dir, supervisor.HostsDir, host.Name(), "etc"))
				},
			}
			enginetest.Run(t, configure.Configure(), c)
			c.Already = true
			enginetest.Run(t, configure.Configure(), c)
			if name == "flags" || name == "unit and its variable" {
				return // the undo is the same for them
			}
			undo(t, host, filepath.Join(box.Dir, supervisor.HostsDir, host.Name(), "etc"))
		})
	}
}

// undo changes settings, and holds that the former files come back with their mode, also twice
// and after nothing was changed, and that nothing is left of them.
func undo(t *testing.T, host conn.Host, etc string) {
	t.Helper()
	c := enginetest.Case{
		Host: host, Cluster: engine.Cluster{Unit: "etcd.service", Dropin: "20-member.conf"},
		Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, etc) },
	}
	for _, finish := range []*engine.Type{configure.Undo(), configure.Done()} {
		before := list(t, etc)
		c.Already, c.Args = false, map[string]cty.Value{"keep": cty.True, "version": cty.StringVal("3.7.3"), "settings": cty.MapVal(map[string]cty.Value{
			"quota-backend-bytes": cty.StringVal("8GiB"), "pre-vote": cty.StringVal("true"),
		})}
		enginetest.Run(t, configure.Configure(), c)
		changed := list(t, etc)
		c.Args = map[string]cty.Value{}
		enginetest.Run(t, finish, c)
		switch after := list(t, etc); {
		case finish.Name == "etcd_configure_undo" && after != before:
			t.Errorf("got\n%s\nwant\n%s", after, before)
		case after == changed || strings.Contains(after, ".before-"):
			t.Errorf("%s left the former files:\n%s", finish.Name, after)
		}
		c.Already = true
		enginetest.Run(t, finish, c)
	}
}

// list returns all files below a directory with mode and content. An empty directory that an
// edit needed may stay.
func list(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() && !strings.Contains(path, ".before-") {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		text, _ := os.ReadFile(path) // a directory has none
		fmt.Fprintf(&b, "%s %s\n%s\n", path, info.Mode(), text)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func write(t *testing.T, host conn.Host, file, text string) {
	t.Helper()
	if err := host.Mkdir(t.Context(), path.Dir(file), conn.Attr{Mode: 0o755}); err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte(text))
	err := host.WriteFile(t.Context(), file, conn.File{
		Content: strings.NewReader(text), Size: int64(len(text)), SHA256: hex.EncodeToString(sum[:]), Mode: 0o644,
	})
	if err != nil {
		t.Fatal(err)
	}
}
