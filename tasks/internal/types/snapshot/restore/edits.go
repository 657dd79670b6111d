package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// chooseEdits derives all that is drawn from the token, which is new and the same on all hosts and for any resume. If
// the password or the old users change between two hosts, their digests differ, and the swap refuses.
func (a restoreArgs) chooseEdits(ctx context.Context, l engine.Look) (e renewal.Edits, err error) {
	e.Index = uint64(plans.ValueOr(a.RaftIndex, 0))
	if a.RenewLeases {
		e.LeaseSeed = a.Token
	}
	if a.UsersFrom != nil {
		old, err := accounts.ReadOnce(ctx, l, *a.UsersFrom)
		if err != nil {
			return e, fmt.Errorf("cannot read the users on %s: %w", *a.UsersFrom, err)
		}
		e.Accounts = &old
	}
	if a.SetLogin {
		e.Login, err = makeLogin(l.Cluster.Auth, a.Token)
	}
	return e, err
}

func makeLogin(auth engine.Auth, token string) (*renewal.Login, error) {
	if auth.Username == "" {
		return nil, errors.New("set_login needs an auth block in the inventory")
	}
	password, err := credential.Password(auth)
	if err != nil {
		return nil, err
	}
	hash, err := renewal.HashPassword(password, token)
	return &renewal.Login{User: auth.Username, Hash: hash}, err
}
