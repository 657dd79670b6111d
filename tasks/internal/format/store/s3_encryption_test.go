package store_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// serveEncrypted imitates a bucket whose policy demands an algorithm and a key. Like Amazon S3, it refuses these
// headers on requests that create no object. It knows no aws:kms:dsse, and all its objects have this size.
func serveEncrypted(t *testing.T, demanded string, size int) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the client reports a broken request
		refuse := func(status int, code string) {
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>No.</Message></Error>", code)
		}
		sent := r.Header.Get("X-Amz-Server-Side-Encryption") + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
		creates := (r.Method == http.MethodPut || r.Method == http.MethodPost) && !r.URL.Query().Has("uploadId")
		switch {
		case sent == "aws:kms:dsse":
			refuse(http.StatusNotImplemented, "NotImplemented")
		case !creates && sent != "":
			refuse(http.StatusBadRequest, "InvalidArgument")
		case creates && sent != demanded, r.Method == http.MethodGet:
			refuse(http.StatusForbidden, "AccessDenied")
		case r.Method == http.MethodHead:
			w.Header().Set("Content-Length", fmt.Sprint(size))
			w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		case r.Method == http.MethodPost:
			fmt.Fprint(w, "<Result><Bucket>backups</Bucket><UploadId>1</UploadId></Result>")
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestServerSideEncryption(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	for _, size := range []int{100, 16*mib + 1} {
		file := content(make([]byte, size))
		for _, c := range []struct{ demanded, algorithm, key, want string }{
			{"", "", "", "<nil>"},
			{"AES256", "AES256", "", "<nil>"},
			{"aws:kms" + "alias/etcd", "aws:kms", "alias/etcd", "<nil>"},
			{"AES256", "", "", `set server_side_encryption = "AES256"`},
			{"aws:kms" + "alias/etcd", "aws:kms", "", `policy allows server_side_encryption = "aws:kms" without kms_key_id`},
			{"", "aws:kms:dsse", "", `storage supports server_side_encryption = "aws:kms:dsse"`},
		} {
			w := open(t, engine.BackupPlace{Name: "remote", S3: &engine.S3{
				Bucket: "backups", Endpoint: serveEncrypted(t, c.demanded, size), Region: "r", ServerSideEncryption: c.algorithm, KMSKeyID: c.key,
			}})
			if err := w.Write(t.Context(), "demo/file", file); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%d bytes, %+v: got %v", size, c, err)
			}
			if _, err := w.List(t.Context(), ""); err == nil || strings.Contains(err.Error(), "encryption") {
				t.Errorf("a denied list: got %v, want only advice on permissions", err)
			}
		}
	}
}
