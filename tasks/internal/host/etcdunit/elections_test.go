package etcdunit_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// memberHost is a host whose member starts with these arguments.
type memberHost struct {
	host
	args []string
}

func (h memberHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{LoadState: "loaded", ExecStart: [][]string{append([]string{program}, h.args...)}}, nil
}

// TestWithin bounds a request to which no answer comes: hosts are asked how long
// that may take, and a quick request asks none.
func TestWithin(t *testing.T) {
	for name, c := range map[string]struct {
		args  []string // of the members that can be asked
		takes time.Duration
		want  time.Duration
		asked []string
	}{
		"by default":     {nil, time.Minute, 8 * time.Second, []string{"a", "b"}},
		"long elections": {[]string{"--election-timeout=5000"}, time.Minute, 16 * time.Second, []string{"a", "b"}},
		"an answer":      {[]string{"--election-timeout=5000"}, time.Second, time.Second, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var asked []string
				l := engine.Look{
					Cluster: engine.Cluster{
						Members:  []string{"gone", "a", "b", "c"},
						PeerURLs: map[string][]string{"gone": {"http://10.0.0.9:2380"}, "a": {"http://10.0.0.1:2380"}, "b": {"http://10.0.0.2:2380"}, "c": {"http://10.0.0.3:2380"}},
					},
					At: func(_ context.Context, name string) (conn.Reader, error) {
						if asked = append(asked, name); name == "a" {
							return nil, errors.New("it does not answer")
						}
						return memberHost{args: c.args}, nil
					},
				}
				begun := time.Now()
				ctx, cancel := etcdunit.ElectionsOf(l).Within(t.Context(), 8*time.Second, l, []string{"http://10.0.0.1:2379", "http://10.0.0.2:2379", "http://10.0.0.3:2379"})
				select {
				case <-ctx.Done():
				case <-time.After(c.takes):
				}
				cancel()
				synctest.Wait()
				if took := time.Since(begun); took != c.want || !slices.Equal(asked, c.asked) {
					t.Errorf("waited %s, asked %q; want %s, %q", took, asked, c.want, c.asked)
				}
			})
		})
	}
}
