package store

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// isNetwork reports whether a connection was not made, or was lost.
func isNetwork(err error) bool {
	isLocal := errors.As(err, new(*fs.PathError)) // of the file to send
	return (errors.As(err, new(net.Error)) || errors.Is(err, io.ErrUnexpectedEOF)) && !isLocal
}

// isUntrusted reports whether the certificate of the storage was not accepted.
func isUntrusted(err error) bool {
	return errors.As(err, new(x509.UnknownAuthorityError)) || errors.As(err, new(x509.CertificateInvalidError)) || errors.As(err, new(x509.HostnameError))
}

// explain adds the place, what kind of error it is, and what to do.
func (b *bucket) explain(err error) error {
	if err == nil {
		return nil
	}
	remedy, kind := b.adviseOn(err)
	text := describe(b.place) + ": " + causeOf(err)
	if onEncryption := b.encryption().adviseOn(err); onEncryption != "" {
		text += "; " + onEncryption
		if remedy != "" {
			remedy = "otherwise, " + remedy
		}
	}
	if remedy != "" {
		text += "; " + remedy
	}
	return &explained{text: text, causes: []error{err, kind}}
}

type explained struct {
	text   string
	causes []error
}

func (e *explained) Error() string { return e.text }

func (e *explained) Is(target error) bool {
	return slices.ContainsFunc(e.causes, func(c error) bool { return errors.Is(c, target) })
}

// adviseOn returns what to do, and the error of package conn or fs that err is, or nil.
func (b *bucket) adviseOn(err error) (remedy string, kind error) {
	r := answerOf(err)
	switch r.Code {
	case minio.NoSuchKey, minio.NoSuchUpload:
		return "", fs.ErrNotExist
	case "InvalidObjectState":
		return "the object is archived: restore it from the archive (aws s3api restore-object), and exclude backups from lifecycle rules that archive objects", ErrArchived
	case minio.NoSuchBucket:
		return "create the bucket, or correct its name, the region or the endpoint", nil
	case minio.InvalidAccessKeyID, "InvalidToken", "XAdminUserNotFound":
		return "the storage does not know the access key from " + describeLogin(b.place.S3), conn.ErrRefused
	case minio.SignatureDoesNotMatch:
		return "the secret key from " + describeLogin(b.place.S3) + " does not belong to the access key", conn.ErrRefused
	case minio.RequestTimeTooSkewed:
		return "correct the clock of this machine", conn.ErrRefused
	case minio.AuthorizationHeaderMalformed, minio.InvalidRegion, "PermanentRedirect", "TemporaryRedirect", "IllegalLocationConstraintException":
		if r.Region != "" {
			return fmt.Sprintf("set region = %q", r.Region), nil
		}
		return "correct the region", nil
	case "InsufficientStorage", "QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded":
		return "the storage has no space left; " + adviseOnSpace() + ". A versioned bucket also needs a lifecycle rule that expires old versions", nil
	}
	switch {
	case hasExpired(err):
		return "the keys from " + describeLogin(b.place.S3) + " have expired: renew them, or set credentials_command to a command that prints new keys", conn.ErrRefused
	case r.StatusCode == http.StatusInsufficientStorage:
		return "the storage has no space left; " + adviseOnSpace() + ". A versioned bucket also needs a lifecycle rule that expires old versions", nil
	case r.StatusCode == http.StatusForbidden || r.StatusCode == http.StatusUnauthorized:
		return "the credentials from " + describeLogin(b.place.S3) +
			" need permission to list the bucket (s3:ListBucket), and to read, write and delete the objects that begin with the prefix (s3:GetObject, s3:PutObject, s3:DeleteObject)", conn.ErrRefused
	case isDamaged(err):
		return "check the network and the disks of the storage", nil
	case isTemporary(err) && r.StatusCode != 0:
		return "the storage is failing or overloaded; try again later", nil
	case errors.As(err, new(*loginError)):
		return "", conn.ErrRefused
	case isUntrusted(err):
		return "if the storage uses a private CA, set ca_file to the CA certificate", conn.ErrRefused
	case isNetwork(err):
		return "check the endpoint, and whether this machine can reach it", conn.ErrUnreachable
	}
	return "", nil
}

// causeOf describes err in one line, without the addresses of requests.
func causeOf(err error) string {
	text := err.Error()
	if request, ok := errors.AsType[*url.Error](err); ok {
		reason := request.Err.Error()
		if strings.HasPrefix(reason, "Connection closed by foreign host") {
			reason = "the connection was closed"
		}
		text = strings.Replace(text, request.Error(), reason, 1)
	}
	text = prose.Shorten(strings.ToValidUTF8(prose.OneLine(text), "?"), 300)
	if code := answerOf(err).Code; code != "" && !strings.Contains(text, code) {
		text = strings.TrimSuffix(text, ".") + " (" + code + ")"
	}
	return text
}
