package killtest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// restoredEnding is what has to be equal after every run, however it was
// disturbed.
type restoredEnding struct {
	Members []string          // name, URLs and vote
	Hash    map[string]uint32 // by host, of the keys up to the revision of the data that stays
	Same    bool              // and at the last revision they are equal
	Lost    int64             // revisions, of those that were before
	Keys    int64             // all there are
	Dropins map[string]string // by host, without the run's ID
	Units   map[string]string // active state by host
	Needs   map[string]bool   // NeedDaemonReload by host
	Kept    map[string]string // by host, where the very directory is that was the member's data
	Files   []string          // what else lies beside the data or among the drop-ins
}

func (e restoredEnding) String() string {
	out, err := json.MarshalIndent(e, "  ", "  ")
	if err != nil {
		return err.Error()
	}
	return "  " + string(out)
}

func (r *restoring) root(host string) string { return filepath.Join(r.s.box.Dir, "hosts", host) }

// beside is what lies beside the data directory of a host and among its drop-ins.
func (r *restoring) beside(host string) []string {
	var all []string
	for _, pattern := range []string{"var/lib/*", "var/lib/.*", "etc/systemd/system/*.d/*", "run/systemd/system/*"} {
		found, err := filepath.Glob(filepath.Join(r.root(host), pattern))
		if err != nil {
			r.s.t.Error(err)
		}
		all = append(all, found...)
	}
	return all
}

func inode(path string) uint64 {
	info, err := os.Lstat(path)
	if err != nil {
		return 0
	}
	return info.Sys().(*syscall.Stat_t).Ino
}

var runID = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{4}`)

// end looks at cluster and hosts.
func (r *restoring) end(data map[string]uint64, known map[string]bool) (e restoredEnding, err error) {
	e.Hash, e.Dropins, e.Units = map[string]uint32{}, map[string]string{}, map[string]string{}
	e.Needs, e.Kept = map[string]bool{}, map[string]string{}
	last := map[uint32]bool{}
	for i, h := range r.s.box.Hosts() {
		r.files(h.Name, data[h.Name], known, &e)
		if h.Name == r.gone {
			continue
		}
		c := r.client(h.Name)
		defer c.Close()
		if i == 0 {
			if err := r.holds(c, &e); err != nil {
				return e, err
			}
		}
		all, err := c.Get(r.s.context(), "", clientv3.WithPrefix())
		if err != nil {
			return e, err
		}
		e.Hash[h.Name], last[sumKeys(all.Kvs, all.Header.Revision)] = sumKeys(all.Kvs, r.revision), true
		host, err := r.s.box.Host(r.s.context(), h.Name)
		if err != nil {
			return e, err
		}
		unit, err := host.Unit(r.s.context(), sandbox.Unit)
		if err != nil {
			return e, err
		}
		e.Units[h.Name], e.Needs[h.Name] = unit.ActiveState, unit.NeedDaemonReload
		e.Dropins[h.Name] = r.named(runID.ReplaceAllString(r.s.dropin(h.Name), "RUN"))
	}
	e.Same = len(last) == 1
	return e, nil
}

// holds asks the cluster what it holds.
func (r *restoring) holds(c *clientv3.Client, e *restoredEnding) error {
	list, err := c.MemberList(r.s.context())
	if err != nil {
		return err
	}
	for _, x := range list.Members {
		e.Members = append(e.Members, r.named(fmt.Sprintf("%s %v %v learner=%v", x.Name, x.PeerURLs, x.ClientURLs, x.IsLearner)))
	}
	slices.Sort(e.Members)
	all, err := c.Get(r.s.context(), "", clientv3.WithLastRev()...)
	if err != nil || len(all.Kvs) == 0 {
		return cmp.Or(err, errors.New("the cluster has no keys"))
	}
	isLost := func(revision int64) bool { return revision > all.Kvs[0].ModRevision }
	e.Lost, e.Keys = int64(lists.Count(r.later, isLost)), all.Count
	return nil
}

// sumKeys stands in for HashKV, which cannot look behind the compaction of a restore.
func sumKeys(all []*mvccpb.KeyValue, upTo int64) uint32 {
	sum := crc32.NewIEEE()
	for _, kv := range all {
		if kv.ModRevision <= upTo {
			fmt.Fprintf(sum, "%q %q %d %d %d", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version)
		}
	}
	return sum.Sum32()
}

// files looks for the directory that was the member's data, and for what is left
// on a host that was not there before.
func (r *restoring) files(host string, data uint64, known map[string]bool, e *restoredEnding) {
	for _, f := range r.beside(host) {
		name := runID.ReplaceAllString(strings.TrimPrefix(f, r.root(host)), "RUN")
		switch {
		case inode(f) == data:
			e.Kept[host] = name
		case strings.HasPrefix(filepath.Base(name), ".etcdplay-"):
			// Hosts are changed side by side: what one of them was writing when the
			// process was killed at another's point stays, under a name that nothing reads.
		case !known[f]:
			e.Files = append(e.Files, host+name)
		}
	}
}

// named is text with the hosts' names for their addresses.
func (r *restoring) named(text string) string {
	for _, h := range r.s.box.Hosts() {
		text = strings.ReplaceAll(text, h.Address+":", h.Name+":")
	}
	return text
}
