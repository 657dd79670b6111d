package snapfile

import (
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
)

// StatusAnswer is the answer of the verb snapshot-status.
type StatusAnswer struct {
	dbcheck.Contents
	Database string           `json:"database,omitempty"` // its path, if the request names a data directory
	Accounts renewal.Accounts `json:"accounts"`
}
