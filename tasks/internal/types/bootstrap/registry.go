package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	clientv2 "go.etcd.io/etcd/client/v2"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// registryPrefix is the key under which etcd stores the registries of discovery.
const registryPrefix = "/_etcd/registry/"

// registryEntry is what a registry has for one token.
type registryEntry struct {
	Size       string   `json:"size"`       // the number of members; "" if the token does not exist
	Registered []string `json:"registered"` // the members so far, in order: "name=url"
}

// registry is one token of a discovery service.
type registry interface {
	read(ctx context.Context) (registryEntry, error)
	// create creates the token for size members. It returns errTokenExists if there is one.
	create(ctx context.Context, size int) error
}

var errTokenExists = errors.New("the token already exists")

// registryV2 is a registry with API 2. Its URL is the token that the members get.
type registryV2 struct {
	registryAccess
	url string
}

// keysAPI returns a client of the server, and the key of the registry there.
func (t registryV2) keysAPI() (clientv2.KeysAPI, string, error) {
	u, err := url.Parse(t.url)
	if err != nil {
		return nil, "", err
	}
	c, err := clientv2.New(clientv2.Config{
		Endpoints: []string{(&url.URL{Scheme: u.Scheme, Host: u.Host}).String()}, Transport: t.dial.httpTransport(t.tls), HeaderTimeoutPerRequest: connectTimeout,
	})
	if err != nil {
		return nil, "", err
	}
	// The service chooses the path before the token, so it is not assumed to be etcd's.
	return clientv2.NewKeysAPIWithPrefix(c, ""), strings.TrimSuffix(u.Path, "/"), nil
}

func (t registryV2) read(ctx context.Context) (e registryEntry, err error) {
	api, key, err := t.keysAPI()
	if err != nil {
		return e, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	size, err := api.Get(ctx, key+"/_config/size", &clientv2.GetOptions{Quorum: true})
	switch {
	case clientv2.IsKeyNotFound(err):
	case err != nil:
		return e, t.explainError(err)
	default:
		e.Size = size.Node.Value
	}
	list, err := api.Get(ctx, key, &clientv2.GetOptions{Quorum: true})
	if clientv2.IsKeyNotFound(err) {
		return e, nil
	}
	if err != nil {
		return e, t.explainError(err)
	}
	nodes := list.Node.Nodes
	slices.SortFunc(nodes, func(a, b *clientv2.Node) int { return int(a.CreatedIndex) - int(b.CreatedIndex) })
	for _, n := range nodes {
		if path.Base(n.Key) != "_config" {
			e.Registered = append(e.Registered, n.Value)
		}
	}
	return e, nil
}

func (t registryV2) create(ctx context.Context, size int) error {
	api, key, err := t.keysAPI()
	if err != nil {
		return err
	}
	_, err = api.Set(ctx, key+"/_config/size", strconv.Itoa(size), &clientv2.SetOptions{PrevExist: clientv2.PrevNoExist})
	if e, ok := errors.AsType[clientv2.Error](err); ok && e.Code == clientv2.ErrorCodeNodeExist {
		return errTokenExists
	}
	return t.explainError(err)
}

// explainError returns the cause of an error that the client hides.
func (t registryV2) explainError(err error) error {
	if e, ok := errors.AsType[*clientv2.ClusterError](err); ok {
		return t.explainTLS(errors.Join(e.Errors...))
	}
	if errors.Is(err, clientv2.ErrInvalidJSON) {
		return errors.New("it does not serve the v2 API; a registry for members up to 3.5 needs --enable-v2, and etcd 3.6 and later do not support the v2 API")
	}
	return err
}

// registryV3 is a registry with API 3.
type registryV3 struct {
	registryAccess
	endpoints []string
	token     string
}

func (t registryV3) withClient(ctx context.Context, do func(context.Context, *clientv3.Client) error) error {
	if err := t.checkConnect(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*connectTimeout)
	defer cancel()
	c, err := clientv3.New(clientv3.Config{
		Context: ctx, Endpoints: t.endpoints, Logger: zap.NewNop(), DialTimeout: connectTimeout, TLS: t.tls,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(t.dial)},
	})
	if err != nil {
		return err
	}
	defer c.Close()
	err = do(ctx, c)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no answer from %s within %s", strings.Join(t.endpoints, ", "), 2*connectTimeout)
	}
	return err
}

// checkConnect returns the errors of TLS if all endpoints use it and none can be connected.
// The etcd client would only try again, without an error.
func (t registryV3) checkConnect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	client := http.Client{Transport: t.dial.httpTransport(t.tls)}
	var all []error
	for _, u := range t.endpoints {
		if !strings.HasPrefix(u, "https:") {
			return nil
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(u, "/")+"/version", http.NoBody)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err == nil {
			return resp.Body.Close()
		}
		all = append(all, t.explainTLS(err))
	}
	return errors.Join(all...)
}

func (t registryV3) sizeKey() string       { return registryPrefix + t.token + "/_config/size" }
func (t registryV3) membersPrefix() string { return registryPrefix + t.token + "/members/" }

func (t registryV3) read(ctx context.Context) (e registryEntry, err error) {
	err = t.withClient(ctx, func(ctx context.Context, c *clientv3.Client) error {
		size, err := c.Get(ctx, t.sizeKey())
		if err != nil {
			return err
		}
		for _, kv := range size.Kvs {
			e.Size = string(kv.Value)
		}
		list, err := c.Get(ctx, t.membersPrefix(), clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
		if err != nil {
			return err
		}
		for _, kv := range list.Kvs {
			e.Registered = append(e.Registered, string(kv.Value))
		}
		return nil
	})
	return e, err
}

func (t registryV3) create(ctx context.Context, size int) error {
	return t.withClient(ctx, func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.Txn(ctx).
			If(clientv3.Compare(clientv3.CreateRevision(t.sizeKey()), "=", 0)).
			Then(clientv3.OpPut(t.sizeKey(), strconv.Itoa(size))).Commit()
		if err == nil && !r.Succeeded {
			err = errTokenExists
		}
		return err
	})
}
