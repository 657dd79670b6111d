package etcd

import (
	"context"
	"net/http"
	"net/url"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
)

// GetHTTP gets a URL of a member, with the inventory's route and certificates. If the member asks for credentials, as
// the v2 API does, it gets those of the inventory. The caller closes the body.
func GetHTTP(ctx context.Context, l engine.Look, address string) (*http.Response, error) {
	target, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	a, err := access.New(l, Reach{Endpoints: []string{target.Scheme + "://" + target.Host}})
	if err != nil {
		return nil, err
	}
	answer, err := a.Get(ctx, address)
	if err != nil || answer.StatusCode != http.StatusUnauthorized || l.Cluster.Auth.Username == "" {
		return answer, err
	}
	_ = answer.Body.Close() // it was only read
	password, err := Password(l.Cluster.Auth)
	if err != nil {
		return nil, err
	}
	target.User = url.UserPassword(l.Cluster.Auth.Username, password)
	return a.Get(ctx, target.String())
}
