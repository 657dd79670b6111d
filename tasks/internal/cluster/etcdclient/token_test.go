package etcdclient

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// TestAwaitLogin holds that requests wait for the login of the first one, that a member which hangs
// keeps no other from being asked, and that a slow member gets one login.
func TestAwaitLogin(t *testing.T) {
	for name, c := range map[string]struct {
		a, b time.Duration // how long a login takes at these members
		want string
	}{
		"fast":    {100 * time.Millisecond, 100 * time.Millisecond, "logins at a, 6 waited until 100ms"},
		"a hangs": {time.Hour, 100 * time.Millisecond, "logins at ab, 5 waited until 600ms"},
		"slow":    {2 * time.Second, 2 * time.Second, "logins at ab, 5 waited until 2s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			login, begun := &sharedToken{}, time.Now()
			hasToken := func() bool { _, known := login.Read(); return known }
			var all sync.WaitGroup
			var mu sync.Mutex
			var asked string
			var waits []time.Duration
			for target := range strings.SplitSeq("aaaabbb", "") {
				all.Go(func() {
					defer login.awaitLogin(t.Context(), target, hasToken)()
					mu.Lock()
					if hasToken() {
						waits = append(waits, time.Since(begun))
						mu.Unlock()
						return
					}
					asked += target
					mu.Unlock()
					time.Sleep(map[string]time.Duration{"a": c.a, "b": c.b}[target])
					login.write(target, "token")
				})
				synctest.Wait()
			}
			all.Wait()
			if got := fmt.Sprintf("logins at %s, %d waited until %s", asked, len(waits), slices.Max(append(waits, 0))); got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestIsTokenRejected(t *testing.T) {
	for err, want := range map[error]bool{
		nil:                              false,
		rpctypes.ErrGRPCInvalidAuthToken: true,
		rpctypes.ErrGRPCAuthOldRevision:  true,
		rpctypes.ErrGRPCUserEmpty:        true,
		rpctypes.ErrGRPCPermissionDenied: false,
		status.Error(codes.Unknown, "auth: invalid auth token"):        true,
		status.Error(codes.Unknown, "auth: revision in header is old"): true,
		status.Error(codes.Unknown, "auth: user name is empty"):        true,
		status.Error(codes.Unknown, "auth: permission denied"):         false,
	} {
		if got := isTokenRejected(err); got != want {
			t.Errorf("got %t for %v, want %t", got, err, want)
		}
	}
}
