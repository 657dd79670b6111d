package reenact

import (
	"encoding/json"
	"slices"

	"github.com/etcdplay/etcdplay/engine/planfile"
)

// Member is a member of the cluster as a run found it when it began.
type Member struct {
	ID, Name string
	PeerURLs []string
	Version  string // of etcd; "" if it is not known
	Down     bool   // it did not serve
}

// MembersOf returns the members that the saved plan of a run has.
func MembersOf(p *planfile.Plan) []Member {
	var all []Member
	for _, m := range p.Cluster.Members {
		all = append(all, Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Version: m.Version, Down: !m.Healthy})
	}
	return all
}

// Members returns the members that the journal of a run has, for one that has no saved plan. How they
// were is known if the playbook reads the health of the cluster before it changes anything. It returns
// nil if the run found no cluster.
func Members(payloads []json.RawMessage) []Member {
	var all []Member
	for _, p := range payloads {
		var l struct {
			T       string `json:"t"`
			Members json.RawMessage
			Results struct{ Value json.RawMessage }
		}
		if json.Unmarshal(p, &l) != nil || l.T == "intent" || l.T == "stop" {
			break
		}
		switch {
		case l.T == "cluster" && all == nil:
			var found []struct {
				ID       string   `json:"id"`
				Name     string   `json:"name"`
				PeerURLs []string `json:"peer_urls"`
			}
			_ = json.Unmarshal(l.Members, &found) // else there are none
			for _, m := range found {
				all = append(all, Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs})
			}
		case l.T == "done":
			var r struct {
				Members []struct {
					ID      string `json:"id"`
					Serves  *bool  `json:"serves"`
					Version string `json:"version"`
				} `json:"members"`
				// A stored result may have only these.
				Unhealthy []string `json:"unhealthy"`
				Versions  []string `json:"versions"`
			}
			_ = json.Unmarshal(l.Results.Value, &r) // else the task has other results
			for i, m := range all {
				if slices.Contains(r.Unhealthy, m.Name) {
					all[i].Down = true
				} else if len(r.Versions) == 1 {
					all[i].Version = r.Versions[0]
				}
			}
			for _, m := range r.Members {
				if i := slices.IndexFunc(all, func(have Member) bool { return have.ID == m.ID }); i >= 0 && m.Serves != nil {
					all[i].Down, all[i].Version = !*m.Serves, m.Version
				}
			}
		}
	}
	return all
}
