package store_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/s3test"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// gateway has one object, whatever is uploaded, and never sends Content-Length or a checksum.
type gateway struct {
	object    []byte
	breaks    atomic.Bool // the next download ends after half of the object
	isRemoved atomic.Bool
}

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // the client reports a broken upload
	w.Header().Set("ETag", `"1"`)
	w.Header().Set("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
	if r.Method == http.MethodDelete {
		g.isRemoved.Store(true)
		w.WriteHeader(http.StatusNoContent)
	}
	if r.Method != http.MethodGet {
		return
	}
	from := 0
	if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &from); err == nil {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, len(g.object)-1, len(g.object)))
		w.WriteHeader(http.StatusPartialContent)
	}
	rest := g.object[from:]
	breaks := g.breaks.Swap(false)
	if breaks {
		rest = rest[:len(rest)/2]
	}
	_, _ = w.Write(rest) // the client reports a broken download
	w.(http.Flusher).Flush()
	if breaks {
		panic(http.ErrAbortHandler)
	}
}

func (g *gateway) open(t *testing.T) store.Writer {
	server := httptest.NewServer(g)
	t.Cleanup(server.Close)
	for _, v := range s3test.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	w := open(t, (&s3test.Server{URL: server.URL}).Place("remote"))
	store.SetPatience(w, 100*time.Millisecond)
	return w
}

func TestS3ReadWithoutLength(t *testing.T) {
	for _, size := range []int{0, 2, 100_000} {
		g := &gateway{object: noise(1, size)}
		g.breaks.Store(size > 2)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if got := read(ctx, t, g.open(t), "demo/file"); !bytes.Equal(got, g.object) {
			t.Errorf("got %d bytes, want the %d of the object", len(got), size)
		}
	}
}

func TestS3WriteWithoutLength(t *testing.T) {
	sent := noise(1, 1000)
	for _, stored := range []int{1000, 999} {
		g := &gateway{object: sent[:stored]}
		err := g.open(t).Write(t.Context(), "demo/file", content(sent))
		isCut := stored < len(sent)
		if (err != nil) != isCut || g.isRemoved.Load() != isCut {
			t.Errorf("%d bytes stored: got %v and removed = %v, want a failure and a removal only for an object that is cut", stored, err, g.isRemoved.Load())
		}
	}
}
