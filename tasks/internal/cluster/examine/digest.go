package examine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

const (
	digestVerb = "member-digest"
	// quotaCode marks the answer of that verb for heavy.ErrQuota.
	quotaCode = "quota"
	// hostPatience is how long a comparison tries to reach a host, before it downloads the snapshot instead.
	hostPatience = 15 * time.Second
)

// digestRequest has secrets.
type digestRequest struct {
	heavy.DigestRequest
	Source direct.Source `json:"source"`
	Member string        `json:"member"` // the ID of the member that has to answer
}

// memberHosts implements heavy.Hosts.
type memberHosts struct{ engine.Look }

func (l memberHosts) Check(ctx context.Context, m world.Member) error {
	_, err := l.connect(ctx, m)
	return err
}

func (l memberHosts) connect(ctx context.Context, m world.Member) (conn.Reader, error) {
	if m.Host == "" || l.AtNow == nil {
		return nil, fmt.Errorf("no host of the inventory is known to have %s", m.Label())
	}
	ctx, cancel := context.WithTimeout(ctx, hostPatience)
	defer cancel()
	host, err := l.AtNow(ctx, m.Host)
	if err != nil {
		return nil, err
	}
	if why := onhost.WhyIncompatible(ctx, host); why != "" {
		return nil, errors.New(why)
	}
	return host, nil
}

func (l memberHosts) ReadDigest(ctx context.Context, m world.Member, q heavy.DigestRequest) (*dbrows.Digest, error) {
	host, err := l.connect(ctx, m)
	if err != nil {
		return nil, err
	}
	l.Host = host
	source, err := direct.Of(ctx, l.Look, m.Endpoint)
	if err != nil {
		return nil, err
	}
	tool, err := onhost.Find(ctx, host)
	if err == nil {
		err = tool.Hold(ctx, host)
	}
	if err != nil {
		return nil, err
	}
	var d dbrows.Digest
	err = tool.AskWithSecrets(ctx, host, digestVerb, digestRequest{DigestRequest: q, Source: source, Member: m.ID}, &d)
	if answer, isAnswer := errors.AsType[*onhost.Error](err); isAnswer && answer.Code == quotaCode {
		err = engine.Tag(err, heavy.ErrQuota)
	}
	return &d, err
}
