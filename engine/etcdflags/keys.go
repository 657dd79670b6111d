package etcdflags

import (
	"fmt"
	"strings"
)

// WhyNoKey says that etcd of a version cannot take a flag from its configuration file, and what to do;
// "" if it can. etcd ignores keys that it does not know, and beside such a file all flags and variables.
// The version may be "". The source is server/embed/config.go.
func WhyNoKey(version, flag string) string {
	const useFlags = "to use it, start etcd with flags or variables instead of --config-file"
	release, _ := Release(version)
	var advice string
	switch flag {
	case "client-crl-file", "peer-crl-file", "raft-read-timeout", "raft-write-timeout":
		advice = useFlags
	case "socket-reuse-address", "socket-reuse-port":
		advice = fmt.Sprintf("write %s into the section socket-options by hand", strings.TrimPrefix(flag, "socket-"))
	case "experimental-peer-skip-client-san-verification":
		if release == "3.4" || release == "3.5" {
			advice = useFlags
		}
	case "client-cert-allowed-hostname", "peer-cert-allowed-cn", "peer-cert-allowed-hostname":
		if patch, ok := patchOf(version); release == "3.4" || release == "3.5" && ok && patch < 15 {
			advice = "upgrade to 3.5.15 or later first"
		}
	}
	if advice == "" {
		return ""
	}
	return fmt.Sprintf("etcd reads a configuration file, which has no key for %s, so it would ignore the setting; %s", flag, advice)
}
