//go:build !companion

package snaptest

import (
	"context"
	"testing"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// ObserveData reads a data directory, and fails the test if it cannot.
func ObserveData(t *testing.T, dir string) memberdata.Observation {
	t.Helper()
	h, err := ReadDataDir(t.Context(), onhost.Root(""), memberdata.Request{DataDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// ReadDataDir returns the observation of memberdata.Read.
func ReadDataDir(ctx context.Context, root onhost.Root, q memberdata.Request) (memberdata.Observation, error) {
	a, err := memberdata.Read(ctx, root, q)
	return a.Observation, err
}
