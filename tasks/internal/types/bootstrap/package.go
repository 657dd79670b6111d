package bootstrap

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
)

func packageType() *engine.Type {
	return engine.Define(engine.Spec[struct{}, packageResults, packageResults]{
		Name: "etcd_package",
		Doc: "Finds out whether the etcd of a host is a cluster by itself, as after the installation of a package, and whether it was used. " +
			"It asks the process on that host, because all such clusters have the same IDs.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observePackage, Plan: planPackage,
		Report: func(_ struct{}, r packageResults) packageResults { return r },
	})
}

type packageResults struct {
	Alone    bool   `play:"alone" doc:"Whether etcd runs on the host, and answers as a cluster of one member. If not, the other results are empty."`
	Packaged bool   `play:"packaged" doc:"Whether that member is listed with a default peer URL, such as http://localhost:2380."`
	Used     bool   `play:"used" doc:"Whether it has ever had a key, has a user or a lease, or does not say."`
	Contents string `play:"contents" doc:"What it holds, such as \"6 keys at revision 3\"."`
	Endpoint string `play:"endpoint" doc:"The client URL at which it answers on its own host."`
}

func observePackage(ctx context.Context, l engine.Look, _ struct{}) (packageResults, error) {
	own, err := askOwnEtcd(ctx, l)
	if own.Instance == nil || len(own.Members) != 1 {
		return packageResults{}, err
	}
	return packageResults{
		Alone: true, Packaged: own.HasDefaultIdentity(), Used: !own.IsUnused || own.v2Keys > 0, Endpoint: own.Endpoints[0], Contents: own.describeContents(),
	}, err
}

func planPackage(p engine.Planning, _ struct{}, r packageResults) (engine.Planned, packageResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Summary: "whether etcd is a cluster by itself here"}, r
	case r.Alone:
		return engine.Planned{Summary: "a cluster of one member, with " + r.Contents}, r
	}
	return engine.Planned{Summary: "no cluster of one member answers here"}, r
}
