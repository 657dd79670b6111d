// Package decoytest holds that etcdplay leaves a second cluster alone, although most endpoints of the inventory belong
// to it. Both clusters are genuine etcd.
package decoytest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command { // the task types start this program again, to read databases
		os.Exit(onhost.Serve(context.Background(), tasks.Verbs(), os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(programtest.Run(m))
}

// Each cluster has its mark in the name of one key, and as the value of sharedKey.
const (
	decoyMark = "mark-of-the-decoy"
	rightMark = "mark-of-the-right-cluster"
	sharedKey = "/app/shared"
)

// cluster is one of the two clusters of a site.
type cluster struct {
	*clientv3.Client
	hosts    []sandbox.Host
	id       string
	memberID string // on the first host
}

// site has three hosts. The inventory lists all as members, and has the ID of the cluster on the last host.
type site struct {
	exe, dir     string
	box          *sandbox.Sandbox
	right, decoy cluster
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), rig.Scale(limit))
	t.Cleanup(cancel)
	return ctx
}

func newSite(t *testing.T) *site {
	conntest.SkipSlow(t, "starts etcd")
	s := &site{exe: programtest.Program(t), dir: t.TempDir()}
	ctx := within(t, 3*time.Minute)
	options := sandbox.Options{Dir: filepath.Join(s.dir, "box"), Members: 3, API: 2, Debian: true, Etcd: programtest.Etcd(t, "3.5"), Exe: s.exe}
	var err error
	s.box, err = sandbox.Up(ctx, options)
	rig.CheckSetUp(t, err)
	t.Cleanup(func() { must(t, s.box.Down(context.Background(), false)) })

	hosts := s.box.Hosts()
	s.decoy = fillCluster(t, hosts[:2], decoyMark)
	s.splitOff(ctx, t, hosts[2])
	s.right = fillCluster(t, hosts[2:], rightMark)
	editFile(t, s.box.Inventory(), `  api += 2`, fmt.Sprintf("  id = %q", s.right.id))
	editFile(t, s.box.Inventory(), `\z`, fmt.Sprintf("backup \"here\" {\n  directory = %q\n}\n", filepath.Join(s.dir, "backups")))
	return s
}

// splitOff removes the host's member from the decoy, and bootstraps a new cluster there.
func (s *site) splitOff(ctx context.Context, t *testing.T, h sandbox.Host) {
	state, err := s.decoy.Status(ctx, h.ClientURL())
	must(t, err)
	must(t, s.box.StopHost(ctx, h.Name))
	must(t, engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, rig.Scale(3*time.Second)) // etcd drops a request that it has passed to the stopped leader
		defer cancel()
		_, refusal := s.decoy.MemberRemove(ctx, state.Header.MemberId)
		if list, err := s.decoy.MemberList(ctx); err == nil && len(list.Members) == 2 {
			return true, nil
		}
		return false, refusal
	}))
	root := s.box.HostRoot(h.Name)
	must(t, os.RemoveAll(filepath.Join(root, s.box.DataDir(), "member")))
	settings := filepath.Join(root, "etc/default/etcd")
	editFile(t, settings, `ETCD_INITIAL_CLUSTER=.*`, "ETCD_INITIAL_CLUSTER="+h.Name+"="+h.PeerURL())
	editFile(t, settings, `ETCD_INITIAL_CLUSTER_STATE=.*`, "ETCD_INITIAL_CLUSTER_STATE=new")
	must(t, s.box.StartHost(ctx, h.Name))
}

func editFile(t *testing.T, path, pattern, replacement string) {
	text, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, regexp.MustCompile(pattern).ReplaceAllLiteral(text, []byte(replacement)), 0o600))
}

func fillCluster(t *testing.T, hosts []sandbox.Host, mark string) cluster {
	ctx := within(t, time.Minute)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{hosts[0].ClientURL()}, Logger: zap.NewNop()})
	must(t, err)
	t.Cleanup(func() { _ = client.Close() }) // the test is over
	for _, key := range []string{sharedKey, "/app/" + mark, "/app/deleted/" + mark} {
		_, err = client.Put(ctx, key, mark)
		must(t, err)
	}
	last, err := client.Delete(ctx, "/app/deleted/"+mark)
	must(t, err)
	return cluster{client, hosts, fmt.Sprintf("%x", last.Header.ClusterId), fmt.Sprintf("%x", last.Header.MemberId)}
}

func (c cluster) raiseAlarm(t *testing.T) {
	raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE, MemberID: 1}
	_, err := pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(within(t, time.Minute), raise)
	must(t, err)
}

var (
	requestCounter = regexp.MustCompile(`(?m)^grpc_server_started_total\{grpc_method="(\w+)".* ([1-9].*)$`)
	// allowedRequest is sent by a search for clusters, or by describe.
	allowedRequest = regexp.MustCompile(`^(MemberList|Status|Range|Authenticate|UserList|Alarm)$`)
)

// describe returns the revision, members, users and alarms. It adds how many requests the members have received, so
// that a snapshot, a watch and a change that etcd has refused also make a difference.
func (c cluster) describe(t *testing.T) string {
	ctx := within(t, time.Minute)
	key, err := c.Get(ctx, sharedKey)
	must(t, err)
	members, err := c.MemberList(ctx)
	must(t, err)
	users, err := c.UserList(ctx)
	must(t, err)
	alarms, err := c.AlarmList(ctx)
	must(t, err)
	lines := []string{fmt.Sprint("revision ", key.Header.Revision), fmt.Sprint(members.Members), fmt.Sprint(users.Users), fmt.Sprint(alarms.Alarms)}
	for _, h := range c.hosts {
		for _, counter := range requestCounter.FindAllStringSubmatch(readMetrics(ctx, t, h), -1) {
			if !allowedRequest.MatchString(counter[1]) {
				lines = append(lines, fmt.Sprint(h.Name, counter[1:]))
			}
		}
	}
	return strings.Join(lines, "\n")
}

func readMetrics(ctx context.Context, t *testing.T, h sandbox.Host) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, h.ClientURL()+"/metrics", nil)
	must(t, err)
	answer, err := http.DefaultClient.Do(request)
	must(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must(t, err)
	return string(text)
}

// checkSpared fails if act changes the decoy or returns one of its keys, or if the text of act lacks want.
func (s *site) checkSpared(t *testing.T, name, want string, act func() string) {
	t.Helper()
	before := s.decoy.describe(t)
	shown := act()
	t.Logf("%s: %.300s", name, shown)
	if after := s.decoy.describe(t); after != before {
		t.Errorf("%s has reached the decoy: got\n%s\nwant\n%s", name, after, before)
	}
	if strings.Contains(shown, decoyMark) || !strings.Contains(shown, want) {
		t.Errorf("%s: got %s\nwant %q, and no key of the decoy", name, shown, want)
	}
}
