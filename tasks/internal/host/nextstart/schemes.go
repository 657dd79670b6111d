package nextstart

import "strings"

// findSchemeConflict refuses https without a certificate, with which etcd does not start.
func findSchemeConflict(urls, certificate, auto string) func(ValueOf) string {
	return func(get ValueOf) string {
		if !strings.Contains(get(urls), "https://") || get(certificate) != "" || get(auto) == "true" {
			return ""
		}
		return urls + " has https, which needs " + certificate
	}
}
