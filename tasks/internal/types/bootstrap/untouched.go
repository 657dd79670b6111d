package bootstrap

import (
	"context"
	"net"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

// servesUntouchedCluster reports whether one of these client URLs belongs to a cluster that
// the installation of a package created: a single member with the peer URL localhost, and
// without any data. It is false if that cannot be determined.
func servesUntouchedCluster(ctx context.Context, dial dialer, urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool {
		// Where nothing listens, the client would try again until its timeout.
		addr, err := dial.checkListening(ctx, u)
		return err == nil && isUntouchedCluster(ctx, dial, addr)
	})
}

func isUntouchedCluster(ctx context.Context, dial dialer, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	c, err := clientv3.New(clientv3.Config{
		Context: ctx, Endpoints: []string{addr}, Logger: zap.NewNop(), DialTimeout: connectTimeout,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx, addr) })},
	})
	if err != nil {
		return false
	}
	defer c.Close()
	list, err := c.MemberList(ctx)
	if err != nil || len(list.Members) != 1 || slices.ContainsFunc(list.Members[0].PeerURLs, func(u string) bool { return !isLoopback(u) }) {
		return false
	}
	// The revision is 1 until the first key is written, and never again.
	keys, err := c.Get(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly())
	if err != nil || keys.Header.Revision != 1 || keys.Count != 0 {
		return false
	}
	users, err := c.UserList(ctx)
	if err != nil || len(users.Users) > 0 {
		return false
	}
	leases, err := c.Leases(ctx)
	return err == nil && len(leases.Leases) == 0
}
