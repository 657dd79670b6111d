package probe

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// folder is a host whose files are below root, as in a sandbox.
type folder struct {
	conn.Reader
	root string
}

func (f folder) ReadFile(_ context.Context, file string) ([]byte, error) {
	return os.ReadFile(f.root + file)
}

func (f folder) Stat(context.Context, string) (conn.Info, error) { return conn.Info{}, os.ErrNotExist }

func (f folder) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Env = append(os.Environ(), "SANDBOX_ROOT="+f.root)
	out, err := cmd.Output()
	return conn.Result{Stdout: out}, err
}

// newHost takes paths and texts in turn. A text that begins with -> makes a link.
func newHost(t *testing.T, files ...string) Host {
	root, all := t.TempDir(), fstest.MapFS{}
	for f := range slices.Chunk(files, 2) {
		text, isLink := strings.CutPrefix(f[1], "->")
		if all[f[0]] = (&fstest.MapFile{Data: []byte(text)}); isLink {
			all[f[0]].Mode = os.ModeSymlink
		}
	}
	if err := os.CopyFS(root, all); err != nil {
		t.Fatal(err)
	}
	return Host{Reader: folder{root: root}, DataDir: "/var/lib/etcd", Unit: conn.Unit{FragmentPath: "/etcd.service"}}
}

func TestFindMissingMount(t *testing.T) {
	const fstab, unit = "etc/fstab", "etc/systemd/system/d.mount"
	for _, c := range []struct {
		files []string
		want  facts.Mount
	}{
		{},
		{files: []string{fstab, "a / ext4 rw\n#b /var/lib/etcd ext4 rw\nc /var/lib/etcd2 ext4 rw\nd /var/lib/etcd/backups nfs rw\ne none swap sw\n"}},
		{files: []string{fstab, "proc /var/lib proc rw\n", "var/lib", "->/proc"}}, // which is mounted
		{[]string{fstab, "\r\n\tLABEL=d\t/var/lib/etcd/ ext4 nofail"}, facts.Mount{Dir: "/var/lib/etcd/", At: "/etc/fstab:2", AtBoot: true}},
		{[]string{fstab, "d /var/lib/etcd/member/wal xfs noauto\n"}, facts.Mount{Dir: "/var/lib/etcd/member/wal", At: "/etc/fstab:1", AtBoot: false}},
		{[]string{fstab, `d /a\040b ext4 rw`, "var/lib/etcd", "->../../a b/etcd"}, facts.Mount{Dir: "/a b", At: "/etc/fstab:1", AtBoot: true}},
		{[]string{unit, "[Mount]\r\nWhere=/var\r\n"}, facts.Mount{Dir: "/var", At: "/" + unit + ":2", AtBoot: false}},
		{[]string{unit, "Where=/var", "etc/systemd/system/a.wants/d.mount", "->../d.mount"}, facts.Mount{Dir: "/var", At: "/etc/systemd/system/a.wants/d.mount:1", AtBoot: true}},
		{[]string{"etcd.service", "[Unit]\nAssertPathIsMountPoint=/var/lib\n"}, facts.Mount{Dir: "/var/lib", At: "/etcd.service:2", AtBoot: true}},
	} {
		if got := newHost(t, c.files...).FindMissingMount(t.Context()); got != c.want {
			t.Errorf("%q: got %v, want %v", c.files, got, c.want)
		}
	}
}

func TestFindOtherLogs(t *testing.T) {
	const log = "/member/wal/0000000000000000-0000000000000000.wal"
	h := newHost(t, "var/lib/etcd", "->../../srv/etcd", "srv/etcd"+log, "", "var/lib/etcd.replaced-20260101T000000Z-00ff"+log, "",
		"var/lib/etcd.failed-54b40a57d371161"+log, "", "data/old.failed-2026"+log, "")
	if got, err := h.FindOtherLogs(t.Context(), time.Minute); err != nil || !slices.Equal(got, []string{"/data/old.failed-2026/member/wal"}) {
		t.Errorf("got %v, want only that in /data", got)
	}
}

func TestReadMoveMarker(t *testing.T) {
	const marker = "var/lib/etcd/member"
	for _, c := range []struct {
		files   []string
		isMoved bool
		to      string
	}{
		{},
		{files: []string{marker + "/snap/db", ""}},
		{files: []string{marker, ""}, isMoved: true},
		{[]string{marker, rawformat.MoveMarker("/ssd/etcd", "RUN")}, true, "/ssd/etcd"},
		{[]string{marker, "The data of this etcd member is in /old disk/a.etcd. Set data-dir to that directory.\n"}, true, "/old disk/a.etcd"},
	} {
		if isMoved, to := newHost(t, c.files...).ReadMoveMarker(t.Context()); isMoved != c.isMoved || to != c.to {
			t.Errorf("%q: got %t and %q, want %t and %q", c.files, isMoved, to, c.isMoved, c.to)
		}
	}
}

func TestLogBesideARelativeFolder(t *testing.T) {
	h := newHost(t, "var/lib/etcd/member/wal/0000000000000000-0000000000000000.wal", "", "etcd.service", "")
	h.Unit.ExecStart = [][]string{{"/nowhere/etcd", "--data-dir", h.DataDir, "--wal-dir", "log"}}
	var err error
	if h.Start, err = etcdunit.Read(t.Context(), h.Reader, h.Unit); err != nil {
		t.Fatal(err)
	}
	if got, err := h.FindOtherLogs(t.Context(), time.Minute); err != nil || h.LogDir() != "/log" || len(got) != 1 {
		t.Errorf("got %v beside %s, want the log in the data directory beside /log", got, h.LogDir())
	}
}

func TestFindStrayLogs(t *testing.T) {
	const first, next = "/var/lib/etcd/member/wal/0000000000000000-0000000000000000.wal", "/var/lib/etcd/member/wal/0000000000000001-00000000000000ff.wal"
	for size, want := range map[int64][]string{64e6: {next}, 64e6 + 8: nil, 5: nil} { // in use; finished; damaged
		h := newHost(t, first[1:], "entry", next[1:], "entry")
		if err := os.Truncate(h.Reader.(folder).root+first, size); err != nil {
			t.Fatal(err)
		}
		if got := h.FindStrayLogs(t.Context()); !slices.Equal(got, want) {
			t.Errorf("after %d bytes: got %v, want %v", size, got, want)
		}
	}
	for record, strays := range map[string]int{"\x08\x04": 1, "\x08\x03": 0} { // a copy; a file in which etcd has gone on
		h := newHost(t, first[1:], "entry", next[1:], "\x18\x00\x00\x00\x00\x00\x00\x00"+record)
		if err := os.Truncate(h.Reader.(folder).root+first, 64e6); err != nil {
			t.Fatal(err)
		}
		if got := h.FindStrayLogs(t.Context()); len(got) != strays {
			t.Errorf("with the record %x: got %v, want %d files", record, got, strays)
		}
	}
	if got := newHost(t, next[1:]+"/file", "").FindStrayLogs(t.Context()); len(got) != 1 {
		t.Errorf("got %v, want the folder", got)
	}
}

func TestListClosedFiles(t *testing.T) {
	const db = "/var/lib/etcd/member/snap/db"
	h := newHost(t, db[1:], "", "var/lib/etcd/member/wal/0.tmp", "")
	if err := os.Chmod(h.Reader.(folder).root+db, 0o400); err != nil {
		t.Fatal(err)
	}
	if got := h.ListClosedFiles(t.Context()); !slices.Equal(got, []string{db + " (-r--------)"}) {
		t.Errorf("got %v, want only the database", got)
	}
}

func TestSetupHasNoSecretsAndNoNames(t *testing.T) {
	read := func(name, more string, env ...string) facts.Setup {
		h := newHost(t, "etcd.service", "[Service]\nSyslogIdentifier="+name+"\n"+more)
		h.Names, h.Unit.Environment, h.Unit.ExecStart = []string{name}, env, [][]string{{"/nowhere/etcd"}}
		var err error
		if h.Start, err = etcdunit.Read(t.Context(), h.Reader, h.Unit); err != nil {
			t.Fatal(err)
		}
		return h.ReadSetup(t.Context())
	}
	down := read("db1", "Environment=X=hunter2\nExecStartPre=/bin/login hunter2\nTasksMax=1\n", "X=hunter2", "ETCD_LOGIN=hunter2")
	has, lacks := down.Compare([]facts.Setup{read("db2", "User=etcd\n")})
	if got := fmt.Sprint(has, lacks); got != "[the variable X in /etcd.service:3 ETCD_LOGIN="+secret.Masked+" ExecStartPre in /etcd.service:4 TasksMax=1 in /etcd.service:5] [User]" {
		t.Errorf("got %s", got)
	}
}

func TestErrorsAreOfThisStart(t *testing.T) {
	got := listErrors(dropEarlierStarts([]conn.JournalEntry{
		{Invocation: "a", Message: `{"level":"fatal","msg":"old","error":"crc mismatch"}`},
		{Invocation: "b", Message: `{"level":"warn","msg":"probe","error":"proxy 1"}`},
		{Invocation: "b", Message: `{"level":"warn","msg":"probe","error":"proxy 2"}`},
		{Invocation: "b", Message: `{"level":"warn","msg":"read","error":"context deadline exceeded"}`},
		{Message: "2026-01-02 03:04:05.000000 C | etcdmain: no thread"},
	}, "b"), time.Time{})
	if want := []string{"etcdmain: no thread", "probe: proxy 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNameInSharedValue(t *testing.T) {
	read := func(name string) facts.Setup {
		h := newHost(t, "etcd.service", "[Service]\nWorkingDirectory=/opt/etcd3\n")
		h.Names = []string{name}
		return h.ReadSetup(t.Context())
	}
	has, _ := read("etcd3").Compare([]facts.Setup{read("etcd1")})
	if len(has) > 0 {
		t.Errorf("got the differences %q between equal hosts", has)
	}
}

func TestLostEnvFileIsNamed(t *testing.T) {
	h := newHost(t, "etcd.service", "[Service]\n")
	h.Unit.ExecStart, h.Unit.EnvironmentFiles = [][]string{{"/nowhere/etcd", "--data-dir=/other"}}, []string{"/etc/etcd.env"}
	for env, want := range map[string]bool{"A=b": true, "ETCD_INITIAL_CLUSTER=a=http://10.0.0.1:2380": false} {
		h.Unit.Environment = []string{env}
		start, err := etcdunit.Read(t.Context(), h.Reader, h.Unit)
		conflict := start.DataDirConflict(engine.Cluster{DataDir: h.DataDir})
		if err != nil || strings.Contains(conflict, "/etc/etcd.env does not exist") != want {
			t.Errorf("with %s: got %q, %v", env, conflict, err)
		}
	}
}
