package swap_test

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

func TestMain(m *testing.M) { snaptest.Main(m, memberdata.Verbs()) }
