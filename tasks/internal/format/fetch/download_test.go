package fetch

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// answer answers one request in a way such as "cut". Errors of writes are left to the client to report.
func answer(c net.Conn, way string) {
	defer c.Close()
	if _, err := http.ReadRequest(bufio.NewReader(c)); err != nil {
		return
	}
	const head = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n"
	_, _ = io.WriteString(c, map[string]string{
		"good": head + "etcd", "cut": head + "et", "stall": head + "et", "slow": head,
		"503": "HTTP/1.1 503 Busy\r\n\r\n", "404": "HTTP/1.1 404 Not Found\r\n\r\n",
		"mute": "HTTP", "closed": "HTTP/1.1 200 OK\r\n",
	}[way])
	switch way {
	case "stall", "mute":
		_, _ = io.Copy(io.Discard, c)
	case "slow":
		for _, letter := range "etcd" {
			time.Sleep(stallLimit / 2)
			_, _ = io.WriteString(c, string(letter))
		}
	}
}

func TestBrokenDownloads(t *testing.T) {
	for ways, want := range map[string]string{
		"slow":              "",
		"503 cut good":      "",
		"stall mute good":   "",
		"closed good":       "",
		"404 good":          "answered 404",
		"503 503 503 good":  "answered 503 Busy (tried 3 times)",
		"cut cut cut":       "@mirror/etcd was cut off after 2 bytes",
		"stall stall stall": "stalled after 2 bytes: no data arrived for 20s",
	} {
		dir := t.TempDir()
		t.Setenv("TMPDIR", dir)
		synctest.Test(t, func(t *testing.T) {
			rest := strings.Fields(ways)
			transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go answer(server, rest[0])
				rest = rest[1:]
				return client, nil
			}}
			f, err := Get(t.Context(), &http.Client{Transport: transport}, "http://ada:hunter2@mirror/etcd", func(int64, int64) {})
			content, _ := os.ReadFile(f.Path) // there is no file after an error
			f.Remove()
			switch {
			case want == "" && string(content) != "etcd":
				t.Errorf("%s: got %q, %v; want the file", ways, content, err)
			case want != "" && (err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")):
				t.Errorf("%s: got %v, want %q without the password", ways, err, want)
			}
		})
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s: got the temporary files %v, %v", ways, left, err)
		}
	}
}
