package file_test

import (
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/file"
)

func TestStatModeAndGroup(t *testing.T) {
	here, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	group := strconv.Itoa(os.Getgid())
	if named, err := user.LookupGroupId(group); err == nil {
		group = named.Name
	}
	dir := t.TempDir()
	write(t, dir+"/f", "data", 0o640)
	if err := os.Chmod(dir, 0o750|fs.ModeSticky); err != nil {
		t.Fatal(err)
	}
	typ := file.Stat()
	for path, want := range map[string][2]string{dir: {"1750", group}, dir + "/f": {"0640", group}, dir + "/none": {}} {
		args := enginetest.Args(typ, arguments{"path": str(path)})
		state, err := typ.Observe(t.Context(), engine.Look{Host: here}, args)
		if err != nil {
			t.Fatal(err)
		}
		r := typ.Report(args, state)
		got := [2]string{r.GetAttr("mode").AsString(), r.GetAttr("group").AsString()}
		if got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
