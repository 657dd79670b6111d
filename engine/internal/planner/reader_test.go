package planner

import (
	"context"
	"errors"
	"io/fs"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// diskHost answers every path with the path itself.
type diskHost struct{ conn.Reader }

func (diskHost) ReadFile(_ context.Context, path string) ([]byte, error) { return []byte(path), nil }

func (diskHost) Stat(_ context.Context, path string) (conn.Info, error) {
	return conn.Info{Path: path, Size: 7}, nil
}

func (diskHost) ReadDir(_ context.Context, path string) ([]conn.Info, error) {
	if path == "/none" {
		return nil, fs.ErrNotExist
	}
	return []conn.Info{{Path: path + "/a"}, {Path: path + "/b"}}, nil
}

func (diskHost) Unit(_ context.Context, name string) (conn.Unit, error) {
	return conn.Unit{Name: name, ActiveState: "failed", SubState: "failed"}, nil
}

func (diskHost) Query(context.Context, conn.Command) (conn.Result, error) { return conn.Result{}, nil }

func TestOverlay(t *testing.T) {
	ctx := context.Background()
	w := &world.World{}
	h := w.Host("a")
	r := planReader{Reader: diskHost{}, host: h}
	if _, err := r.Query(ctx, conn.Command{Argv: []string{"x"}}); err != nil {
		t.Errorf("untouched host: %v", err)
	}
	h.Move("/data", "/data.old")
	h.Write("/etc/unit", []byte("text"))
	h.Write("/etc/blind", nil)
	h.Remove("/etc/a")
	h.Units["u"] = "started"
	for path, wanted := range map[string]string{
		"/other": "/other", "/data.old": "/data", "/data.old/x": "/data/x", "/data": "missing", "/data/x": "missing",
		"/etc/unit": "text", "/etc/blind": "unknown", "/etc/a": "missing",
	} {
		data, err := r.ReadFile(ctx, path)
		got := string(data)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			got = "missing"
		case errors.Is(err, engine.ErrImagined):
			got = "unknown"
		}
		if got != wanted {
			t.Errorf("%s: got %s, want %s", path, got, wanted)
		}
	}
	if info, err := r.Stat(ctx, "/etc/blind"); !errors.Is(err, engine.ErrImagined) || info.Path != "/etc/blind" {
		t.Errorf("stat of a file whose content is not known: got %+v, %v, want that it is there", info, err)
	}
	if info, err := r.Stat(ctx, "/data.old"); err != nil || info.Path != "/data.old" || info.Size != 7 {
		t.Errorf("stat of what was moved: got %+v, %v", info, err)
	}
	if infos, err := r.ReadDir(ctx, "/etc"); !errors.Is(err, engine.ErrImagined) {
		t.Errorf("directory with a file whose size is not known: got %+v, %v", infos, err)
	}
	h.Remove("/etc/blind")
	h.Write("/none/file", []byte("text"))
	if infos, err := r.ReadDir(ctx, "/none"); err != nil || len(infos) != 1 {
		t.Errorf("directory that is made for a file: got %+v, %v", infos, err)
	}
	infos, err := r.ReadDir(ctx, "/etc")
	if err != nil || len(infos) != 2 || infos[0].Path != "/etc/b" || infos[1].Path != "/etc/unit" {
		t.Errorf("directory with a removed and a new file: got %+v, %v", infos, err)
	}
	if infos, err = r.ReadDir(ctx, "/data.old"); err != nil || infos[0].Path != "/data.old/a" {
		t.Errorf("directory that was moved: got %+v, %v", infos, err)
	}
	// One that has failed is stopped as it is.
	for state, want := range map[string]string{"started": "active", "starting": "activating", "stopped": "failed"} {
		h.Units["u"] = state
		if u, err := r.Unit(ctx, "u"); err != nil || u.ActiveState != want {
			t.Errorf("unit that is %s: got %+v, %v, want %s", state, u, err, want)
		}
	}
	if u, err := r.Unit(ctx, "other"); err != nil || u.ActiveState != "failed" {
		t.Errorf("unit: got %+v, %v", u, err)
	}
	if _, err := r.Query(ctx, conn.Command{Argv: []string{"x"}}); !errors.Is(err, engine.ErrImagined) {
		t.Errorf("touched host: got %v", err)
	}
}

// TestPerhapsWritten: a file that is perhaps written is not known, and neither is a unit that is
// perhaps stopped.
func TestPerhapsWritten(t *testing.T) {
	with, without := &world.World{}, &world.World{}
	for _, w := range []*world.World{with, without} {
		w.Host("a").Write("/both", []byte("one"))
	}
	with.Host("a").Write("/one", []byte("one"))
	with.Host("a").Units["etcd.service"] = "stopped"
	r := planReader{host: with.Hosts["a"], inDoubt: true, without: without.Hosts["a"]}
	for path, want := range map[string]world.FileState{"/both": world.File, "/one": world.Opaque, "/none": world.Real} {
		if got, _, _ := r.lookUp(path); got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
	if !r.doubtsUnit("etcd.service") || r.doubtsUnit("other.service") {
		t.Error("the stopped unit is certain, or another one is not")
	}
}

// TestPresent: a path that a task creates exists afterwards, whatever it is, unless the task perhaps
// does not run.
func TestPresent(t *testing.T) {
	w, without := &world.World{}, &world.World{}
	w.Host("a").MarkPresent("/made")
	w.Host("a").Move("/made", "/moved")
	w.Host("a").Write("/written", nil)
	w.Host("a").MarkUnknown("/unknown")
	for path, want := range map[string]bool{"/moved": true, "/moved/below": false, "/written": true, "/unknown": false} {
		for _, doubt := range []bool{false, true} {
			r := planReader{host: w.Hosts["a"], inDoubt: doubt, without: without.Hosts["a"]}
			_, err := r.Stat(context.Background(), path)
			if !errors.Is(err, engine.ErrImagined) || errors.Is(err, engine.ErrPresent) != (want && !doubt) {
				t.Errorf("%s, in doubt %t: got %v", path, doubt, err)
			}
		}
	}
}
