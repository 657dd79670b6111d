// Package accounts decides who can log in to a restored cluster, from the snapshot, the old cluster and the inventory.
// It must not change anything: package renewal makes the edits. Begin reading at Job.Decide.
package accounts

import (
	"fmt"
	"slices"

	"golang.org/x/crypto/bcrypt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
)

// Summary is what decides about the access to one copy of the data. It has no secret.
type Summary struct {
	IsEnabled bool     `json:"enabled" play:"enabled"`
	Users     []string `json:"users" play:"users"`
	// LoginProblem says why the data refuses the inventory's credentials; "" if it does not, or if that is not known.
	LoginProblem string   `json:"login_problem,omitempty" play:"login_problem"`
	Mismatch     Mismatch `json:"mismatch,omitzero" play:"mismatch"`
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
	default:
		stored := a.FindUser(user)
		s.Mismatch = Mismatch{
			HasOtherPassword: bcrypt.CompareHashAndPassword(stored.GetPassword(), []byte(password)) != nil,
			LacksRole:        !slices.Contains(stored.GetRoles(), renewal.Root),
		}
		s.LoginProblem = s.Mismatch.describe(user)
	}
	return s
}

// Mismatch is how a user in the data differs from the inventory's.
type Mismatch struct {
	HasOtherPassword bool `json:"differs,omitempty" play:"other_password"`
	LacksRole        bool `json:"lacks_root,omitempty" play:"lacks_root"`
}

// describe returns the Summary.LoginProblem.
func (m Mismatch) describe(user string) string {
	switch {
	case m.HasOtherPassword && m.LacksRole:
		return fmt.Sprintf("user %s has a different password in the snapshot, and lacks the role root", user)
	case m.HasOtherPassword:
		return fmt.Sprintf("user %s has a different password in the snapshot", user)
	case m.LacksRole:
		return fmt.Sprintf("user %s lacks the role root in the snapshot", user)
	}
	return ""
}
