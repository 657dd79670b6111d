package v2data

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// Confirmation is what an operator types to give up the v2 keys of a cluster.
const Confirmation = "lose the v2 keys"

const (
	liveTimeout = 5 * time.Second
	hostTimeout = 5 * time.Minute // this program may have to be sent there
)

// CountLive returns how many v2 keys a member of the surveyed cluster is seen to have. Zero is no proof that there
// are none. It asks the v2 API. If that is switched off or lists nothing, it reads the member's data through l.At,
// unless that is nil.
func CountLive(ctx context.Context, l engine.Look, c world.Cluster) int {
	ctx, cancel := context.WithTimeout(ctx, liveTimeout)
	defer cancel()
	keys, _ := ReadLive(ctx, l, c) // zero is no proof
	return keys
}

// ReadLive is CountLive without a time limit of its own. The error says why the member may have more keys.
func ReadLive(ctx context.Context, l engine.Look, c world.Cluster) (keys int, err error) {
	m := lists.Find(c.Members, func(m world.Member) bool { return m.Health == world.Healthy })
	if m == nil {
		m = lists.Find(c.Members, func(m world.Member) bool { return m.Version != "" })
	}
	if m == nil || !MayHave(m.Version) {
		return 0, nil
	}
	if listed := countListed(ctx, l, m.Endpoint, c.ID); listed > 0 {
		return listed, nil
	}
	stored := readHost(ctx, l, m.Host, readBriefly)
	if stored.unread != "" {
		return stored.keys, errors.New(stored.unread)
	}
	return stored.keys, nil
}

// listedNode is a key or a directory in an answer of the v2 API.
type listedNode struct {
	Dir   bool
	Nodes []listedNode
}

func (n listedNode) countKeys() (count int) {
	for _, below := range n.Nodes {
		if !below.Dir {
			count++
		}
		count += below.countKeys()
	}
	return count
}

// countListed returns 0 if the member does not answer with its keys, or answers for another cluster.
func countListed(ctx context.Context, l engine.Look, endpoint, clusterID string) int {
	ctx, cancel := context.WithTimeout(ctx, liveTimeout)
	defer cancel()
	answer, err := etcdclient.GetHTTP(ctx, l, strings.TrimSuffix(endpoint, "/")+"/v2/keys/?recursive=true")
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	if binding.To(clusterID).Check(endpoint, binding.IDInHeader(answer.Header)) != nil {
		return 0
	}
	var root struct{ Node listedNode }
	if answer.StatusCode != http.StatusOK || json.NewDecoder(answer.Body).Decode(&root) != nil {
		return 0
	}
	return root.Node.countKeys()
}

// hostReading is what the data on one host shows. It is zero if there is nothing to know there.
type hostReading struct {
	keys       int
	isComplete bool
	unread     string // why the data may have more keys
}

func readHost(ctx context.Context, l engine.Look, host string, read func(context.Context, conn.Reader, rawformat.Dirs) (Content, error)) hostReading {
	r, seen, err := inspect.ReadStart(ctx, l, host)
	if r == nil { // without a unit, the data may still be in the inventory's directory
		return hostReading{unread: host + ": " + err.Error()}
	}
	content, err := read(ctx, r, inspect.FindDirs(seen.Next, l.Cluster.On(host).DataDir))
	if err == nil || errors.Is(err, ErrNoData) {
		return hostReading{keys: content.Keys, isComplete: err == nil}
	}
	installed, _, _ := seen.Next.Version(ctx, r, nil) // "" if it is not known
	if !MayHave(installed) {
		return hostReading{keys: content.Keys}
	}
	return hostReading{keys: content.Keys, unread: host + ": " + err.Error()}
}

// readHosts returns the most keys that one of the hosts has. One complete reading makes up for all that have failed.
func readHosts(ctx context.Context, l engine.Look, hosts []string) (all hostReading) {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	var unread []string
	for _, one := range lists.MapParallel(hosts, func(host string) hostReading { return readHost(ctx, l, host, Read) }) {
		all.keys = max(all.keys, one.keys)
		all.isComplete = all.isComplete || one.isComplete
		unread = append(unread, one.unread)
	}
	if !all.isComplete {
		all.unread = strings.Join(lists.Without(unread, ""), "; ")
	}
	return all
}

// tooNew is remembered of a cluster that has served with etcd 3.6 or later, so that a run does not read its hosts
// while the members are stopped.
type tooNew struct{}

// FindLoss returns what a cluster loses of its v2 keys if the data on some hosts is given up, and that on others is kept.
func FindLoss(ctx context.Context, l engine.Look, c world.Cluster, givenUp, kept []string) engine.Loss {
	if !MayHave(c.LowestRelease()) {
		memo.Put(l.Kept, l.Cluster.Name, tooNew{})
		return engine.Loss{}
	}
	if _, isTooNew := memo.Get[tooNew](l.Kept, l.Cluster.Name); isTooNew {
		return engine.Loss{}
	}
	serving := lists.Find(c.Members, func(m world.Member) bool { return m.Health == world.Healthy && slices.Contains(kept, m.Host) })
	if serving != nil && countListed(ctx, l, serving.Endpoint, c.ID) > 0 {
		return engine.Loss{}
	}
	lost := readHosts(ctx, l, givenUp)
	if serving != nil { // it is usual that the data of a failed member cannot be read
		lost.unread = ""
	}
	if lost.unread != "" {
		lost.keys = max(lost.keys, CountLive(ctx, l, c))
	}
	hasNone := lost.keys == 0 && lost.unread == ""
	switch {
	case hasNone, readHosts(ctx, l, kept).keys > 0:
		return engine.Loss{}
	case lost.keys == 0:
		return engine.Loss{
			What:   "v2 keys",
			Detail: fmt.Sprintf("The data cannot be read completely (%s). If clients have used the v2 API, the cluster continues without their keys.", prose.OneLine(lost.unread)),
		}
	}
	return engine.Loss{
		What:   prose.Count(lost.keys, "v2 key"),
		Detail: "Keys of the v2 API are not part of any snapshot or backup, so they remain only in the data that is set aside.",
		Typed:  Confirmation,
	}
}
