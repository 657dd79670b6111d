package certs

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
)

// warnOfExpiry returns a warning for each of these certificates of which check is going to warn at once.
// It names no host, so that a plan has it once for all.
func warnOfExpiry(all pki.Chain) (warnings engine.Diagnostics) {
	for _, c := range all {
		if time.Until(c.NotAfter) >= world.ExpiryWarningDays*24*time.Hour {
			continue
		}
		d := engine.Diagnostic{
			Summary: "New certificates expire soon",
			Detail:  fmt.Sprintf("They are valid only until %s, so %s will warn of them.", pki.FormatDay(c.NotAfter), advice.Inline("check")),
		}
		if c.IsCA {
			d.Summary = "The CA expires soon"
			d.Detail = fmt.Sprintf("%q expires on %s. Its certificates are refused from then on, so %s will warn of them. "+
				"Use the playbook rotate-ca to change to a CA that is valid for longer.",
				c.Subject, pki.FormatDay(c.NotAfter), advice.Inline("check"))
		}
		warnings = append(warnings, d)
	}
	return warnings
}
