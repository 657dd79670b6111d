// Package etcd2 holds the task types that read and change a cluster over etcd's
// v2 API, which is plain HTTP, those that make a one-member cluster of a
// survivor, and the survey of such a cluster. It knows what the v2 API says and
// omits, and what a member has on disk. It does not know how a host is reached,
// nor whether a change is safe (that is engine/world). Begin reading at Types,
// then add.go for a change, and Survey for the model of the cluster.
package etcd2

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		membersType(),
		healthType(),
		memberAddType(settleFor),
		memberRemoveType(settleFor),
		memberUpdateType(settleFor),
		backupType(),
		dataType(),
		forceNewClusterType(),
		proxiesType(),
	}
}

// Reach is the arguments that say how the cluster is reached. Every type that speaks
// to etcd takes them.
type Reach struct {
	Endpoints []string  `play:"endpoints,url" default:"cluster.endpoints" doc:"Client URLs of the cluster. One reachable endpoint is enough."`
	API       *int      `play:"api" default:"2" doc:"The version of etcd's API; has to be 2. The types for the v3 API are etcd_*."`
	Via       *etcd.Via `play:"via" default:"as in the inventory" doc:"The host from which the endpoints are reached."`
}

func (r Reach) check() error {
	if r.API != nil && *r.API != 2 {
		return &engine.ArgError{Arg: "api", Text: fmt.Sprintf("This task type uses the v2 API, not v%d. For the v3 API, use the etcd_* types.", *r.API)}
	}
	return nil
}

// Route returns the arguments from a struct that embeds them.
func (r Reach) Route() Reach { return r }

// accessFor is newAccess for the arguments of a task.
func accessFor[A interface{ Route() Reach }](l engine.Look, a A) (*access, error) {
	return newAccess(l, a.Route())
}
