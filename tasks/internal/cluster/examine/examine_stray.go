package examine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// Stray is what an etcd says of itself that runs at the URLs of a host without a member.
type Stray struct {
	ClusterID string   // "" if it does not say
	MemberID  string   // "" if it does not say
	PeerURLs  []string // of all members that it knows
	Serves    bool     // it has a quorum, so somebody may use it
	Refused   bool     // it refuses this program, so it may serve others
}

// IsListening reports whether anything accepts connections at a URL of a host's member. It returns when
// ctx ends.
func IsListening(ctx context.Context, l engine.Look, m engine.MemberSpec) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return lists.AnyParallel(slices.Concat(m.PeerURLs, m.ClientURLs), func(u string) bool {
		c, err := dialURL(ctx, l, u)
		if err == nil {
			_ = c.Close() // nothing was written
		}
		return err == nil
	})
}

func dialURL(ctx context.Context, l engine.Look, url string) (net.Conn, error) {
	_, addr, err := etcdclient.HostAndAddress(url)
	if err != nil {
		return nil, err
	}
	return l.Dial(ctx, addr)
}

// Accepts reports whether l.Dial gets a connection to a URL. With https it completes the handshake, since etcd logs
// a warning otherwise.
func Accepts(ctx context.Context, l engine.Look, url string) bool {
	c, err := dialURL(ctx, l, url)
	if err != nil {
		return false
	}
	defer c.Close()
	l.Dial = func(context.Context, string) (net.Conn, error) { return c, nil }
	if a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: []string{url}}); err == nil {
		readCertificates(ctx, a, certificateTimeout, []string{url}, nil)
	}
	return true
}

// ExamineStray asks the etcd at the URLs of a host's member. One that waits for a quorum may answer only
// at its peer URL. The result is zero if no etcd answers.
func ExamineStray(ctx context.Context, l engine.Look, m engine.MemberSpec) (s Stray) {
	a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: m.ClientURLs})
	if err != nil {
		return s // Examine reports it
	}
	a = a.Searching()
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	var asPeer Stray
	var all sync.WaitGroup
	if len(m.PeerURLs) > 0 {
		all.Go(func() { asPeer = askAsPeer(ctx, a, m.PeerURLs[0]) })
	}
	if len(m.ClientURLs) > 0 {
		all.Go(func() {
			if status, err := a.ReadStatus(ctx, m.ClientURLs[0]); err == nil {
				s.ClusterID, s.MemberID = memberlist.HexID(status.Header.ClusterId), memberlist.HexID(status.Header.MemberId)
			}
		})
		all.Go(func() {
			err := a.ReadFrom(ctx, m.ClientURLs[0], func(c *etcdclient.Client) error {
				_, err := a.Reads.Read(c)
				return err
			})
			s.Serves = err == nil || errors.Is(err, rpctypes.ErrPermissionDenied)
			s.Refused = !s.Serves && (etcdclient.CredentialsRefused(err) || errors.Is(err, rpctypes.ErrUserEmpty))
		})
	}
	all.Wait()
	s.PeerURLs = asPeer.PeerURLs
	s.ClusterID = cmp.Or(s.ClusterID, asPeer.ClusterID)
	return s
}

// askAsPeer reads the member list that etcd serves to its peers. With TLS, it may refuse this program.
func askAsPeer(ctx context.Context, a *etcdclient.Cluster, url string) (s Stray) {
	response, err := a.Get(ctx, strings.TrimSuffix(url, "/")+"/members")
	if err != nil {
		return s
	}
	defer response.Body.Close()
	s.ClusterID = response.Header.Get("X-Etcd-Cluster-ID")
	var members []struct {
		PeerURLs []string `json:"peerURLs"`
	}
	if json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&members) == nil {
		for _, m := range members {
			s.PeerURLs = append(s.PeerURLs, m.PeerURLs...)
		}
	}
	return s
}
