package storedversion

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// slowFile is a file of a host that is far away: several commits come between two reads.
type slowFile struct{ io.ReaderAt }

func (f slowFile) ReadAt(p []byte, offset int64) (int, error) {
	time.Sleep(time.Millisecond)
	return f.ReaderAt.ReadAt(p, offset)
}

// TestReadWhileWritten reads a database that is written all the time, so that pages are used
// again at once. Each commit changes all members; if the file is slow, they stay as they are.
func TestReadWhileWritten(t *testing.T) {
	for _, c := range []struct {
		members, pageSize int
		slow              bool
	}{{3, 4096, false}, {200, 4096, false}, {3, 16384, false}, {200, 65536, false}, {3, 4096, true}, {200, 4096, true}} {
		t.Run(fmt.Sprintf("%d members, pages of %d bytes, slow %t", c.members, c.pageSize, c.slow), func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "db")
			db, err := bbolt.Open(file, 0o600, &bbolt.Options{PageSize: c.pageSize, NoSync: true, NoFreelistSync: true})
			if err != nil {
				t.Fatal(err)
			}
			round := 0
			write := func() error {
				round++
				return db.Update(func(tx *bbolt.Tx) error {
					for bucket, n := range map[string]int{"key": round % 500, "meta": 1, "lease": 1, "members": c.members} {
						b, err := tx.CreateBucketIfNotExists([]byte(bucket))
						if err != nil {
							return err
						}
						if bucket == "members" && c.slow && round > 1 {
							continue
						}
						for i := range n {
							if err := b.Put(fmt.Appendf(nil, "%016x", i), fmt.Appendf(nil, "%040d", round)); err != nil {
								return err
							}
						}
					}
					return nil
				})
			}
			if err := write(); err != nil {
				t.Fatal(err)
			}
			stop, ended := make(chan struct{}), make(chan error)
			go func() {
				for {
					select {
					case <-stop:
						ended <- db.Close()
						return
					default:
						if err := write(); err != nil {
							ended <- err
							return
						}
					}
				}
			}()
			opened, err := os.Open(file)
			if err != nil {
				t.Fatal(err)
			}
			defer opened.Close()
			f, good, reads := io.ReaderAt(opened), 0, 100
			if c.slow {
				f, reads = slowFile{f}, 5
			}
			for range reads {
				read, err := readBuckets(f, "members", "members_removed", "meta/none")
				if errors.Is(err, rawformat.ErrMoved) {
					continue // it is written much faster than by etcd
				}
				if err != nil {
					t.Fatal(err)
				}
				good++
				first := string(read["members"][fmt.Sprintf("%016x", 0)])
				if len(read["members"]) != c.members || len(first) != 40 {
					t.Fatalf("got %d members, the first with %q", len(read["members"]), first)
				}
				for id, text := range read["members"] {
					if string(text) != first {
						t.Fatalf("member %s is of commit %s, and the first of %s", id, text, first)
					}
				}
			}
			close(stop)
			if err := <-ended; err != nil {
				t.Fatal(err)
			}
			if read, err := readBuckets(f, "members"); err != nil || len(read["members"]) != c.members {
				t.Errorf("at rest: got %d members, %v", len(read["members"]), err)
			}
			t.Logf("%d of %d reads during %d commits", good, reads, round)
			if c.slow && good < reads {
				t.Errorf("only %d of %d reads have a result", good, reads)
			}
		})
	}
}

func TestNoDatabase(t *testing.T) {
	for name, content := range map[string][]byte{"empty": nil, "zeros": make([]byte, 1<<16), "text": []byte(fmt.Sprintf("%70000d", 1))} {
		file := filepath.Join(t.TempDir(), "db")
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if got, err := readBuckets(f, "members"); err == nil {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
