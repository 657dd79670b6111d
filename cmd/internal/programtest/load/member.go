package load

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
)

// reconnect is between two attempts to connect to a member that is down.
const reconnect = 25 * time.Millisecond

// member is one that is asked. It logs in by itself: after a restart, which ends all logins,
// clientv3 would log in anew for each request that is under way, and to check a password takes
// a member 0.1 s of processor time.
type member struct {
	client         *clientv3.Client
	user, password string // empty where the cluster wants no login

	mu    sync.Mutex
	token string
}

func newMember(config clientv3.Config) (m *member, err error) {
	m = &member{user: config.Username, password: config.Password}
	config.Username, config.Password = "", ""
	config.MaxUnaryRetries = 1
	config.DialOptions = append(config.DialOptions, grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{BaseDelay: reconnect, Multiplier: 1, MaxDelay: reconnect}, MinConnectTimeout: time.Second,
	}))
	m.client, err = clientv3.New(config)
	return m, err
}

func (m *member) connected() bool {
	return m.client.ActiveConnection().GetState() == connectivity.Ready
}

// do sends an operation, and notes in it what the member found. A write also leaves a key of
// its own, which nobody ever writes again.
func (m *member) do(prefix string, o *operation) error {
	key := fmt.Sprint(prefix, "shared/", o.key)
	found := clientv3.OpGet(key)
	write := []clientv3.Op{clientv3.OpPut(key, o.value), clientv3.OpPut(prefix+"kept/"+o.value, "")}
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	send := func(ctx context.Context) error {
		txn := m.client.Txn(ctx)
		switch o.kind {
		case get:
			txn.Then(found)
		case put:
			txn.Then(write...)
		case swap:
			same := clientv3.Compare(clientv3.Value(key), "=", o.old)
			if o.old == "" {
				same = clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
			}
			txn.If(same).Then(write...).Else(found)
		}
		answer, err := txn.Commit()
		if err != nil {
			return err
		}
		o.found = o.old
		if read := answer.Responses[0].GetResponseRange(); read != nil {
			o.found = ""
			if len(read.Kvs) > 0 {
				o.found = string(read.Kvs[0].Value)
			}
		}
		return nil
	}
	for {
		// A new leader ends the reads that wait. etcd's client sends a Get again then, but no Txn.
		if err := m.loggedIn(ctx, send); o.kind != get || !errors.Is(err, rpctypes.ErrLeaderChanged) {
			return err
		}
	}
}

// kept is the values of all writes that this member has, each with its revision.
func (m *member) kept(ctx context.Context, prefix string) (map[string]int64, error) {
	kept := map[string]int64{}
	err := m.loggedIn(ctx, func(ctx context.Context) error {
		answer, err := m.client.Get(ctx, prefix+"kept/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			return err
		}
		for _, kv := range answer.Kvs {
			kept[strings.TrimPrefix(string(kv.Key), prefix+"kept/")] = kv.ModRevision
		}
		return nil
	})
	return kept, err
}

// loggedIn calls ask, and once more after another login if the first is no longer valid.
func (m *member) loggedIn(ctx context.Context, ask func(context.Context) error) error {
	if m.user == "" {
		return ask(ctx)
	}
	token, err := m.login(ctx, "")
	if err != nil {
		return err
	}
	err = ask(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token))
	if !errors.Is(err, rpctypes.ErrInvalidAuthToken) && !errors.Is(err, rpctypes.ErrAuthOldRevision) {
		return err
	}
	if token, err = m.login(ctx, token); err != nil {
		return err
	}
	return ask(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token))
}

// login returns a token other than the one that is no longer valid.
func (m *member) login(ctx context.Context, invalid string) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.token != invalid {
		return m.token, nil
	}
	answer, err := m.client.Authenticate(ctx, m.user, m.password)
	if err != nil {
		return "", err
	}
	m.token = answer.Token
	return m.token, nil
}
