// Package keystest compares the command keys and the playbook restore-keys with a plain model. It generates
// histories on genuine etcd, and the model records the keys of every revision. It knows what the manual promises
// to users, and nothing of how etcdplay reads a history.
//
// The seed decides the histories: see package sample. Begin reading with TestHistories.
package keystest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

const (
	histories  = 6 // on each cluster
	roundsEach = 2 // so that a history also continues after a restore
)

// TestHistories holds that keys shows what the model and etcdctl have, and that restore-keys writes only what the
// user has chosen.
func TestHistories(t *testing.T) {
	t.Parallel()
	sample.Each(t, "etcd", []string{"3.4", "3.5", "3.6", "3.7"}, func(t *testing.T, release string) {
		conntest.SkipSlow(t, "starts a cluster")
		c := newCluster(t, release)
		c.writeBystanders()
		for number := range histories {
			h := c.beginHistory(number)
			h.fill()
			h.fill()
			for range roundsEach {
				h.takeSteps(2 + h.random.IntN(10))
				h.checkReading()
				h.checkRestores()
			}
		}
		t.Log(c.seen)
	})
}

// writeBystanders writes keys that no pattern selects. They also keep a backup from being much smaller than the one
// before it, in which case restore-keys would read both.
func (c *cluster) writeBystanders() {
	puts := state{}
	for i := range 100 {
		puts[fmt.Sprint("/other/", i)] = entry{value: "kept"}
	}
	c.commit(puts, nil)
}

func (c *cluster) beginHistory(number int) *history {
	c.notes = nil
	return &history{
		cluster: c,
		random:  rand.New(rand.NewPCG(sample.Hash(sample.Seed(), c.t.Name()), uint64(number))),
		root:    fmt.Sprintf("/h%d/", number),
		begun:   c.model.revision(),
	}
}
