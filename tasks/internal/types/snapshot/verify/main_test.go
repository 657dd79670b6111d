package verify_test

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/verify"
)

func TestMain(m *testing.M) { snaptest.Main(m, verify.Verbs()) }
