package datatrial

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdbinary"
	"github.com/etcdplay/etcdplay/tasks/internal/host/privateetcd"
)

const (
	pollInterval = 25 * time.Millisecond
	// steadyFor is how long etcd has to keep running after the last entry. That includes an election timeout.
	steadyFor = 300 * time.Millisecond
)

var errExited = errors.New("etcd has exited")

// Try runs the trial on this machine, and removes the copy. explain finds the cause of an exit in etcd's output.
func Try(ctx context.Context, root onhost.Root, q Request, explain func(output []byte) string) Result {
	ctx, cancel := context.WithTimeout(ctx, q.Timeout)
	defer cancel()
	binary := root.Path(q.Binary)
	if !etcdbinary.Is(binary) {
		return notTried("%s is not an etcd binary, and start scripts are never run", q.Binary)
	}
	data, err := listData(root.Path(q.Data), root.Path(q.WAL))
	if err != nil {
		return notTried("%v", err)
	}
	if q.MaxBytes > 0 && data.size > q.MaxBytes {
		return Result{Unfinished, "the data is too large for a check"}
	}
	s, err := newWorkplace(root, data)
	if err != nil {
		return notTried("%v", err)
	}
	defer s.Close() // or the next trial removes it
	r := s.try(ctx, binary, q.Commit, explain)
	if r.Outcome == NotTried && ctx.Err() != nil {
		return Result{Unfinished, fmt.Sprintf("the test did not finish within %s", q.Timeout.Round(time.Second))}
	}
	return r
}

func (s *workplace) try(ctx context.Context, binary string, commit uint64, explain func([]byte) string) Result {
	if err := s.fill(ctx); err != nil {
		return notTried("the data could not be copied: %v", err)
	}
	output, err := s.runEtcd(ctx, binary, copyDir, commit)
	switch {
	case err == nil:
		return Result{Outcome: Starts}
	case !errors.Is(err, errExited):
		return notTried("etcd could not be run in a network namespace: %v", err)
	}
	// The exit counts against the data only if etcd runs here without it.
	if output, err := s.runEtcd(ctx, binary, "empty", 1); err != nil {
		return notTried("etcd does not run in isolation even without data (%.300s)", explain(output))
	}
	return Result{Refused, fmt.Sprintf("%.300s", explain(output))}
}

// runEtcd runs etcd until it has applied an index. The error is errExited if etcd has ended by itself.
func (s *workplace) runEtcd(ctx context.Context, binary, dataDir string, index uint64) (output []byte, err error) {
	etcd, err := privateetcd.Start(ctx, privateetcd.Options{Binary: binary, Dir: s.Path, Data: filepath.Join(workDir, dataDir), Owner: &s.data.owner})
	if err != nil {
		return nil, err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		<-etcd.Ended()
		stop()
	}()
	isSteady := awaitIndex(running, etcd, index)
	switch end := etcd.Stop(); {
	case end.Exited():
		return end.Output, errExited
	case !isSteady: // a lack of time or of memory says nothing about the data
		return nil, errors.New(end.String())
	}
	return nil, nil
}

// awaitIndex reports whether etcd has applied the index, and has run for steadyFor since, before ctx ends.
// Without a quorum, etcd answers only requests for metrics.
func awaitIndex(ctx context.Context, etcd *privateetcd.Etcd, index uint64) bool {
	dial := etcd.Dialer(privateetcd.Metrics)
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
	}}
	for engine.Sleep(ctx, pollInterval) {
		if readApplied(ctx, client) >= max(index, 1) {
			return engine.Sleep(ctx, steadyFor)
		}
	}
	return false
}

// readApplied returns the last index that etcd has applied; 0 while it does not answer.
func readApplied(ctx context.Context, client *http.Client) uint64 {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/metrics", nil) // the URL is valid
	response, err := client.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), "etcd_server_proposals_applied_total "); ok {
			applied, _ := strconv.ParseFloat(value, 64) // 0 if it is not a number
			return uint64(applied)
		}
	}
	return 0
}
