package renewal

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"golang.org/x/crypto/bcrypt"
	"golang.org/x/crypto/blowfish" //lint:ignore SA1019 bcrypt is defined by this cipher
)

// HashPassword returns the bcrypt hash that etcd stores. Its salt is derived from seed, which has to be unique. So all
// hosts and any resume get the same hash, and no run journal has to record it. Package bcrypt cannot be given a salt,
// but it checks the result.
func HashPassword(password, seed string) ([]byte, error) {
	const longest, saltBytes, sumBytes = 72, 16, 23
	if len(password) > longest {
		return nil, fmt.Errorf("etcd accepts no password of more than %d bytes", longest)
	}
	digest := sha256.Sum256([]byte(seed))
	key, salt := append([]byte(password), 0), digest[:saltBytes]
	cipher, err := blowfish.NewSaltedCipher(key, salt)
	if err != nil {
		return nil, err
	}
	for range 1 << bcrypt.DefaultCost {
		blowfish.ExpandKey(key, cipher)
		blowfish.ExpandKey(salt, cipher)
	}
	sum := []byte("OrpheanBeholderScryDoubt")
	for block := 0; block < len(sum); block += blowfish.BlockSize {
		for range 64 {
			cipher.Encrypt(sum[block:], sum[block:])
		}
	}
	encode := base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding).EncodeToString
	hash := fmt.Appendf(nil, "$2a$%02d$%s%s", bcrypt.DefaultCost, encode(salt), encode(sum[:sumBytes]))
	return hash, bcrypt.CompareHashAndPassword(hash, []byte(password))
}
