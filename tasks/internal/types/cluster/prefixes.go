package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// To name the largest prefixes, keys are read without their values, and then a few whole
// keys of each group. All reads go to one member, which answers from its own data. etcd
// before 3.7 loads the values nevertheless, so a page has as many keys as have values of
// pageBytes on average.
const (
	maxKeysRead = 250_000 // of more keys, about so many are read, from everywhere
	pageBytes   = 8 << 20
	maxSamples  = 4000
	scanTime    = 7 * time.Second // for the keys
	sampleTime  = 3 * time.Second // for the values
)

// allKeys is the first key, and as the end of a range the end of all keys.
const allKeys = "\x00"

// findPrefixes names the largest prefixes. complete is false if not every key was read.
func findPrefixes(ctx context.Context, a *etcdclient.Cluster, c world.Cluster, since *int64) (found []PrefixSpace, complete bool, err error) {
	m := chooseReader(c)
	if m == nil {
		return nil, false, errors.New("no member serves reads, so the largest prefixes are not known")
	}
	endpoint := a.EndpointOf(ctx, *m)
	if endpoint == "" {
		endpoint = m.ClientURLs[0]
	}
	err = a.ReadFrom(ctx, endpoint, func(c *etcdclient.Client) error {
		s := keyScan{Client: c, inUse: m.InUse, deadline: time.Now().Add(scanTime)}
		if since != nil {
			s.since = *since
		} else if s.since, err = findCompacted(c, m.Revision); err != nil {
			return err
		}
		if complete, err = s.readKeys(); err != nil {
			return err
		}
		found = s.findLargest()
		return nil
	})
	return found, complete, err
}

// chooseReader returns the member that is read from: a voter that serves, if possible not
// the leader, which has more to do.
func chooseReader(c world.Cluster) (best *world.Member) {
	for i := range c.Members {
		m := &c.Members[i]
		if m.Learner || m.Health != world.Healthy || len(m.ClientURLs) == 0 {
			continue
		}
		if best == nil || best.ID == c.Leader || m.ID != c.Leader && m.Lag < best.Lag {
			best = m
		}
	}
	return best
}

// keyScan reads keys from one member.
type keyScan struct {
	*etcdclient.Client
	tree     keyTree
	inUse    int64 // bytes
	since    int64 // writes count from this revision on
	deadline time.Time
}

func (s *keyScan) count(from, to string) (int64, error) {
	r, err := s.Get(s.RequestCtx, from, clientv3.WithRange(to), clientv3.WithSerializable(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return r.Count, nil
}

// readKeys reads the keys in pages. If there are too many, it passes over some after each
// page, and the keys of the page stand for them.
func (s *keyScan) readKeys() (complete bool, err error) {
	total, err := s.count(allKeys, allKeys)
	if err != nil || total == 0 {
		return err == nil, err
	}
	limit := min(max(pageBytes*total/max(s.inUse, 1), 20), 5000)
	pass := int64(0)
	if total > maxKeysRead {
		pass = limit * (total - maxKeysRead) / maxKeysRead
	}
	from, to := allKeys, allKeys
	for time.Now().Before(s.deadline) {
		page, err := s.Get(s.RequestCtx, from, clientv3.WithRange(to), clientv3.WithSerializable(), clientv3.WithKeysOnly(), clientv3.WithLimit(limit))
		if err != nil {
			return false, err
		}
		weight, end := 1.0, to
		if page.More {
			last := string(page.Kvs[len(page.Kvs)-1].Key)
			var passed int64
			if from, to, passed, err = s.passOver(last, pass); err != nil {
				return false, err
			}
			weight += float64(passed) / float64(len(page.Kvs))
		} else {
			from, to = to, allKeys
		}
		for _, kv := range page.Kvs {
			s.tree.add(string(kv.Key), countWrites(kv, s.since), weight)
		}
		if !page.More && end == allKeys {
			return pass == 0, nil
		}
	}
	return false, nil
}

// passOver passes over at most so many keys after last: all that begin like it, up to a
// certain character. It returns the range to read next, which has more keys than were to be
// passed over, and how many were. A range that ends early costs etcd before 3.7 less, which
// counts all keys up to its end.
func (s *keyScan) passOver(last string, most int64) (from, to string, passed int64, err error) {
	from, to = last+"\x00", allKeys
	if most == 0 {
		return from, to, 0, nil
	}
	// With near characters of last few enough keys begin, with far characters too many.
	near, far := len(last)+1, 0
	for step := 1; near-far > 1; step *= 2 {
		at := max(near-step, (near+far)/2)
		end := clientv3.GetPrefixRangeEnd(last[:at])
		n, err := s.count(last+"\x00", end)
		if err != nil {
			return "", "", 0, err
		}
		if n > most {
			far, to = at, end
		} else {
			near, from, passed = at, end, n
		}
	}
	return from, to, passed, nil
}

// findLargest measures groups of the keys that were read, and returns the largest.
func (s *keyScan) findLargest() []PrefixSpace {
	ctx, cancel := context.WithTimeout(s.RequestCtx, sampleTime)
	defer cancel()
	hot := make([]float64, len(s.tree.hot))
	inParallel(len(hot), func(i int) { hot[i] = s.measure(ctx, []string{s.tree.hot[i].key}) })
	for i, h := range s.tree.hot {
		if hot[i] > 0 {
			s.tree.separate(h, hot[i])
		}
	}
	left := maxSamples
	return s.tree.findLargest(func(groups []*keyGroup) {
		if left -= len(groups) * samplesPerGroup; left < 0 {
			return
		}
		inParallel(len(groups), func(i int) {
			if size := s.measure(ctx, groups[i].samples); size > 0 {
				groups[i].size = size
			}
		})
	})
}

// measure returns the average size of keys with their values; 0 if none could be read.
func (s *keyScan) measure(ctx context.Context, keys []string) float64 {
	sum, read := 0, 0
	for _, key := range keys {
		r, err := s.Get(ctx, key, clientv3.WithSerializable())
		if err == nil && len(r.Kvs) == 1 {
			sum += len(r.Kvs[0].Key) + len(r.Kvs[0].Value)
			read++
		}
	}
	return float64(sum) / float64(max(read, 1))
}

// inParallel calls do for each number below n, a few at a time.
func inParallel(n int, do func(i int)) {
	var wg sync.WaitGroup
	free := make(chan struct{}, 4)
	for i := range n {
		free <- struct{}{}
		wg.Go(func() {
			defer func() { <-free }()
			do(i)
		})
	}
	wg.Wait()
}
