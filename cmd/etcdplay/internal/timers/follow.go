package timers

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// observation is where a timer has last found its cluster.
type observation struct {
	Origin    string   `json:"origin"` // its digest: an updated timer begins anew
	ID        string   `json:"id"`
	Endpoints []string `json:"endpoints"`
}

// Survey asks endpoints for the cluster with this ID; "" means any.
type Survey func(id string, endpoints []string) world.Cluster

// Follow returns the cluster with its present ID and the endpoints of its members, and keeps them in the service's state
// folder for the next time. c is from the timer's copy of the inventory. The error says that they could not
// be kept.
//
// It asks the members of the last time, and then the former members and the spare hosts, but there only for
// the same cluster ID. A new ID, as after a restore, is accepted only from the members of the last time,
// and only if the inventory states none. If the cluster is not found, the result has these members.
func (o *Origin) Follow(c engine.Cluster, state string, survey Survey) (engine.Cluster, error) {
	file := filepath.Join(state, "members.json")
	last := observation{Origin: conn.HashText(o.Text()), ID: o.ClusterID, Endpoints: c.Endpoints}
	var kept observation
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &kept) == nil && kept.Origin == last.Origin {
		last = kept
	}
	id := cmp.Or(c.ID, last.ID)
	found := survey(id, last.Endpoints)
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(last.Endpoints, c.Endpoints, o.Spares))))
	if !serves(found) && id != "" && len(all) > len(last.Endpoints) {
		found = survey(id, all)
	}
	if !serves(found) && id != "" && c.ID == "" {
		found = survey("", last.Endpoints)
	}
	if !serves(found) {
		c.Endpoints = last.Endpoints
		return c, nil
	}
	now := observation{Origin: last.Origin, ID: found.ID}
	for _, m := range found.Members {
		switch {
		case m.Endpoint != "": // what it advertises may not be reachable from here
			now.Endpoints = append(now.Endpoints, m.Endpoint)
		default:
			now.Endpoints = append(now.Endpoints, m.ClientURLs...)
		}
	}
	// If members answer elsewhere than they advertise, as behind a proxy, only the inventory knows all ways.
	if slices.ContainsFunc(found.Members, func(m world.Member) bool { return m.Endpoint != "" && !slices.Contains(m.ClientURLs, m.Endpoint) }) {
		now.Endpoints = append(now.Endpoints, c.Endpoints...)
	}
	now.Endpoints = slices.Compact(slices.Sorted(slices.Values(now.Endpoints)))
	c.ID, c.Endpoints = now.ID, now.Endpoints
	return c, now.write(file)
}

func serves(c world.Cluster) bool { return c.Known && c.Budget().Healthy > 0 }

// write leaves the earlier file as it is if the disk is full.
func (s observation) write(file string) error {
	text, _ := json.Marshal(s) // has only strings
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
