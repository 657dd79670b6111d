package cluster

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// TestNoEmptyWritesToHarmedVersions uses no connection, so a request that is sent anyway panics.
func TestNoEmptyWritesToHarmedVersions(t *testing.T) {
	members := []world.Member{{Version: "3.5.9", Endpoint: "http://127.0.0.1:1"}, {Version: "3.5.4"}}
	if _, err := (examine.Meter{}).TimeWrite(t.Context(), world.Cluster{Members: members}, members[0]); err == nil {
		t.Error("a test request is sent although another member has etcd 3.5.4")
	}
	if watchWrites(t.Context(), nil, members).watches() {
		t.Error("writes are watched although a member has etcd 3.5.4")
	}
}
