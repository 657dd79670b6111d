package site

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// TestDeadHostsDelayLittle reads hosts of which one never answers.
func TestDeadHostsDelayLittle(t *testing.T) {
	member := engine.Installation{Unit: "etcd.service", Member: engine.MemberSpec{PeerURLs: []string{"http://a:2380"}}}
	for name, c := range map[string]struct {
		answers map[string]time.Duration // of each host; zero for never
		want    time.Duration
		found   int
	}{
		"all answer":              {map[string]time.Duration{"a": time.Second, "b": 1500 * time.Millisecond}, 1500 * time.Millisecond, 2},
		"one never answers":       {map[string]time.Duration{"a": 3 * time.Second, "b": 0}, 4 * time.Second, 1},
		"one has no member":       {map[string]time.Duration{"wiped": time.Second, "a": 6 * time.Second}, 6 * time.Second, 2},
		"one cannot be read":      {map[string]time.Duration{"broken": time.Second, "a": 6 * time.Second}, 6 * time.Second, 1},
		"the operator interrupts": {map[string]time.Duration{"a": 0, "b": 0}, time.Minute, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var specs []engine.HostSpec
				for host := range c.answers {
					specs = append(specs, engine.HostSpec{Name: host})
				}
				begun := time.Now()
				found, unread := ReadInstallations(ctx, specs, laterHosts, func(ctx context.Context, h engine.HostSpec) (engine.Installation, error) {
					if c.answers[h.Name] == 0 {
						<-ctx.Done()
						return engine.Installation{}, ctx.Err()
					}
					time.Sleep(c.answers[h.Name])
					switch h.Name {
					case "wiped":
						return engine.Installation{}, nil
					case "broken":
						return engine.Installation{}, errors.New("permission denied")
					}
					return member, nil
				})
				if took := time.Since(begun); took != c.want || len(found) != c.found || len(unread) != len(specs)-c.found {
					t.Errorf("took %s, found %v, unread %v; want %s and %d found", took, found, unread, c.want, c.found)
				}
			})
		})
	}
}
