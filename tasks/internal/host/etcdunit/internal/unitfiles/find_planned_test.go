package unitfiles

import (
	"context"
	"io/fs"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

const ownUnitFile = "/etc/systemd/system/etcd.service"

// rewrittenUnit is a host in a plan. Its only file is a unit file whose content is known only during the run.
type rewrittenUnit struct{ conn.Reader }

func (rewrittenUnit) ReadDir(context.Context, string) ([]conn.Info, error) {
	return nil, fs.ErrNotExist
}

func (rewrittenUnit) ReadFile(_ context.Context, path string) ([]byte, error) {
	if path == ownUnitFile {
		return nil, engine.ErrImagined
	}
	return nil, fs.ErrNotExist
}

// Without the file, the rest of the plan would take the host for one that has no unit.
func TestFindKeepsUnitFileThatPlanRewrites(t *testing.T) {
	files, err := Find(t.Context(), rewrittenUnit{}, conn.Unit{FragmentPath: ownUnitFile, Planned: true}, "etcd.service")
	if err != nil || !slices.Equal(files, []string{ownUnitFile}) {
		t.Errorf("got %q, %v", files, err)
	}
}
