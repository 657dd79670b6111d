package trust

import (
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// expiryWarning is how long before its expiry a certificate causes a warning.
const expiryWarning = 30 * 24 * time.Hour

// CertificateFindings is the result of checking the certificates of one member.
type CertificateFindings struct {
	Secure     bool // the member has URLs with https
	Files      []string
	Problems   []string
	Warnings   []string
	Unreached  []string
	Handshakes int       // number of peers with which a handshake succeeded
	Expires    time.Time // zero if there is no certificate
	Skew       time.Duration
}

func (e *CertificateFindings) addProblem(format string, args ...any) {
	e.Problems = lists.AppendNew(e.Problems, fmt.Sprintf(format, args...)) // both sides of a member may use the same authority
}

func (e *CertificateFindings) addWarning(format string, args ...any) {
	e.Warnings = lists.AppendNew(e.Warnings, fmt.Sprintf(format, args...))
}

func (e CertificateFindings) Summarize() string {
	switch {
	case !e.Secure:
		return "its URLs are http, so there is nothing to check"
	case len(e.Problems)+len(e.Files) == 0:
		return "etcd generates its own certificates"
	case len(e.Problems) > 0:
		return memberlist.Count(len(e.Problems), "problem") + " in " + strings.Join(e.Files, ", ")
	}
	text := strings.Join(e.Files, ", ") + ": OK"
	if !e.Expires.IsZero() {
		text += ", valid until " + e.Expires.UTC().Format("2006-01-02")
	}
	if e.Handshakes > 0 {
		text += "; TLS handshake with " + memberlist.Count(e.Handshakes, "peer")
	}
	return text
}
