package snapfile

import (
	"fmt"

	"golang.org/x/crypto/bcrypt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
)

// LoginProblem says why a cluster restored from the snapshot would refuse the inventory's login; ""
// if it would not, or if that is unknown. A restore also brings back users and passwords.
func LoginProblem(c engine.Cluster, s StatusAnswer) string {
	password, err := credential.Password(c.Auth)
	switch {
	case !s.Auth || err != nil: // the task that logs in reports a password that cannot be read
	case c.Auth.Username == "" && !c.TLS.HasCertificate():
		return "the snapshot has authentication enabled, but the inventory has no user"
	case c.Auth.Username == "":
	case !s.HasUser:
		return fmt.Sprintf("the snapshot has no user %s", c.Auth.Username)
	case bcrypt.CompareHashAndPassword(s.PasswordHash, []byte(password)) != nil:
		return fmt.Sprintf("user %s has a different password in the snapshot", c.Auth.Username)
	}
	return ""
}

// StatusAnswer is the answer of the verb snapshot-status.
type StatusAnswer struct {
	dbcheck.Contents
	Database     string `json:"database,omitempty"` // its path, if the request names a data directory
	HasUser      bool   `json:"has_user,omitempty"`
	PasswordHash []byte `json:"password_hash,omitempty"` // of that user; it must not be shown or stored
}
