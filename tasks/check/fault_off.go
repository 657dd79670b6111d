//go:build !faultinject

package check

import (
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// record is where a test build saves the facts of a check.
func record(facts.Facts) {}
