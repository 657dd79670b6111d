package file

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// countedSource is a file that is longer than the window.
type countedSource struct {
	content       []byte
	err           error // follows the content
	opens, closes atomic.Int32
	all           sharedSources
}

func newCountedSource() *countedSource {
	s := &countedSource{content: make([]byte, 2*sourceWindow+5), err: io.EOF}
	rand.NewChaCha8([32]byte{}).Read(s.content)
	return s
}

func (s *countedSource) Close() error {
	s.closes.Add(1)
	return nil
}

func (s *countedSource) join(ctx context.Context) io.ReadCloser {
	return s.all.join(ctx, "file", int64(len(s.content)), func(_ context.Context, offset int64) (io.ReadCloser, error) {
		s.opens.Add(1)
		return struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(s.content[offset:]), iotest.ErrReader(s.err)), s}, nil
	})
}

// receive pauses before each block.
func receive(r io.ReadCloser, pause func(block int) time.Duration) ([]byte, error) {
	defer r.Close()
	var got bytes.Buffer
	for block := 0; ; block++ {
		time.Sleep(pause(block))
		if _, err := io.CopyN(&got, r, sourceBlock); err != nil {
			return got.Bytes(), err
		}
	}
}

func atOnce(int) time.Duration { return 0 }

func TestSharedSource(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		third     func(block int) time.Duration
		end       error
		wantOpens int32
	}{
		"all keep pace":    {atOnce, io.EOF, 1},
		"one is slow":      {func(int) time.Duration { return time.Second }, io.EOF, 1},
		"one stalls":       {func(block int) time.Duration { return time.Duration(block/3%2) * time.Minute }, io.EOF, 2},
		"the source fails": {atOnce, io.ErrUnexpectedEOF, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newCountedSource()
			s.err = c.end
			begun := time.Now()
			readers := []io.ReadCloser{s.join(t.Context()), s.join(t.Context()), s.join(t.Context())}
			var targets sync.WaitGroup
			for i, pause := range []func(int) time.Duration{atOnce, atOnce, c.third} {
				targets.Go(func() {
					if got, err := receive(readers[i], pause); !errors.Is(err, c.end) || !bytes.Equal(got, s.content) {
						t.Errorf("%s, target %d: got %d bytes, %v", name, i, len(got), err)
					}
					if took := time.Since(begun); i < 2 && took >= time.Minute {
						t.Errorf("%s: target %d has waited for %v", name, i, took)
					}
				})
			}
			targets.Wait()
			synctest.Wait()
			if s.opens.Load() != c.wantOpens || s.closes.Load() != c.wantOpens {
				t.Errorf("%s: opened %d times and closed %d times, want %d", name, s.opens.Load(), s.closes.Load(), c.wantOpens)
			}
		})
	}
}

func TestSharedSourceOutlastsItsFirstTarget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newCountedSource()
		ctx, cancel := context.WithCancel(t.Context())
		first, second := s.join(ctx), s.join(t.Context())
		if _, err := first.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		cancel()
		first.Close()
		for _, r := range []func() io.ReadCloser{func() io.ReadCloser { return second }, func() io.ReadCloser { return s.join(t.Context()) }} {
			if got, err := receive(r(), atOnce); err != io.EOF || !bytes.Equal(got, s.content) {
				t.Errorf("got %d bytes, %v", len(got), err)
			}
		}
		if got := s.opens.Load(); got != 2 {
			t.Errorf("opened %d times, want once for the first two targets, and once for the later one", got)
		}
	})
}

func TestSharedSourceIsClosedDuringARead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var all sharedSources
		slow, source := io.Pipe()
		r := all.join(t.Context(), "file", sourceWindow, func(context.Context, int64) (io.ReadCloser, error) { return slow, nil })
		failed := make(chan error, 1)
		go func() {
			_, err := r.Read(make([]byte, 1))
			failed <- err
		}()
		synctest.Wait()
		r.Close()
		source.Write([]byte("late"))
		source.Close()
		if err := <-failed; !errors.Is(err, context.Canceled) {
			t.Errorf("the waiting read: got %v", err)
		}
		if _, err := r.Read(make([]byte, 1)); !errors.Is(err, context.Canceled) {
			t.Errorf("a later read: got %v", err)
		}
	})
}
