package examine

import (
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// MemberHealth is the health of one member in the results of etcd_health.
type MemberHealth struct {
	ID             string `play:"id"`
	Name           string `play:"name"`
	Host           string `play:"host"`
	Learner        bool   `play:"learner"`
	Serves         bool   `play:"serves"`
	Healthy        bool   `play:"healthy"`
	Version        string `play:"version" doc:"The version of etcd that it runs, such as \"3.6.16\"; empty if it does not answer."`
	StorageVersion string `play:"storage_version" doc:"The version of its data, such as \"3.6.0\". It follows the version of the cluster. Empty before etcd 3.6, and if the member does not answer."`
}

func (m MemberHealth) IsCalled(name string) bool {
	return m.Host == name || m.ID == memberlist.CanonicalID(name)
}

// Member is one entry of the member list in the results of a task.
type Member struct {
	ID         string   `play:"id"`
	Name       string   `play:"name"`
	PeerURLs   []string `play:"peer_urls"`
	ClientURLs []string `play:"client_urls"`
	Started    bool     `play:"started"`
	Learner    bool     `play:"learner"`
}

// MembersForPlaybooks is the members in the form that results have.
func MembersForPlaybooks(members []world.Member) []Member {
	return lists.Map(members, func(m world.Member) Member {
		return Member{
			ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs,
			Started: m.Name != "", Learner: m.Learner,
		}
	})
}
