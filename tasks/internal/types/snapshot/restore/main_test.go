package restore_test

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot"
)

func TestMain(m *testing.M) { snaptest.Main(m, snapshot.Verbs()) }
