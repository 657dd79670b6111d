package world

import (
	"slices"
	"strings"
)

// SharesAddress reports whether a URL of a and one of b differ at most in http and https. They then are URLs
// of the same member, which is getting TLS: only one process can listen at an address.
func SharesAddress(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return WithTLS(x) == WithTLS(y) })
	})
}

// WithTLS returns the URL with https in the place of http. Other URLs stay as they are.
func WithTLS(url string) string {
	if rest, ok := strings.CutPrefix(url, "http://"); ok {
		return "https://" + rest
	}
	return url
}

// ExpiryWarningDays is for how many days a certificate has to be valid, or check and plans warn of it.
const ExpiryWarningDays = 30
