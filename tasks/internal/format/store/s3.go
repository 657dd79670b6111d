package store

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
)

// bucket is a place in a bucket of an S3 storage.
type bucket struct {
	place  engine.BackupPlace
	client minio.Core
	login  *credentials.Credentials
	http   *http.Transport
	say    func(format string, args ...any)

	// How long to go on trying if the storage does not answer, or is not able to: to find out what
	// it has, and to move a file.
	askFor, moveFor time.Duration
	silence         time.Duration // how long a connection may transfer nothing

	busyUntil atomic.Int64 // the time in the storage's last Retry-After, in Unix nanoseconds
	// withoutSums is set once the storage has refused the headers x-amz-checksum-*.
	withoutSums atomic.Bool
}

const (
	askFor  = 20 * time.Second
	moveFor = 5 * time.Minute

	// Some storages need that long to join the parts of a large object.
	silence = 2 * time.Minute
)

func openBucket(l engine.Look, p engine.BackupPlace) (*bucket, error) {
	b := &bucket{place: p, say: l.Say, login: logIn(p.S3), askFor: askFor, moveFor: moveFor, silence: silence}
	if b.say == nil {
		b.say = func(string, ...any) {}
	}
	endpoint := &url.URL{Scheme: "https", Host: "s3.amazonaws.com"} // the client adds the region
	if p.S3.Endpoint != "" {
		var err error
		if endpoint, err = url.Parse(p.S3.Endpoint); err != nil || endpoint.Host == "" || endpoint.Scheme != "http" && endpoint.Scheme != "https" {
			return nil, b.explain(fmt.Errorf("endpoint %q is not a URL such as https://s3.example.net:9000", p.S3.Endpoint))
		}
	}
	authorities, err := readAuthorities(p.S3.CAFile)
	if err != nil {
		return nil, b.explain(err)
	}
	b.http = &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: b.dial, TLSClientConfig: &tls.Config{RootCAs: authorities, MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout: 20 * time.Second, IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: parallel + 1,
		WriteBufferSize: 64 << 10, DisableCompression: true,
	}
	style := minio.BucketLookupAuto
	if p.S3.PathStyle != nil {
		if style = minio.BucketLookupDNS; *p.S3.PathStyle {
			style = minio.BucketLookupPath
		}
	}
	core, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds: b.login, Secure: endpoint.Scheme == "https", Transport: b, Region: p.S3.Region, BucketLookup: style,
		MaxRetries: 1, // retry does that
	})
	if err != nil {
		return nil, b.explain(err)
	}
	b.client = *core
	return b, nil
}

// readAuthorities returns the certificates of a file, or nil for those of the system.
func readAuthorities(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	roots, err := pki.ReadChain("ca_file", file)
	return roots.Pool(), err
}

// dial makes a connection that fails when it transfers nothing for a while.
func (b *bucket) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: 10 * time.Second}
	c, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &watched{Conn: c, silence: b.silence}, nil
}

// watched is a connection whose deadline moves with each transfer.
type watched struct {
	net.Conn
	silence time.Duration
	moved   atomic.Int64 // when the deadline was last moved, in Unix seconds
}

func (w *watched) moveDeadline() error {
	now := time.Now()
	if w.moved.Swap(now.Unix()) == now.Unix() {
		return nil
	}
	return w.SetDeadline(now.Add(w.silence))
}

func (w *watched) Read(b []byte) (int, error) {
	if err := w.moveDeadline(); err != nil {
		return 0, err
	}
	return w.Conn.Read(b)
}

func (w *watched) Write(b []byte) (int, error) {
	if err := w.moveDeadline(); err != nil {
		return 0, err
	}
	return w.Conn.Write(b)
}

func (b *bucket) key(name string) string { return path.Join(b.place.S3.Prefix, name) }

func (b *bucket) Close() error {
	b.http.CloseIdleConnections()
	return nil
}

func (b *bucket) List(ctx context.Context, prefix string) ([]File, error) {
	return b.list(ctx, prefix, func(ctx context.Context, before string) (files []File, err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		// A folder may have others below it, which are not ours.
		options := minio.ListObjectsOptions{Prefix: before + prefix, Recursive: !strings.Contains(prefix, "/")}
		for o := range b.client.ListObjectsIter(ctx, b.place.S3.Bucket, options) {
			if o.Err != nil {
				return nil, o.Err
			}
			files = append(files, File{Name: o.Key, Size: o.Size, Changed: o.LastModified, Archived: o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"})
		}
		return files, ctx.Err() // between two pages, the client ends the list without an error
	})
}

// Unfinished asks for uploads. Some storages, such as MinIO, list them by the whole name only: they
// remove old ones by themselves.
func (b *bucket) Unfinished(ctx context.Context, prefix string) ([]File, error) {
	return b.list(ctx, prefix, func(ctx context.Context, before string) (files []File, err error) {
		uploads, err := b.uploads(ctx, before+prefix)
		for _, u := range uploads {
			files = append(files, File{Name: u.Key, Size: u.Size, Changed: u.Initiated})
		}
		return slices.CompactFunc(files, func(a, b File) bool { return a.Name == b.Name }), err
	})
}

// list returns what ask returns, without the prefix of the place, and without what is not ours.
func (b *bucket) list(ctx context.Context, prefix string, ask func(ctx context.Context, before string) ([]File, error)) ([]File, error) {
	before := ""
	if b.place.S3.Prefix != "" {
		before = b.place.S3.Prefix + "/"
	}
	var files []File
	err := b.retry(ctx, b.askFor, func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		files, err = ask(ctx, before)
		return err
	})
	if err != nil {
		return nil, b.explain(err)
	}
	files = slices.DeleteFunc(files, func(f File) bool { return checkName(strings.TrimPrefix(f.Name, before)) != nil })
	for i := range files {
		files[i].Name = strings.TrimPrefix(files[i].Name, before)
	}
	slices.SortStableFunc(files, func(a, b File) int { return strings.Compare(a.Name, b.Name) })
	return files, nil
}

// uploads returns the unfinished uploads of objects whose names begin with prefix: none if the storage
// cannot list them, or does not allow it. That is a permission of its own.
func (b *bucket) uploads(ctx context.Context, prefix string) (all []minio.ObjectMultipartInfo, err error) {
	for key, id := "", ""; ; {
		page, err := b.client.ListMultipartUploads(ctx, b.place.S3.Bucket, prefix, key, id, "", 1000)
		if r := answerOf(err); r.StatusCode == http.StatusNotImplemented || r.Code == minio.AccessDenied {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		all = append(all, page.Uploads...)
		if !page.IsTruncated || page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			return all, nil
		}
		key, id = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return b.explain(err)
	}
	key := b.key(name)
	return b.explain(b.retry(ctx, b.moveFor, func(ctx context.Context) error {
		return errors.Join(b.client.RemoveObject(ctx, b.place.S3.Bucket, key, minio.RemoveObjectOptions{}), b.abort(ctx, key))
	}))
}

// abort removes the parts of unfinished uploads of an object, as far as the storage allows that.
func (b *bucket) abort(ctx context.Context, key string) error {
	uploads, err := b.uploads(ctx, key)
	for _, u := range uploads {
		if u.Key != key {
			continue
		}
		e := b.client.AbortMultipartUpload(ctx, b.place.S3.Bucket, key, u.UploadID)
		if code := answerOf(e).Code; code != minio.NoSuchUpload && code != minio.AccessDenied {
			err = errors.Join(err, e)
		}
	}
	return err
}
