package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func hostType() *engine.Type {
	return engine.Define(engine.Spec[HostArgs, hostState, HostResults]{
		Name: "etcd_host",
		Doc: "Checks whether a member of a new cluster can be created on a host, and reports everything that prevents it: no unit, " +
			"a running unit, data of another member, an address in use, an unknown version of etcd.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true,
		Usual: engine.Usual{Seconds: 0.2}, Purpose: engine.FormsCluster,
		Observe: observeHost,
		Report:  func(_ HostArgs, s hostState) HostResults { return s.HostResults },
		Plan:    planHost,
	})
}

// HostArgs is the arguments of etcd_host.
type HostArgs struct {
	Peers   []string `play:"listen_peer_urls,required,url" doc:"The URLs at which the member will listen for peers."`
	Clients []string `play:"listen_client_urls,required,url" doc:"The URLs at which the member will listen for clients."`
	Reaches []string `play:"reaches,url" default:"none" doc:"URLs to which the host has to be able to connect."`
	Needs   []string `play:"needs,abspath,nosecret" default:"none" doc:"Files that have to exist on the host."`
	Unit    *string  `play:"unit,unit,nosecret" default:"cluster.unit" doc:"The unit of the member."`
	DataDir *string  `play:"data_dir,abspath,nosecret" default:"cluster.data_dir" doc:"The member's data directory."`
	Gets    *string  `play:"gets,nosecret" default:"none" doc:"The version of etcd that a later task installs. The host then need not have the unit or the binary yet."`
	Token   string   `play:"token,nosecret" default:"none" doc:"The initial cluster token of this run. A member with that token is from an earlier attempt, so its process, its data and its addresses are accepted."`
	Etcd    *string  `play:"etcd,abspath,nosecret" default:"the one that the unit runs" doc:"The etcd binary on the host, which is run to get its version. By default, the version is the unit's ETCD_IMAGE_TAG, or that of the etcd binary that the unit starts, directly or with a wrapper."`
}

// HostResults is the results of etcd_host.
type HostResults struct {
	Ready     bool     `play:"ready" doc:"Whether a member can be created on the host: the unit exists and is stopped, there is no data, and the addresses are free."`
	Why       []string `play:"why" doc:"The reasons why ready is false."`
	Version   string   `play:"version" doc:"The version of etcd that the unit will run, such as \"3.6.16\"; empty if it is unknown."`
	Data      bool     `play:"data" doc:"Whether the data directory contains anything."`
	Untouched bool     `play:"untouched" doc:"Whether the host runs the one-member cluster that an etcd package creates when it is installed, and that cluster has never had a key, a user or a lease."`
	Unreached []string `play:"unreached" doc:"The URLs of reaches to which the host cannot connect."`
}

type hostState struct {
	HostResults
	Notes []string `json:"notes"` // what does not prevent a member, but should be known
}

func observeHost(ctx context.Context, l engine.Look, a HostArgs) (s hostState, err error) {
	c := l.Cluster
	c.Unit, c.DataDir = plans.ValueOr(a.Unit, c.Unit), plans.ValueOr(a.DataDir, c.DataDir)
	h, err := inspect.Read(ctx, l.Host, c)
	if err != nil {
		return s, err
	}
	isOwn, err := isOfAttempt(ctx, l.Host, h, c.DataDir, a.Token)
	if err != nil {
		return s, err
	}
	u := h.Unit
	lacksUnit := h.NoUnit || u.LoadState == "not-found"
	switch {
	case lacksUnit && a.Gets != nil:
	case lacksUnit:
		s.addObstacle("there is no unit %s; install etcd first, or correct the unit's name in the inventory", c.Unit)
	case u.LoadState != "loaded":
		s.addObstacle("the unit %s is %s", c.Unit, u.LoadState)
	case !h.IsStopped() && isOwn:
		a.Peers, a.Clients = nil, nil
	case !h.IsStopped():
		s.addObstacle("%s is %s", c.Unit, u.ActiveState)
	}
	if a.Gets != nil {
		s.Version = *a.Gets
	} else if u.LoadState == "loaded" {
		s.readVersion(ctx, l.Host, h, a)
		if u.UnitFileState == "disabled" {
			s.Notes = append(s.Notes, c.Unit+" is disabled, so it will not start at the next boot")
		}
	}
	entries, err := listDataDir(ctx, l.Host, c.DataDir)
	if err != nil {
		return s, err
	}
	s.Data = len(entries) > 0
	if s.Data && !isOwn {
		s.addObstacle("there is data in %s (%s)", c.DataDir, strings.Join(entries, ", "))
	}
	for _, f := range a.Needs {
		if _, err := l.Host.Stat(ctx, f); errors.Is(err, fs.ErrNotExist) {
			s.addObstacle("there is no file %s", f)
		} else if err != nil {
			return s, err
		}
	}
	route.Admit(l, slices.Concat(a.Peers, a.Clients)...)
	taken := s.checkAddresses(ctx, l.Host, a)
	if u.ActiveState == "active" && s.Data && !isOwn {
		taken = slices.DeleteFunc(taken, func(u string) bool { return slices.Contains(a.Peers, u) })
		s.Untouched = servesUntouchedCluster(ctx, l.Host.Dial, append(taken, etcdflags.DefaultClientURL))
	}
	s.Ready = len(s.Why) == 0
	return s, ctx.Err()
}

func (s *hostState) addObstacle(format string, args ...any) {
	s.Why = append(s.Why, fmt.Sprintf(format, args...))
}

// listDataDir returns the names in a data directory, except lost+found, which a separate
// file system has, and what a failed bootstrap has set aside in such a file system.
func listDataDir(ctx context.Context, h conn.Reader, dir string) ([]string, error) {
	i, err := h.Stat(ctx, dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !i.Mode.IsDir():
		return []string{"it is not a directory"}, nil
	}
	infos, err := h.ReadDir(ctx, dir)
	names := lists.Map(infos, func(i conn.Info) string { return path.Base(i.Path) })
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "member.half-made-") })
	return lists.Without(names, "lost+found"), err
}

// checkAddresses tries the addresses at which the member will listen, and those that the
// host has to reach. It returns the URLs that are in use.
func (s *hostState) checkAddresses(ctx context.Context, h conn.Reader, a HostArgs) (taken []string) {
	for _, u := range slices.Concat(a.Peers, a.Clients) {
		switch words, _, err := dialer(h.Dial).describeListener(ctx, u); {
		case words != "":
			s.addObstacle("%s %s", u, words)
			taken = append(taken, u)
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, conn.ErrUnreachable), errors.Is(err, conn.ErrRefused), route.IsHidden(err):
			s.addObstacle("cannot check whether %s is in use: %v", u, err)
		}
	}
	for _, u := range a.Reaches {
		_, err := dialer(h.Dial).checkListening(ctx, u)
		if errors.Is(err, conn.ErrNoForwarding) && tryPortWithBash(ctx, h, u) == portOpen {
			continue
		}
		if err != nil {
			s.Unreached = append(s.Unreached, u)
			s.addObstacle("the host cannot connect to %s: %v", u, err)
		}
	}
	return taken
}

// readVersion sets the version of the etcd that the unit will run.
func (s *hostState) readVersion(ctx context.Context, r conn.Reader, h *inspect.Host, a HostArgs) {
	version, source, err := h.Next.Version(ctx, r, a.Etcd)
	err = cmp.Or(h.Unread, err)
	switch {
	case err != nil:
		s.addObstacle("%v", err)
	case version == "":
		s.addObstacle("the version of etcd that %s will run is unknown: %s; set the path of the binary in the argument etcd", h.Unit.Name, source)
	}
	s.Version = version
}

func planHost(p engine.Planning, a HostArgs, s hostState) (engine.Planned, HostResults) {
	if !p.Observed {
		return engine.Planned{Summary: "whether a member can be created here"}, HostResults{}
	}
	planned := engine.Planned{Summary: "etcd " + s.Version + ", no data, addresses free"}
	if s.Data {
		planned.Summary = "etcd " + s.Version + ", with the data of an earlier attempt"
	}
	if !s.Ready {
		planned.Summary = strings.Join(s.Why, "; ")
	}
	plans.AddDetails(&planned, "note", s.Notes)
	return planned, s.HostResults
}
