package store

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
)

// encryption is the server-side encryption that uploads ask for. The client's own types lack aws:kms:dsse.
type encryption struct{ algorithm, keyID string }

func (e encryption) Type() encrypt.Type {
	if strings.HasPrefix(e.algorithm, "aws:kms") {
		return encrypt.KMS
	}
	return encrypt.S3
}

func (e encryption) Marshal(h http.Header) {
	if e.algorithm != "" {
		h.Set(encrypt.SseGenericHeader, e.algorithm)
	}
	if e.keyID != "" {
		h.Set(encrypt.SseKmsKeyID, e.keyID)
	}
}

func (b *bucket) encryption() encryption {
	return encryption{b.place.S3.ServerSideEncryption, b.place.S3.KMSKeyID}
}

// uploadError is the error of a request that creates an object. Only those requests ask for encryption.
type uploadError struct{ error }

func (e uploadError) Unwrap() error { return e.error }

// adviseOn returns what to do if server-side encryption can be the cause of err, and otherwise "". A storage answers a
// missing permission and a policy that demands encryption with the same code, so the advice has to name both.
func (e encryption) adviseOn(err error) string {
	r := answerOf(err)
	said := strings.ToLower(r.Code + " " + r.Message)
	namesKMS := strings.Contains(said, "kms")
	namesEncryption := namesKMS || strings.Contains(said, "encrypt")
	isDenied := r.Code == minio.AccessDenied
	isUpload := errors.As(err, new(uploadError))
	switch {
	case isDenied && namesKMS:
		return "check that the credentials have kms:GenerateDataKey and kms:Decrypt on the KMS key"
	case !isUpload || isTemporary(err):
		return ""
	case e.algorithm == "" && (isDenied || namesEncryption):
		return `if the bucket's policy requires encrypted uploads, set server_side_encryption = "AES256" or "aws:kms" in the s3 block`
	case e.algorithm == "":
		return ""
	case isDenied:
		return fmt.Sprintf("check that the bucket's policy allows %s", e)
	case namesEncryption || r.StatusCode == http.StatusNotImplemented:
		return fmt.Sprintf("check that the storage supports %s", e)
	}
	return ""
}

// String returns the settings as the inventory has them.
func (e encryption) String() string {
	text := fmt.Sprintf("server_side_encryption = %q", e.algorithm)
	switch {
	case e.keyID != "":
		return fmt.Sprintf("%s with kms_key_id = %q", text, e.keyID)
	case e.Type() == encrypt.KMS:
		return text + " without kms_key_id"
	}
	return text
}
