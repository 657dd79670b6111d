package files

import (
	"errors"
	"fmt"
	"os"
	"path"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// TestStepwiseIsLikeOpenat2 lets the kernel say what is right for paths of up to three names.
func TestStepwiseIsLikeOpenat2(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(os.Mkdir(dir+"/dir", 0o755), os.Chmod(dir+"/dir", os.ModeSticky|0o777), os.WriteFile(dir+"/file", nil, 0o600))
	names := []string{"dir", "file", "missing"}
	for name, target := range map[string]string{
		"root": "/", "up": "../../..", "absolute": "/dir", "outside": dir, "loop": "loop", "chain": "absolute/../file",
		"slash": "/file/", "through": "/file/..", "foreign": "/dir", "toForeign": "/dir/foreign/",
	} {
		names = append(names, name)
		err = errors.Join(err, os.Symlink(target, dir+"/"+name), os.Symlink(target, dir+"/dir/"+name))
	}
	if os.Geteuid() == 0 {
		err = errors.Join(err, os.Lchown(dir+"/dir/foreign", 65534, 65534))
	}
	if err != nil {
		t.Fatal(err)
	}
	paths := []string{"."}
	for _, a := range names {
		paths = append(paths, a)
		for _, b := range names {
			paths = append(paths, a+"/"+b, "dir/"+a+"/"+b, "up/"+a+"/"+b)
		}
	}
	compareWithKernel(t, dir, paths...)
	compareWithKernel(t, "/", "proc/self/status", "proc/mounts", "proc/self/exe", "proc/self/cwd", "proc/self/root"+dir, dir+"/outside/file")
}

func compareWithKernel(t *testing.T, dir string, paths ...string) {
	r, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if _, err := unix.Openat2(r.fd, "", &unix.OpenHow{}); isMissingCall(err) {
		conntest.Skip(t, "the kernel has no openat2")
	}
	name := func(fd int, err error) string {
		if err != nil {
			return err.Error()
		}
		defer unix.Close(fd)
		return fmt.Sprint(os.Readlink(fmt.Sprintf("/proc/self/fd/%d", fd)))
	}
	for _, p := range paths {
		for _, flags := range []int{unix.O_RDONLY, unix.O_PATH, unix.O_PATH | unix.O_NOFOLLOW, unix.O_DIRECTORY, unix.O_DIRECTORY | unix.O_NOFOLLOW} {
			fd, err := r.open("open", path.Join("/", p), flags)
			if got, want := name(openStepwise(r.fd, p, flags)), name(fd, errors.Unwrap(err)); got != want {
				t.Errorf("%s with the flags %#x: got %s, want %s", p, flags, got, want)
			}
		}
	}
}

// TestMayBePlanted holds the rule on machines whose kernel does not apply it.
func TestMayBePlanted(t *testing.T) {
	me := uint32(os.Geteuid())
	for _, c := range []struct {
		linkOwner, dirOwner, mode uint32
		want                      bool
	}{
		{me + 1, me, 0o1777, true},
		{me, me + 1, 0o1777, false},
		{me + 1, me + 1, 0o1777, false},
		{me + 1, me, 0o777, false},
		{me + 1, me, 0o1775, false},
	} {
		if got := mayBePlanted(unix.Stat_t{Uid: c.linkOwner}, unix.Stat_t{Uid: c.dirOwner, Mode: c.mode}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
