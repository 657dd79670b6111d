package undo_test

import (
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/undo"
)

func TestMain(m *testing.M) {
	snaptest.Main(m, slices.Concat(memberdata.Verbs(), salvage.Verbs(), undo.Verbs()))
}
