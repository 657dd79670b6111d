//go:build !companion

package examine

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// Verbs lists the operations that read a member on its host.
func Verbs() []onhost.Verb { return []onhost.Verb{onhost.Define(digestVerb, readDigestOnHost)} }

func readDigestOnHost(ctx context.Context, root onhost.Root, q digestRequest) (*dbrows.Digest, error) {
	if err := q.Source.ReadFiles(root); err != nil {
		return nil, err
	}
	c, err := q.Source.Connect(ctx, q.Source.DialFromHost)
	if err != nil {
		return nil, direct.ExplainRefusal(err)
	}
	defer c.Close()
	asking, cancel := context.WithTimeout(ctx, direct.LoginTimeout)
	defer cancel()
	status, err := q.Source.ReadStatus(asking, c)
	if err != nil {
		return nil, direct.ExplainRefusal(err)
	}
	if memberlist.HexID(status.Header.MemberId) != q.Member { // as from behind a load balancer; it would hide a difference
		return nil, fmt.Errorf("another member than %s answers at %s", q.Member, q.Source.Endpoint)
	}
	d, err := heavy.ReadDigest(ctx, c.ActiveConnection(), q.DigestRequest, func(int64, int64) {})
	if errors.Is(err, heavy.ErrQuota) {
		return nil, &onhost.Error{Text: err.Error(), Code: quotaCode}
	}
	return d, direct.ExplainRefusal(err)
}
