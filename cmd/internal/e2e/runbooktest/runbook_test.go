// Package runbooktest generates a site's own runbooks that change the members of a genuine cluster, stops their runs, and
// follows the commands that etcdplay prints. It uses only the command line and etcd's client.
package runbooktest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

func TestRunbooks(t *testing.T) {
	conntest.SkipSlow(t, "starts clusters")
	count, err := strconv.Atoi(cmp.Or(os.Getenv("ETCDPLAY_PLAYBOOKS"), "4"))
	if err != nil || count < 1 {
		t.Fatal("ETCDPLAY_PLAYBOOKS must be a positive number")
	}
	first, err := strconv.ParseUint(sample.Seed(), 10, 64)
	if err != nil {
		first = sample.Hash(sample.Seed())
	}
	for i := range uint64(count) {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) {
			t.Parallel() // most of the time, a run waits for etcd
			tryRunbook(t, first+i)
		})
	}
}

func tryRunbook(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, sample.Hash(seed)))
	isKilled := random.IntN(3) == 0
	failures := 1 + random.IntN(2)
	if isKilled {
		failures--
	}
	s := newSite(t)
	book := generate(random, s.control, failures)
	s.install(book)
	defer func() {
		if t.Failed() {
			t.Logf("\n%s\nTo repeat: ETCDPLAY_SLOW=1 ETCDPLAY_SEED=%d ETCDPLAY_PLAYBOOKS=1 go test ./cmd/internal/e2e/runbooktest", s.transcript.String(), seed)
		}
	}()
	old := s.listServing()
	if book.wrecked != "" {
		must(t, s.box.Wreck(t.Context(), book.wrecked))
	}
	stopClients := s.startClients()
	var killAt float64
	if isKilled {
		killAt = random.Float64()
	}
	isRefused := followAdvice(s, book, old, s.runUntil(killAt))
	stopClients()
	switch {
	case isRefused && !book.mayBeRefused:
		t.Error("the run was closed, although it could have been finished")
	case isRefused:
		rig.Count(t, "refused")
	default:
		checkFinished(s, book, old)
		rig.Count(t, "finished")
	}
}

// followAdvice types the last line of each command, until the run has ended. A member that the run has added has to stay.
func followAdvice(s *site, book runbook, old map[string]member, end exit) (isRefused bool) {
	const mostCommands = 6
	for range mostCommands {
		if end.code == 0 {
			return false
		}
		next := []string{"resume"}
		if end.code != killedCode {
			next = s.readAdvice(end)
		}
		before := s.listServing()
		end = s.etcdplay(append(next, "--yes")...)
		if next[0] == "abort" {
			return true
		}
		after := s.listServing()
		for host, m := range before {
			isReplaceable := m.id == old[host].id && (slices.Contains(book.renewed, host) || !slices.Contains(book.voters, host))
			mayBeRescued := m.id != old[host].id && (book.removesOwn || (end.code != 0 && book.stopsOwn)) && s.hasRescued(end)
			if after[host].id != m.id && !mayBeRescued && (!isReplaceable || end.code == refusedCode) {
				s.t.Errorf("the member %x on %s has served before the resume, and no longer does", m.id, host)
			}
		}
	}
	s.t.Fatalf("the advice has not ended the run after %d commands", mostCommands)
	return false
}

// checkFinished compares the cluster with what an uninterrupted run leaves.
func checkFinished(s *site, book runbook, old map[string]member) {
	now := s.listServing()
	if hosts := slices.Sorted(maps.Keys(now)); !slices.Equal(hosts, book.voters) || s.countMembers() != len(hosts) {
		s.t.Errorf("%v serve among %d members, want only %v", hosts, s.countMembers(), book.voters)
	}
	restarts := 0
	for host, m := range now {
		isNew := m.id != old[host].id
		if isNew != slices.Contains(book.renewed, host) {
			s.t.Errorf("the member on %s was %x and is %x, want new members on %v", host, old[host].id, m.id, book.renewed)
		}
		if !isNew && m.process != old[host].process {
			restarts++
		}
	}
	mayHaveReplacedRestarted := len(book.renewed) > 0
	if restarts > book.restarts || (restarts < book.restarts && !mayHaveReplacedRestarted) {
		s.t.Errorf("%d of the old members were restarted, want %d", restarts, book.restarts)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
