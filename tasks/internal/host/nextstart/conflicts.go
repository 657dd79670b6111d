package nextstart

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// ValueOf returns the value that etcd would start with for a flag; "" if it is not set.
type ValueOf func(flag string) string

// FindConflict returns why etcd would refuse settings together, and the flags of that rule; "" if it would
// not. Only rules about a changed flag count: what the host has had before is not this task's concern.
// A second sentence is advice for somebody who gives these settings to a task.
func FindConflict(get ValueOf, changed []string) (why string, flags []string) {
	for _, rule := range []struct {
		flags  []string
		broken func(ValueOf) string
	}{
		{[]string{"heartbeat-interval", "election-timeout"}, findElectionConflict},
		{[]string{"tls-min-version", "tls-max-version", "cipher-suites"}, findCipherConflict},
		{[]string{"peer-cert-allowed-cn", "peer-cert-allowed-hostname"}, findNameConflict},
		{[]string{"auto-compaction-mode", "auto-compaction-retention"}, findRetentionConflict},
		{[]string{"enable-log-rotation", "log-outputs"}, findRotationConflict},
		{[]string{"cert-file", "key-file"}, halvesOf("cert-file", "key-file")},
		{[]string{"peer-cert-file", "peer-key-file"}, halvesOf("peer-cert-file", "peer-key-file")},
		{[]string{"listen-client-urls", "cert-file"}, findSchemeConflict("listen-client-urls", "cert-file", "auto-tls")},
		{[]string{"listen-peer-urls", "peer-cert-file"}, findSchemeConflict("listen-peer-urls", "peer-cert-file", "peer-auto-tls")},
		{[]string{"client-cert-file", "client-key-file"}, halvesOf("client-cert-file", "client-key-file")},
		{[]string{"peer-client-cert-file", "peer-client-key-file"}, halvesOf("peer-client-cert-file", "peer-client-key-file")},
	} {
		if slices.ContainsFunc(rule.flags, func(f string) bool { return slices.Contains(changed, f) }) {
			if why := rule.broken(get); why != "" {
				return why, rule.flags
			}
		}
	}
	for _, flag := range changed { // 3.6 has some flags under two names
		other, experimental := strings.CutPrefix(flag, "experimental-")
		if !experimental {
			other = "experimental-" + flag
		}
		if get(flag) != "" && get(other) != "" {
			return fmt.Sprintf("%s and %s are the same setting. Remove one by setting it to an empty value", flag, other), []string{flag, other}
		}
	}
	return "", nil
}

// LocateConflict is findConflict for the settings that a host has: with their places, and without advice.
func LocateConflict(start etcdunit.Start, changed []string) string {
	why, flags := FindConflict(start.Value, changed)
	if why != "" && !start.Determines(flags...) { // the rule has taken an unknown value for the default
		return LocateConflict(start, slices.DeleteFunc(slices.Clone(changed), func(flag string) bool { return slices.Contains(flags, flag) }))
	}
	why, _, _ = strings.Cut(why, ". ")
	var places []string
	for _, flag := range flags {
		if set, _ := start.Setting(flag); set.At != "" && !slices.Contains(places, set.At) {
			places = append(places, set.At)
		}
	}
	if places == nil {
		return why
	}
	return why + ", in " + strings.Join(places, " and ")
}

func findElectionConflict(get ValueOf) string {
	milliseconds := func(flag string, otherwise time.Duration) int64 {
		if n, err := strconv.ParseInt(get(flag), 10, 64); err == nil {
			return n
		}
		return otherwise.Milliseconds()
	}
	heartbeat := milliseconds("heartbeat-interval", etcdflags.DefaultHeartbeat)
	election := milliseconds("election-timeout", etcdflags.DefaultElection)
	switch {
	case heartbeat <= 0 || election <= 0:
		return "heartbeat-interval and election-timeout must be above 0"
	case 5*heartbeat > election:
		return fmt.Sprintf("election-timeout (%d ms) must be at least 5 times heartbeat-interval (%d ms). Set both", election, heartbeat)
	case election > 50000:
		return fmt.Sprintf("election-timeout (%d ms) must be at most 50000 ms", election)
	}
	return ""
}

// findRetentionConflict refuses a duration as a number of revisions: etcd would keep as many as it has nanoseconds.
func findRetentionConflict(get ValueOf) string {
	retention := get("auto-compaction-retention")
	if get("auto-compaction-mode") != "revision" || strings.Trim(retention, "0123456789") == "" {
		return ""
	}
	return fmt.Sprintf("with auto-compaction-mode=revision, auto-compaction-retention is a number of revisions, not %s. Set a number, or the mode periodic", retention)
}

func findRotationConflict(get ValueOf) string {
	files := slices.DeleteFunc(SplitList(get("log-outputs")), func(output string) bool {
		return slices.Contains([]string{"default", "stderr", "stdout"}, output)
	})
	if get("enable-log-rotation") != "true" || len(files) == 1 {
		return ""
	}
	return "with enable-log-rotation, log-outputs must have exactly one file. Set both"
}

func findCipherConflict(get ValueOf) string {
	switch least, most := get("tls-min-version"), get("tls-max-version"); {
	case most != "" && least > most:
		return fmt.Sprintf("tls-min-version (%s) is above tls-max-version (%s)", least, most)
	case least == "TLS1.3" && get("cipher-suites") != "":
		return "etcd refuses cipher-suites if tls-min-version is TLS1.3. Remove cipher-suites by setting it to an empty value"
	}
	return ""
}

func findNameConflict(get ValueOf) string {
	if get("peer-cert-allowed-cn") == "" || get("peer-cert-allowed-hostname") == "" {
		return ""
	}
	return "etcd accepts only one of peer-cert-allowed-cn and peer-cert-allowed-hostname. Remove one by setting it to an empty value"
}

// halvesOf is the rule for a certificate and its key.
func halvesOf(certificate, key string) func(ValueOf) string {
	return func(get ValueOf) string {
		if (get(certificate) == "") == (get(key) == "") {
			return ""
		}
		return fmt.Sprintf("%s and %s belong together, but only one is set. Set or remove both", certificate, key)
	}
}
