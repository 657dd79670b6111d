package check

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// This file makes up the past of a cluster of three. A write is identified by the Sum of its entry, so the true content of
// each source is a list of numbers. Nothing here uses the reasoning of package sources.

// modelDisk is the data of one member. Its WAL is never changed in place.
type modelDisk struct {
	wal             []sources.Entry
	commit, applied int
	term            uint64
}

func (d modelDisk) last() sources.Entry { return d.wal[len(d.wal)-1] }

// listWrites returns the writes among the first n entries.
func (d modelDisk) listWrites(n int) (writes []uint32) {
	for _, e := range d.wal[:n] {
		if e.IsWrite {
			writes = append(writes, e.Sum)
		}
	}
	return writes
}

func revisionOf(writes []uint32) int64 { return int64(len(writes)) + 1 }

type modelBackup struct {
	sources.Source
	writes []uint32
}

type modelHistory struct {
	*rand.Rand
	disks     [3]modelDisk
	images    [][3]modelDisk // to which a rollback or a return can go
	leader    int
	requests  uint32
	clock     time.Time
	backups   []modelBackup
	breaks    []sources.Break
	hasForked bool
}

func newModelHistory(seed uint64) *modelHistory {
	h := &modelHistory{Rand: rand.New(rand.NewPCG(seed, 0)), clock: now.Add(-24 * time.Hour)}
	for i := range h.disks {
		h.disks[i] = modelDisk{wal: []sources.Entry{{Index: 1, Term: 1}}, commit: 1, applied: 1, term: 1}
	}
	mayFork := h.IntN(2) == 0
	var followers []int
	for range 3 + h.IntN(10) {
		h.images = append(h.images, h.disks)
		switch event := h.IntN(8); {
		case followers == nil, event == 0:
			followers = h.elect(h.chooseQuorum())
		case event == 1: // the leader is cut off, and still accepts requests
			h.propose(1 + h.IntN(12))
			followers = h.elect([]int{(h.leader + 1) % 3, (h.leader + 2) % 3})
		case event == 2:
			h.backUp()
		case event == 3 && mayFork:
			followers = h.revert(h.chooseQuorum())
		default:
			h.propose(1 + h.IntN(4))
			h.replicate(followers)
		}
	}
	return h
}

func (h *modelHistory) chooseQuorum() []int { return h.Perm(3)[:2+h.IntN(2)] }

func (h *modelHistory) tick() time.Time {
	h.clock = h.clock.Add(time.Minute)
	return h.clock
}

func (h *modelHistory) addEntry(e sources.Entry) {
	d := &h.disks[h.leader]
	e.Index, e.Term = uint64(len(d.wal)+1), d.term
	d.wal = append(slices.Clip(d.wal), e)
}

func (h *modelHistory) propose(count int) {
	for range count {
		h.requests++
		h.addEntry(sources.Entry{Sum: h.requests, IsWrite: h.IntN(6) > 0})
	}
}

// elect makes the voter with the newest WAL the leader, and returns the voters. A member of another history than the
// present leader's cannot take part, so the members of the leader's history vote instead.
func (h *modelHistory) elect(voters []int) []int {
	if slices.ContainsFunc(voters, func(i int) bool { return !h.canFollow(i) }) {
		voters = lists.Filter([]int{0, 1, 2}, h.canFollow)
	}
	h.leader = voters[0]
	var term uint64
	for _, i := range voters {
		own, best := h.disks[i].last(), h.disks[h.leader].last()
		if own.Term > best.Term || (own.Term == best.Term && own.Index > best.Index) {
			h.leader = i
		}
		term = max(term, h.disks[i].term)
	}
	h.disks[h.leader].term = term + 1
	h.addEntry(sources.Entry{})
	h.replicate(voters)
	return voters
}

func (h *modelHistory) canFollow(i int) bool {
	d, leader := h.disks[i], h.disks[h.leader]
	isOutranked := d.last().Term < leader.last().Term || isPrefix(d.wal, leader.wal)
	return isOutranked && isPrefix(d.wal[:d.commit], leader.wal)
}

func isPrefix[T comparable](part, of []T) bool {
	return len(part) <= len(of) && slices.Equal(part, of[:len(part)])
}

// replicate commits the leader's WAL. A follower may not learn that at once, and each database may trail its WAL.
func (h *modelHistory) replicate(voters []int) {
	leader := h.disks[h.leader]
	for _, i := range voters {
		d := &h.disks[i]
		d.wal, d.term = leader.wal, leader.term
		if i == h.leader || h.IntN(4) > 0 {
			d.commit = len(d.wal)
		}
		if h.IntN(4) > 0 {
			d.applied = d.commit
		}
	}
}

func (h *modelHistory) listServed() []uint32 {
	return h.disks[h.leader].listWrites(h.disks[h.leader].commit)
}

func (h *modelHistory) backUp() {
	writes, taken := h.listServed(), h.tick()
	name := fmt.Sprint("backup", len(h.backups))
	h.backups = append(h.backups, modelBackup{
		writes: writes,
		Kind:   sources.Backup, Name: name, Title: name, ClusterID: "c1", Begin: taken, End: taken,
		Revision: revisionOf(writes), Playbook: "restore-v3", Vars: []string{"snapshot=" + name},
	})
}

// revert starts a quorum on an earlier image: a rollback, or the return to a history that a rollback has left. A member
// that is left out keeps its side of the fork. The break is recorded if writes are lost.
func (h *modelHistory) revert(voters []int) []int {
	before := h.listServed()
	image := h.images[h.IntN(len(h.images))][voters[0]]
	for _, i := range voters {
		h.disks[i] = image
	}
	h.leader, h.hasForked = voters[0], true
	voters = h.elect(voters)
	if after := h.listServed(); !isPrefix(before, after) {
		h.breaks = append(h.breaks, sources.Break{
			ClusterID: "c1", Revision: revisionOf(before), Time: h.tick(), FoundRevision: revisionOf(after), Found: h.tick(),
		})
	}
	return voters
}
