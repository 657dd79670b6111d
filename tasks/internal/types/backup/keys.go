package backup

import (
	"bytes"

	"filippo.io/age"
)

// canRead reports whether one of the keys decrypts what is encrypted for the recipients.
func canRead(recipients []age.Recipient, keys []age.Identity) bool {
	var text bytes.Buffer
	w, err := age.Encrypt(&text, recipients...)
	if err != nil || w.Close() != nil {
		return false
	}
	_, err = age.Decrypt(&text, keys...)
	return err == nil
}
