package certs

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
)

// warnOfExpiry returns a warning for each of these certificates of which check is going to warn at once.
// It names no host, so that a plan has it once for all.
func warnOfExpiry(all chain) (warnings engine.Diagnostics) {
	for _, c := range all {
		if time.Until(c.NotAfter) >= world.ExpiryWarningDays*24*time.Hour {
			continue
		}
		d := engine.Diagnostic{
			Summary: "New certificates expire soon",
			Detail:  fmt.Sprintf("They are valid only until %s, so %s will warn of them.", formatDay(c.NotAfter), advice.Inline("check")),
		}
		if c.IsCA {
			d.Summary = "The authority expires soon"
			d.Detail = fmt.Sprintf("%q expires on %s. Its certificates are refused from then on, so %s will warn of them. The playbook rotate-ca changes to an authority that lasts longer.",
				c.Subject, formatDay(c.NotAfter), advice.Inline("check"))
		}
		warnings = append(warnings, d)
	}
	return warnings
}

// longestLasting returns the certificate that expires last, as a chain; nil if there is none.
func (c chain) longestLasting() chain {
	if len(c) == 0 {
		return nil
	}
	return chain{slices.MaxFunc(c, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })}
}
