package check

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// TestUnreadHostIsJudgedByItsError gives each error the text of another one.
func TestUnreadHostIsJudgedByItsError(t *testing.T) {
	for _, c := range []struct {
		err     error
		why     string
		passing bool
	}{
		{fmt.Errorf("dial: %w", context.DeadlineExceeded), "reworded", true},
		{errors.New(noAnswer), noAnswer, false},
		{conn.ErrUnreachable, lateAnswer, false},
	} {
		f := withData(3)
		f.Client.Unit = "etcd.service"
		f.Hosts[1] = HostFacts{Host: "b", Why: c.why, unread: classifyUnread(c.err)}
		got := Judge(f).Faults()
		if len(got) != 1 || got[0].Passing != c.passing {
			t.Errorf("%v: got %+v, want one fault with Passing %t", c.err, got, c.passing)
		}
	}
}
