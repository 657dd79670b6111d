// Package accounts decides who can log in to a restored cluster, from the snapshot, the old cluster and the inventory.
// It must not change anything: package renewal makes the edits. Begin reading at Decide.
package accounts

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/crypto/bcrypt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// Summary is what decides about the access to one copy of the data. It has no secret.
type Summary struct {
	IsEnabled bool     `json:"enabled"`
	Users     []string `json:"users"`
	// LoginProblem says why the data refuses the inventory's credentials; "" if it does not, or if that is not known.
	LoginProblem string `json:"login_problem,omitempty"`
}

// Summarize compares the accounts in a snapshot with the inventory.
func Summarize(c engine.Cluster, a renewal.Accounts) Summary {
	s := Summary{IsEnabled: a.IsEnabled(), Users: a.ListUsers()}
	user := c.Auth.Username
	password, err := credential.Password(c.Auth)
	switch {
	case !s.IsEnabled || err != nil: // the task that logs in reports a password that cannot be read
	case user == "" && !c.TLS.HasCertificate():
		s.LoginProblem = "the snapshot has authentication enabled, but the inventory has no user"
	case user == "":
	case !slices.Contains(s.Users, user):
		s.LoginProblem = fmt.Sprintf("the snapshot has no user %s", user)
	case bcrypt.CompareHashAndPassword(a.FindHash(user), []byte(password)) != nil:
		s.LoginProblem = fmt.Sprintf("user %s has a different password in the snapshot", user)
	}
	return s
}

const verb = "data-dir-accounts"

// Verb reads the accounts in a data directory.
func Verb() onhost.Verb {
	return onhost.Define(verb, func(_ context.Context, root onhost.Root, dataDir string) (renewal.Accounts, error) {
		return renewal.ReadAccounts(root.Path(rawformat.DefaultDirs(dataDir).Database()))
	})
}

// readings has the accounts that a command has read, by host.
type readings struct {
	sync.Mutex
	byHost map[string]renewal.Accounts
}

// ReadOnce returns the accounts in the data of a host's member, which may be running. All tasks of a command get the same
// reading, so that all hosts get the users that the plan has shown.
func ReadOnce(ctx context.Context, l engine.Look, host string) (a renewal.Accounts, err error) {
	all := memo.Shared[readings](l.Kept)
	all.Lock()
	defer all.Unlock()
	if a, isRead := all.byHost[host]; isRead {
		return a, nil
	}
	r, err := l.At(ctx, host)
	if err != nil {
		return a, err
	}
	tool, err := onhost.Find(ctx, r)
	if err != nil {
		return a, err
	}
	if err := tool.Ask(ctx, r, verb, l.Cluster.On(host).DataDir, &a); err != nil {
		return a, err
	}
	if all.byHost == nil {
		all.byHost = map[string]renewal.Accounts{}
	}
	all.byHost[host] = a
	return a, nil
}
