package etcdunit_test

import (
	"context"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// TestBackground follows a script that forks to its etcd.
func TestBackground(t *testing.T) {
	for _, script := range []string{
		"/opt/etcd --data-dir /srv/kv >>/var/log/kv.log 2>&1 &",
		"sudo mkdir -p /var/lib/etcd; nohup /opt/etcd --data-dir /srv/kv & echo $! >/run/pid; disown; sleep 1",
		"while sleep 1; do :; done & (setsid /opt/etcd --data-dir /srv/kv | logger) & exit 0",
		"while true; do /opt/etcd --data-dir /srv/kv; sleep 1; done &",
		"(while read -r w; do set -- \"$@\" $w; done <<<$'--data-dir\\n/srv/kv'; /opt/etcd \"$@\") &",
	} {
		s := layout{exec: []string{wrapper}, files: files{wrapper: "#!/bin/bash\n" + script + "\n"}}.read(t)
		if dir, why := s.DataDir(); dir.String() != "--data-dir=/srv/kv in "+wrapper+":2" {
			t.Errorf("%s: got %v (%s)", script, dir, why)
		}
	}
}

func TestReadProcess(t *testing.T) {
	none, open := map[string]string{}, proc.File{Path: "/srv/open/member/snap/db"}
	for _, c := range []struct {
		proc.Process
		want string // the data directory and its place, or why it is not known
	}{
		{proc.Process{Argv: []string{"etcd", "--data-dir", "/srv/kv"}}, "/srv/kv process 7"},
		{proc.Process{Argv: []string{"etcd"}, Env: map[string]string{"ETCD_DATA_DIR": "kv"}, Dir: "/srv"}, "/srv/kv process 7"},
		{proc.Process{Argv: []string{"etcd", "--config-file=etcd.yml"}, Dir: "/etc"}, "/srv/yml /etc/etcd.yml:1"},
		{proc.Process{Argv: []string{"etcd", "--config-file=/gone.yml"}, Database: open}, "/srv/open process 7"},
		{proc.Process{Argv: []string{"etcd"}, Env: none, Dir: "/", Database: open}, "/srv/open process 7"},
		{proc.Process{Argv: []string{"etcd", "--data-dir=/data"}, Env: none, Dir: "/", Contained: true}, " "},
		{proc.Process{Argv: []string{"etcd"}}, " the SSH user is not allowed to read the working directory of process 7"},
	} {
		c.PID = 7
		s, err := etcdunit.ReadProcess(t.Context(), host{files: files{"/etc/etcd.yml": "data-dir: /srv/yml\n"}}, c.Process)
		dir, why := s.DataDir()
		if got := dir.Value + " " + dir.At + why; got != c.want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", c.Argv, got, err, c.want)
		}
	}
}

// runningHost is a host on which etcd runs as process 7, since 1970.
type runningHost struct{ host }

func (runningHost) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{Stdout: []byte("clock 9 0\nprocess 7" + strings.Repeat(" 0", 20) + "\nargv etcd\nend\n")}, nil
}

// TestUnitRunsEtcd believes the process, if the unit's command says nothing of etcd.
func TestUnitRunsEtcd(t *testing.T) {
	for pid, want := range map[int]int{7: 0, 8: 1, 0: 1} {
		h := runningHost{host{files: files{}}}
		s, err := etcdunit.Read(t.Context(), h, conn.Unit{LoadState: "loaded", MainPID: pid, ExecStart: [][]string{{"/opt/kv"}}})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.FindObstacles(t.Context(), h); len(got) != want || err != nil {
			t.Errorf("main process %d: got %q, %v; want %d obstacles", pid, got, err, want)
		}
	}
}

// plannedHost is one that a plan has changed, so that it runs no query.
type plannedHost struct{ host }

func (plannedHost) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{}, engine.ErrImagined
}

// TestProgramInPath does not call a program missing that a plan cannot search for.
func TestProgramInPath(t *testing.T) {
	for name, want := range map[string]int{"etcd": 0, "/gone/etcd": 1} {
		s := layout{exec: []string{name}}.read(t)
		if got, err := s.FindObstacles(t.Context(), plannedHost{}); len(got) != want || err != nil {
			t.Errorf("%s: got %q, %v; want %d obstacles", name, got, err, want)
		}
	}
}
