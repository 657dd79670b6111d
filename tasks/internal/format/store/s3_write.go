package store

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/engine/conn"
)

const (
	// smallestPart is the size of the parts of a file, in bytes, unless it would have too many. Parts are
	// sent directly from the file, so they take no memory.
	smallestPart = 16 << 20
	maxParts     = 10_000
	parallel     = 3 // parts sent at a time
)

var sha256Header = minio.ChecksumSHA256.KeyCapitalized()

// Write sends a small file in one request, and a large one in parts. The storage compares each request
// with the SHA-256 that was signed with it. One that refuses the headers x-amz-checksum-* gets Content-MD5.
func (b *bucket) Write(ctx context.Context, name string, c Content) error {
	if err := checkName(name); err != nil {
		return b.explain(err)
	}
	if c.Progress == nil {
		c.Progress = func(int64) {}
	}
	write := b.writeWhole
	if c.Size > smallestPart {
		write = b.writeParts
	}
	err := write(ctx, b.key(name), c)
	if mayRefuseSums(err) && !b.withoutSums.Swap(true) {
		if again := write(ctx, b.key(name), c); mayRefuseSums(again) {
			b.withoutSums.Store(false) // they were not the cause
		} else {
			err = again
		}
	}
	return b.explain(err)
}

// mayRefuseSums reports whether the headers x-amz-checksum-* can be the cause of an error. Storages have no
// common code for that.
func mayRefuseSums(err error) bool {
	status := answerOf(err).StatusCode
	return (status == http.StatusBadRequest || status == http.StatusNotImplemented) && !isDamaged(err) && !isTemporary(err) && !hasExpired(err)
}

// sumMD5 returns the value of Content-MD5.
func sumMD5(content *io.SectionReader) (string, error) {
	h := md5.New()
	_, err := io.Copy(h, io.NewSectionReader(content, 0, content.Size()))
	return base64.StdEncoding.EncodeToString(h.Sum(nil)), err
}

func (b *bucket) writeWhole(ctx context.Context, key string, c Content) (err error) {
	h := sha256.New()
	if err := c.hash(h, 0, c.Size); err != nil {
		return err
	}
	if err := c.check(h); err != nil {
		return err
	}
	encoded := base64.StdEncoding.EncodeToString(h.Sum(nil))
	options := minio.PutObjectOptions{UserMetadata: map[string]string{sha256Header: encoded}, DisableContentSha256: true, ServerSideEncryption: b.encryption()}
	contentMD5 := ""
	if b.withoutSums.Load() {
		options.UserMetadata = nil
		if contentMD5, err = sumMD5(c.section(0, c.Size)); err != nil {
			return err
		}
	}
	err = b.retry(ctx, b.moveFor, func(ctx context.Context) error {
		if _, err := b.client.PutObject(ctx, b.place.S3.Bucket, key, c.section(0, c.Size), c.Size, contentMD5, c.SHA256, options); err != nil {
			return uploadError{err}
		}
		return b.checkStored(ctx, key, c.Size, encoded)
	})
	if err == nil {
		c.Progress(c.Size)
	}
	return err
}

// writeParts goes on with the upload that an interrupted call has left, if there is one.
func (b *bucket) writeParts(ctx context.Context, key string, c Content) error {
	var id string
	var have map[int]minio.ObjectPart
	err := b.retry(ctx, b.moveFor, func(ctx context.Context) (err error) {
		id, have, err = b.begin(ctx, key)
		return err
	})
	if err != nil {
		return err
	}
	size := partSize(c.Size)
	parts := make([]minio.CompletePart, (c.Size+size-1)/size)
	var mu sync.Mutex
	var total int64
	stored := func(length int64) {
		mu.Lock()
		defer mu.Unlock()
		total += length
		c.Progress(total)
	}
	group, sending := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	whole, sums := sha256.New(), sha256.New()
	for i := range parts {
		from := int64(i) * size
		length := min(size, c.Size-from)
		one := sha256.New()
		if err = c.hash(io.MultiWriter(whole, one), from, length); err != nil || sending.Err() != nil {
			break
		}
		sum := one.Sum(nil)
		sums.Write(sum)
		p := &parts[i]
		*p = minio.CompletePart{PartNumber: i + 1, ChecksumSHA256: base64.StdEncoding.EncodeToString(sum)}
		if old, ok := have[i+1]; ok && old.Size == length && isSame(old, p.ChecksumSHA256, c.section(from, length)) {
			p.ETag = old.ETag
			stored(length)
			continue
		}
		group.Go(func() error {
			err := b.sendPart(sending, key, id, p, hex.EncodeToString(sum), c.section(from, length))
			if err == nil {
				stored(length)
			}
			return err
		})
	}
	if err := cmp.Or(err, group.Wait(), context.Cause(ctx)); err != nil {
		return err
	}
	if err := c.check(whole); err != nil {
		return err
	}
	if b.withoutSums.Load() {
		for i := range parts {
			parts[i].ChecksumSHA256 = ""
		}
	}
	return b.complete(ctx, key, id, parts, c.Size, base64.StdEncoding.EncodeToString(sums.Sum(nil)))
}

func (c Content) section(from, length int64) *io.SectionReader {
	return io.NewSectionReader(c.From, from, length)
}

func partSize(size int64) int64 {
	return max(smallestPart, (size+maxParts-1)/maxParts)
}

// hash writes a section to h.
func (c Content) hash(h io.Writer, from, length int64) error {
	n, err := io.Copy(h, c.section(from, length))
	if err == nil && n < length {
		return fmt.Errorf("the file to store has %d bytes, expected %d", from+n, c.Size)
	}
	return err
}

// check compares the hash of the whole content with the expected one.
func (c Content) check(h hash.Hash) error {
	if got := hex.EncodeToString(h.Sum(nil)); got != c.SHA256 {
		return fmt.Errorf("the file to store has SHA-256 %s, expected %s", got, c.SHA256)
	}
	return nil
}

// begin returns the newest unfinished upload of the object and its parts, or starts one.
func (b *bucket) begin(ctx context.Context, key string) (id string, have map[int]minio.ObjectPart, err error) {
	uploads, err := b.uploads(ctx, key)
	if err != nil {
		return "", nil, err
	}
	uploads = slices.DeleteFunc(uploads, func(u minio.ObjectMultipartInfo) bool { return u.Key != key })
	if len(uploads) == 0 {
		options := minio.PutObjectOptions{ServerSideEncryption: b.encryption()}
		if !b.withoutSums.Load() {
			options.UserMetadata = map[string]string{"X-Amz-Checksum-Algorithm": minio.ChecksumSHA256.String()}
		}
		id, err = b.client.NewMultipartUpload(ctx, b.place.S3.Bucket, key, options)
		if err != nil {
			return "", nil, uploadError{err}
		}
		return id, nil, nil
	}
	id = slices.MaxFunc(uploads, func(a, b minio.ObjectMultipartInfo) int {
		return cmp.Or(a.Initiated.Compare(b.Initiated), strings.Compare(a.UploadID, b.UploadID))
	}).UploadID
	have = map[int]minio.ObjectPart{}
	for after := 0; ; {
		page, err := b.client.ListObjectParts(ctx, b.place.S3.Bucket, key, id, after, 1000)
		if answerOf(err).Code == minio.AccessDenied { // a permission of its own; all parts are sent again
			return id, nil, nil
		}
		if err != nil {
			return "", nil, err
		}
		for _, p := range page.ObjectParts {
			have[p.PartNumber] = p
		}
		if !page.IsTruncated || page.NextPartNumberMarker <= after {
			return id, have, nil
		}
		after = page.NextPartNumberMarker
	}
}

// isSame reports whether a stored part has this content. A storage without SHA-256 has the MD5.
func isSame(old minio.ObjectPart, sum string, content io.Reader) bool {
	if old.ChecksumSHA256 != "" {
		return old.ChecksumSHA256 == sum
	}
	h := md5.New()
	_, err := io.Copy(h, content)
	return err == nil && strings.Trim(old.ETag, `"`) == hex.EncodeToString(h.Sum(nil))
}

func (b *bucket) sendPart(ctx context.Context, key, id string, p *minio.CompletePart, sum string, content *io.SectionReader) (err error) {
	options := minio.PutObjectPartOptions{Sha256Hex: sum, CustomHeader: http.Header{sha256Header: {p.ChecksumSHA256}}, DisableContentSha256: true}
	if b.withoutSums.Load() {
		options.CustomHeader = nil
		if options.Md5Base64, err = sumMD5(content); err != nil {
			return err
		}
	}
	return b.retry(ctx, b.moveFor, func(ctx context.Context) error {
		// What a broken request still reads is not this reader.
		body := io.NewSectionReader(content, 0, content.Size())
		got, err := b.client.PutObjectPart(ctx, b.place.S3.Bucket, key, id, p.PartNumber, body, body.Size(), options)
		if err == nil && got.ChecksumSHA256 != "" && got.ChecksumSHA256 != p.ChecksumSHA256 {
			err = errDamaged
		}
		p.ETag = got.ETag
		return err
	})
}

// complete makes an object of the parts. sum is that of their sums.
func (b *bucket) complete(ctx context.Context, key, id string, parts []minio.CompletePart, size int64, sum string) error {
	err := b.retry(ctx, b.moveFor, func(ctx context.Context) error {
		_, err := b.client.CompleteMultipartUpload(ctx, b.place.S3.Bucket, key, id, parts, minio.PutObjectOptions{})
		if answerOf(err).Code == minio.NoSuchUpload && b.checkStored(ctx, key, size, sum) == nil {
			return nil // the answer to an earlier request was lost
		}
		return err
	})
	if isNetwork(err) {
		return fmt.Errorf("%w: %w", conn.ErrOutcomeUnknown, err)
	}
	if err != nil {
		return err
	}
	if err := b.retry(ctx, b.moveFor, func(ctx context.Context) error { return b.checkStored(ctx, key, size, sum) }); err != nil {
		return err
	}
	_ = b.abort(ctx, key) // older uploads; if this fails, Remove does it
	return nil
}

// checkStored compares an object with what was sent, and removes it if it is damaged. Some storages
// do not keep the sum.
func (b *bucket) checkStored(ctx context.Context, key string, size int64, sum string) error {
	o, err := b.client.StatObject(ctx, b.place.S3.Bucket, key, minio.StatObjectOptions{Checksum: !b.withoutSums.Load()})
	if err != nil {
		return err
	}
	got, _, _ := strings.Cut(o.ChecksumSHA256, "-") // the number of parts may follow
	switch hasLength := o.Size >= 0; {              // a gateway may leave out Content-Length
	case hasLength:
	case got == sum:
		return nil
	default:
		if o.Size, err = b.measure(ctx, key); err != nil {
			return err
		}
	}
	if o.Size == size && (got == "" || got == sum || b.withoutSums.Load()) {
		return nil
	}
	err = fmt.Errorf("%w: it has %d bytes with checksum %q, expected %d bytes with %q", errDamaged, o.Size, got, size, sum)
	if removed := b.client.RemoveObject(ctx, b.place.S3.Bucket, key, minio.RemoveObjectOptions{}); removed != nil {
		err = fmt.Errorf("%w; it could not be removed: %s", err, causeOf(removed))
	}
	return err
}
