package undo_test

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/datadir"
	"github.com/etcdplay/etcdplay/tasks/internal/snaptest"
)

func TestMain(m *testing.M) { snaptest.Main(m, datadir.Verbs()) }
