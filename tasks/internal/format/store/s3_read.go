package store

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/minio/minio-go/v7"
)

// object reads an object. When the connection breaks, it goes on where it was.
type object struct {
	ctx    context.Context
	cancel context.CancelFunc
	b      *bucket
	key    string

	body io.ReadCloser // nil after an error
	at   int64
	size int64 // negative until the end is reached, if the answer has no Content-Length
	etag string
}

func (b *bucket) Read(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, b.explain(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	o := &object{ctx: ctx, cancel: cancel, b: b, key: b.key(name)}
	if err := b.retry(ctx, b.askFor, o.open); err != nil {
		cancel()
		return nil, b.explain(err)
	}
	return o, nil
}

// open requests the object from where it was read to.
func (o *object) open(context.Context) error {
	options := minio.GetObjectOptions{}
	if o.at > 0 {
		if err := options.SetRange(o.at, 0); err != nil {
			return err
		}
	}
	if o.etag != "" {
		if err := options.SetMatchETag(o.etag); err != nil {
			return err
		}
	}
	body, info, header, err := o.b.client.GetObject(o.ctx, o.b.place.S3.Bucket, o.key, options)
	if answerOf(err).Code == minio.PreconditionFailed {
		return errors.New("the object was replaced while it was read; read it again")
	}
	if err != nil {
		return err
	}
	if o.at > 0 && (info.ETag != o.etag || header.Get("Content-Range") == "") {
		body.Close()
		return errors.New("the connection broke, and the storage cannot resume the download; read it again")
	}
	if o.at == 0 {
		o.size, o.etag = info.Size, info.ETag
	}
	o.body = body
	return nil
}

func (o *object) Read(p []byte) (int, error) {
	for failed := 0; ; {
		if o.at == o.size {
			return 0, io.EOF
		}
		if err := o.ctx.Err(); err != nil {
			return 0, o.b.explain(err)
		}
		if o.body == nil {
			if err := o.b.retry(o.ctx, o.b.moveFor, o.open); err != nil {
				return 0, o.b.explain(err)
			}
		}
		n, err := o.body.Read(p)
		o.at += int64(n)
		if err == io.EOF && o.size < 0 { // a chunked answer that is cut short ends with another error
			o.size = o.at
		}
		if err == io.EOF && o.at < o.size {
			err = io.ErrUnexpectedEOF
		}
		if err != nil && err != io.EOF {
			o.body.Close()
			o.body = nil
		}
		if n > 0 || len(p) == 0 {
			return n, nil
		}
		if err != nil && err != io.EOF {
			if failed++; o.ctx.Err() != nil || failed == 5 {
				return 0, o.b.explain(fmt.Errorf("at %s: %w", o.describePosition(), err))
			}
		}
	}
}

func (o *object) describePosition() string {
	if o.size < 0 {
		return fmt.Sprintf("byte %d", o.at)
	}
	return fmt.Sprintf("byte %d of %d", o.at, o.size)
}

// measure reads an object to learn its size.
func (b *bucket) measure(ctx context.Context, key string) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	o := &object{ctx: ctx, cancel: cancel, b: b, key: key}
	defer o.Close() // nothing was written
	if err := o.open(ctx); err != nil {
		return 0, err
	}
	return io.Copy(io.Discard, o)
}

func (o *object) Close() error {
	o.cancel()
	if o.body == nil {
		return nil
	}
	return o.body.Close()
}
