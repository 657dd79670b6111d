package killtest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestKillStartWithCopy: wherever a start is killed whose history cannot be compared, it leaves exactly one copy
// of the member's data, and purge removes that.
func TestKillStartWithCopy(t *testing.T) {
	t.Parallel()
	onEndings(t, func(t *testing.T, aborts bool) {
		s := newScenario(t)
		s.args = []string{"start-member", "--var", "hosts=demo-etcd-2"}
		s.target, s.size, s.least, s.aborts = "demo-etcd-2", 3, 10, aborts
		s.prepare = func(s *scenario) {
			s.applyFault("stopped")
			s.renameServingWALs("wal", "hidden")
		}
		s.more = func(s *scenario) []string {
			s.renameServingWALs("hidden", "wal")
			complete := s.listCopies("member/snap/db")
			for _, dir := range s.listCopies("") {
				run := filepath.Base(dir)[len("etcd.before-start-"):]
				if code, out := s.etcdplay(nil, "purge", "--yes", run); code != 0 {
					t.Errorf("purge: exit code %d\n%s", code, out)
				}
			}
			return []string{fmt.Sprintf("copies: %d, after purge: %d", len(complete), len(s.listCopies("")))}
		}
		s.want = []string{"copies: 1, after purge: 0"}
		s.killAtPoints()
	})
}

// renameServingWALs does not disturb the members, which have their files open.
func (s *scenario) renameServingWALs(from, to string) {
	for _, host := range []string{"demo-etcd-1", "demo-etcd-3"} {
		member := filepath.Join(s.box.HostRoot(host), "var/lib/etcd/member")
		if err := os.Rename(filepath.Join(member, from), filepath.Join(member, to)); err != nil {
			s.t.Fatal(err)
		}
	}
}

// listCopies returns a file of each copy on the target.
func (s *scenario) listCopies(file string) []string {
	found, err := filepath.Glob(filepath.Join(s.box.HostRoot(s.target), "var/lib/etcd.before-start-*", file))
	if err != nil {
		s.t.Fatal(err)
	}
	return found
}
