package connect

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Within dials with a time limit, which does not include the start of a relay on a host without forwarding. isSilent
// says that the address was tried, and has not answered in time.
func Within(ctx context.Context, limit time.Duration, dial func(context.Context, string) (net.Conn, error), address string) (c net.Conn, isSilent bool, err error) {
	for isFirst := true; ; isFirst = false {
		limited, cancel := context.WithTimeout(ctx, limit)
		c, err = dial(limited, address)
		isSilent = err != nil && limited.Err() != nil && !errors.Is(err, conn.ErrNoForwarding)
		cancel()
		var starting interface{ AwaitRelay(context.Context) bool }
		if !isFirst || !errors.As(err, &starting) || !starting.AwaitRelay(ctx) {
			return c, isSilent, err
		}
	}
}
