package recordtest

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// sessionTTL outlasts the outage of a restore, so that only the restore can end a session.
const sessionTTL = 30

// TestClientsKeepRunning holds that clients of etcd's Go library, with a password and simple tokens, get an error or the
// right answer after a restore and after its undo.
func TestClientsKeepRunning(t *testing.T) {
	t.Parallel()
	sample.Each(t, "etcd", []string{"3.4", "3.5", "3.6", "3.7"}, func(t *testing.T, release string) {
		conntest.SkipSlow(t, "starts etcd")
		// etcd 3.4.23 refuses even a login that carries an old token, as the library sends it. That is so after any restart.
		c := newCluster(t, release, sandbox.Options{Auth: release != "3.4"})
		app := c.startApplication()
		released := app.lock("/released")
		c.etcdplay("run", "backup", "--yes")
		c.check(released.Unlock(c.context()))

		app.use("before the restore")
		out := c.etcdplay("run", "restore-v3", "--yes", "--var", "snapshot=latest", "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
		app.expectFreshStart("the restore")
		app.lock("/released") // its holder in the snapshot is gone

		app.use("after the restore")
		run := regexp.MustCompile(`undo-restore --var run=([\w-]+)`).FindStringSubmatch(out)[1]
		c.etcdplay("run", "undo-restore", "--yes", "--var", "run="+run, "--confirm", "lose the writes since the restore")
		if got := app.read("/written"); got != "before the restore" {
			t.Errorf("after the undo: got %q, want the old cluster's value", got)
		}
		app.expectFreshStart("the undo")
		c.etcdplay("run", "rolling-restart", "--yes")
		c.etcdplay("run", "backup", "--yes")
		if out, _ := c.try("check", "--hash", "--json"); regexp.MustCompile(`"critical"`).MatchString(out) || falseAlarm.MatchString(out) {
			t.Errorf("after the undo:\n%s", out)
		}
	})
}

// application is one client that is never restarted.
type application struct {
	*cluster
	own     *clientv3.Client
	session *concurrency.Session
	watch   clientv3.WatchChan
	seen    int64 // the revision of its last write
}

func (c *cluster) startApplication() *application {
	config, err := programtest.ClientConfig(c.box, lists.Map(c.box.Hosts(), sandbox.Host.ClientURL))
	c.check(err)
	quickly := backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}
	config.DialOptions = append(config.DialOptions, grpc.WithConnectParams(grpc.ConnectParams{Backoff: quickly, MinConnectTimeout: 5 * time.Second}))
	a := &application{cluster: c}
	a.own, err = clientv3.New(config)
	c.check(err)
	c.t.Cleanup(func() { _ = a.own.Close() }) // the test is over
	a.beginSession()
	return a
}

func (a *application) beginSession() {
	var err error
	a.session, err = concurrency.NewSession(a.own, concurrency.WithTTL(sessionTTL))
	a.check(err)
}

func (a *application) lock(name string) *concurrency.Mutex {
	m := concurrency.NewMutex(a.session, name)
	a.check(m.Lock(a.context()))
	return m
}

func (a *application) read(key string) string {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(a.t.Context(), rig.Scale(20*time.Second)) // an old token would hang
	defer cancel()
	found, err := a.own.Get(ctx, key)
	a.check(err)
	if len(found.Kvs) == 0 {
		return ""
	}
	return string(found.Kvs[0].Value)
}

// use writes, watches and leads.
func (a *application) use(value string) {
	a.check(concurrency.NewElection(a.session, "/election").Campaign(a.context(), value))
	for range 30 {
		put, err := a.own.Put(a.context(), "/written", value)
		a.check(err)
		a.seen = put.Header.Revision
	}
	a.check(a.beginWatch())
}

func (a *application) beginWatch() error {
	return openStream(func() error {
		a.watch = a.own.Watch(a.t.Context(), "/written", clientv3.WithRev(a.seen))
		first := <-a.watch
		return first.Err()
	})
}

// openStream tries again if its token is refused. The library logs in anew for each stream, and a member refuses a
// simple token until it has applied that login (etcd issue 18437), also in a cluster that was never restored.
func openStream(open func() error) (err error) {
	for range 5 {
		if err = open(); err == nil || !strings.Contains(err.Error(), rpctypes.ErrInvalidAuthToken.Error()) {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return err
}

func (a *application) expectFreshStart(after string) {
	a.t.Helper()
	a.read("/written")
	put, err := a.own.Put(a.context(), "/written", "first after "+after)
	a.check(err)
	if put.Header.Revision <= a.seen {
		a.t.Errorf("after %s: the revision went from %d to %d", after, a.seen, put.Header.Revision)
	}
	limit := time.After(rig.Scale(2 * sessionTTL * time.Second))
	select {
	case answer, isOpen := <-a.watch:
		if isOpen && answer.Err() == nil {
			a.t.Errorf("after %s: the watch goes on with %v, although its key has gone back", after, answer.Events)
		}
	case <-limit:
		a.t.Fatalf("after %s: the watch gets neither a write nor an error", after)
	}
	err = openStream(func() error {
		_, err := a.own.KeepAliveOnce(a.context(), a.session.Lease())
		return err
	})
	if !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		a.t.Errorf("after %s: renewing the old lease gives %v", after, err)
	}
	select {
	case <-a.session.Done():
	case <-limit:
		a.t.Fatalf("after %s: the session goes on", after)
	}
	a.beginSession()
}
