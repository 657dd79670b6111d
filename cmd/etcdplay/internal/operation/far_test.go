package operation

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"path"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// trip is the round trip of farLine.
const trip = 80 * time.Millisecond

// farLine is the line from a bubble of testing/synctest to a real cluster. Each request to a host or a
// member takes one trip by the clock of the bubble. That clock stops while the real request is made,
// however slow this machine is. So it counts the trips that wait for each other, and etcdplay's own pauses.
// Connecting takes no time.
type farLine struct {
	real   runs.Env
	work   chan func() // made outside the bubble
	settle func()      // waits until the real cluster has come to rest after a change
	silent string      // an address that drops all packets; "" for none

	mu       sync.Mutex
	begun    time.Time
	timeline []string
	servers  []*grpc.Server
	stopped  []string // the hosts whose members the run has stopped, and not started again
}

// outside calls f outside the bubble. The clock stops for a goroutine that waits for a mutex.
func (l *farLine) outside(f func(context.Context)) {
	var done sync.Mutex
	done.Lock()
	l.work <- func() {
		defer done.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		f(ctx)
	}
	done.Lock()
	defer done.Unlock()
}

// note adds a line to the timeline.
func (l *farLine) note(what string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timeline = append(l.timeline, fmt.Sprintf("%5.1f %.160q", float64(time.Since(l.begun))/float64(trip), what))
}

// listTimes returns when the requests were sent whose lines in the timeline contain a text.
func (l *farLine) listTimes(text string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := lists.Filter(l.timeline, func(line string) bool { return strings.Contains(line, text) })
	return lists.Map(found, func(line string) string { return strings.Fields(line)[0] })
}

// travel makes one request.
func travel[T any](l *farLine, what string, request func(context.Context) (T, error)) (answer T, err error) {
	l.note(what)
	time.Sleep(trip)
	l.outside(func(ctx context.Context) { answer, err = request(ctx) })
	return answer, err
}

// change makes one request without an answer.
func (l *farLine) change(what string, request func(context.Context) error) error {
	_, err := travel(l, what, func(ctx context.Context) (any, error) { return nil, request(ctx) })
	return err
}

func (l *farLine) host(_ context.Context, spec engine.HostSpec) (h conn.Host, err error) {
	l.outside(func(ctx context.Context) { h, err = l.real.Host(ctx, spec) })
	return farHost{h, l}, err
}

// farLeaser counts the requests for run notes. It grants the run lock at once, as connecting takes no time either.
type farLeaser struct {
	spec engine.HostSpec
	line *farLine
}

func (l *farLine) leaser(_ context.Context, spec engine.HostSpec) (conn.Leaser, error) {
	return farLeaser{spec, l}, nil
}

func (farLeaser) SwapLease(_ context.Context, _, claim string) (conn.Lease, error) {
	return conn.Lease{Swapped: true, Line: claim}, nil
}

func (h farLeaser) ExchangeNotes(_ context.Context, changes map[string]string) (notes []string, err error) {
	type noteKeeper interface {
		ExchangeNotes(context.Context, map[string]string) ([]string, error)
	}
	exchange := func(ctx context.Context) ([]string, error) {
		host, err := h.line.real.Lease.Host(ctx, h.spec)
		if err != nil {
			return nil, err
		}
		return host.(noteKeeper).ExchangeNotes(ctx, changes)
	}
	what := fmt.Sprint(h.spec.Name, " run notes, changes: ", len(changes))
	if len(changes) == 0 {
		return travel(h.line, what, exchange)
	}
	// Parallel tasks wait for this write at a mutex, which stops the clock. So the trip is added to the count instead.
	h.line.note(what)
	h.line.outside(func(ctx context.Context) { notes, err = exchange(ctx) })
	if h.spec.Name == "demo-etcd-1" {
		h.line.mu.Lock()
		defer h.line.mu.Unlock()
		h.line.begun = h.line.begun.Add(-trip)
	}
	return notes, err
}

// dial connects to a server in the bubble that passes requests on to the member.
func (l *farLine) dial(ctx context.Context, addr string) (c net.Conn, err error) {
	if addr == l.silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	l.outside(func(ctx context.Context) {
		if c, err = l.real.Dial(ctx, addr); err == nil {
			c.Close()
		}
	})
	if err != nil {
		return nil, err
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(s)
		var request, answer emptypb.Empty // which keep all fields that they do not know
		if err := s.RecvMsg(&request); err != nil {
			return err
		}
		if err := l.change(addr+" "+path.Base(method), func(ctx context.Context) error { return l.invoke(ctx, addr, method, &request, &answer) }); err != nil {
			return err
		}
		return s.SendMsg(&answer)
	}))
	l.mu.Lock()
	l.servers = append(l.servers, server)
	l.mu.Unlock()
	listener := bufconn.Listen(1 << 20)
	go server.Serve(listener)
	return listener.DialContext(ctx)
}

// invoke sends a request to a real member. It repeats a change until the cluster is ready for it.
func (l *farLine) invoke(ctx context.Context, addr, method string, request, answer any) error {
	c, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer c.Close()
	if !strings.Contains("MemberAdd MemberRemove MemberPromote MoveLeader", path.Base(method)) {
		return c.Invoke(ctx, method, request, answer)
	}
	defer l.settle()
	return engine.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) (bool, error) { return true, c.Invoke(ctx, method, request, answer) })
}

// farHost has the methods that the tested playbooks use. Over SSH, a change of a unit takes two more trips.
type farHost struct {
	conn.Host
	line *farLine
}

func (h farHost) Glance(_ context.Context, all []*conn.Glance) {
	if len(all) > 0 {
		_ = h.line.change(fmt.Sprint(h.Name(), " ", len(all), " files: ", all[0].Path), func(ctx context.Context) error {
			conn.LookAt(ctx, h.Host, all...)
			return nil
		})
	}
}

func (h farHost) Stat(_ context.Context, p string) (conn.Info, error) {
	return travel(h.line, h.Name()+" stat "+p, func(ctx context.Context) (conn.Info, error) { return h.Host.Stat(ctx, p) })
}

func (h farHost) ReadDir(_ context.Context, p string) ([]conn.Info, error) {
	return travel(h.line, h.Name()+" readdir "+p, func(ctx context.Context) ([]conn.Info, error) { return h.Host.ReadDir(ctx, p) })
}

func (h farHost) ReadFile(_ context.Context, p string) ([]byte, error) {
	return travel(h.line, h.Name()+" read "+p, func(ctx context.Context) ([]byte, error) { return h.Host.ReadFile(ctx, p) })
}

func (h farHost) FreeBytes(_ context.Context, p string) (uint64, error) {
	return travel(h.line, h.Name()+" free "+p, func(ctx context.Context) (uint64, error) { return h.Host.FreeBytes(ctx, p) })
}

func (h farHost) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	return travel(h.line, fmt.Sprint(h.Name(), " ", c.Argv), func(ctx context.Context) (conn.Result, error) { return h.Host.Query(ctx, c) })
}

func (h farHost) Unit(_ context.Context, name string) (conn.Unit, error) {
	return travel(h.line, h.Name()+" unit", func(ctx context.Context) (conn.Unit, error) { return h.Host.Unit(ctx, name) })
}

func (h farHost) Journal(_ context.Context, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	return travel(h.line, h.Name()+" journal", func(ctx context.Context) ([]conn.JournalEntry, error) { return h.Host.Journal(ctx, q) })
}

func (h farHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return h.line.dial(ctx, addr)
}

func (h farHost) Run(_ context.Context, c conn.Command) (conn.Result, error) {
	return travel(h.line, fmt.Sprint(h.Name(), " run ", c.Argv), func(ctx context.Context) (conn.Result, error) { return h.Host.Run(ctx, c) })
}

func (h farHost) SetAttr(_ context.Context, p string, a conn.Attr, recursive bool) error {
	return h.line.change(h.Name()+" setattr "+p, func(ctx context.Context) error { return h.Host.SetAttr(ctx, p, a, recursive) })
}

func (h farHost) WriteFile(_ context.Context, p string, f conn.File) error {
	content, err := io.ReadAll(f.Content) // the reader may belong to the bubble
	if err != nil {
		return err
	}
	f.Content, f.Progress = bytes.NewReader(content), nil
	return h.line.change(h.Name()+" write "+p, func(ctx context.Context) error { return h.Host.WriteFile(ctx, p, f) })
}

func (h farHost) Mkdir(_ context.Context, p string, a conn.Attr) error {
	return h.line.change(h.Name()+" mkdir "+p, func(ctx context.Context) error { return h.Host.Mkdir(ctx, p, a) })
}

func (h farHost) Rename(_ context.Context, from, to string) error {
	return h.line.change(h.Name()+" rename "+from, func(ctx context.Context) error { return h.Host.Rename(ctx, from, to) })
}

func (h farHost) Remove(_ context.Context, p string, recursive bool) error {
	return h.line.change(h.Name()+" remove "+p, func(ctx context.Context) error { return h.Host.Remove(ctx, p, recursive) })
}

func (h farHost) Units() conn.Units { return farUnits{h.Host.Units(), h.Name(), h.line} }

type farUnits struct {
	conn.Units
	host string
	line *farLine
}

func (u farUnits) Start(_ context.Context, unit string, wait bool) error {
	return u.line.change(u.host+" start", func(ctx context.Context) error {
		defer u.settleAfterStart()
		return u.Units.Start(ctx, unit, wait)
	})
}

// settleAfterStart waits for the cluster, unless other members are still stopped: their starts may need the clock.
func (u farUnits) settleAfterStart() {
	u.line.mu.Lock()
	u.line.stopped = lists.Without(u.line.stopped, u.host)
	isLast := len(u.line.stopped) == 0
	u.line.mu.Unlock()
	if isLast {
		u.line.settle()
	}
}

func (u farUnits) Restart(_ context.Context, unit string, wait bool) error {
	return u.line.change(u.host+" restart", func(ctx context.Context) error {
		defer u.settleAfterStart()
		return u.Units.Restart(ctx, unit, wait)
	})
}

func (u farUnits) Stop(_ context.Context, unit string) error {
	u.line.mu.Lock()
	u.line.stopped = lists.AppendNew(u.line.stopped, u.host)
	u.line.mu.Unlock()
	return u.line.change(u.host+" stop", func(ctx context.Context) error { return u.Units.Stop(ctx, unit) })
}

func (u farUnits) Reload(context.Context) error {
	return u.line.change(u.host+" reload", u.Units.Reload)
}
