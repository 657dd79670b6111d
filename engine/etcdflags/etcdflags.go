// Package etcdflags knows which command line flags each release of etcd has. It is a
// fixed table: it must not run etcd or read files. Begin with Has, Effective, Advice and Translate.
package etcdflags

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/agext/levenshtein"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
)

// tabled are the releases in flagTable, which was made from 3.4.23, 3.5.35, 3.6.16
// and 3.7.3.
var tabled = []string{"3.4", "3.5", "3.6", "3.7"}

// Releases lists the minor releases that are known, oldest first.
func Releases() []string { return slices.Clone(tabled) }

// Of lists the flags of a minor release, sorted; nil if the release is not
// known.
func Of(release string) []string {
	var list []string
	for in, names := range flagTable() {
		if slices.Contains(strings.Fields(in), release) {
			list = append(list, strings.Fields(names)...)
		}
	}
	slices.Sort(list)
	return list
}

// All lists the flags that any known release has, sorted.
func All() []string {
	return lists.Union(lists.FlatMap(slices.Collect(maps.Values(flagTable())), strings.Fields))
}

// Name returns the flag that people mean by a name as on a command line or in an environment
// file: --quota-backend-bytes, quota_backend_bytes and ETCD_QUOTA_BACKEND_BYTES are one flag.
func Name(text string) string {
	flag := strings.ReplaceAll(strings.ToLower(strings.TrimSpace(text)), "_", "-")
	return strings.TrimLeft(strings.TrimPrefix(flag, "etcd-"), "-")
}

// Release returns the minor release of a version: "3.6" for "v3.6.16-amd64". ok is
// false if the version cannot be parsed or its release is not in the table.
func Release(version string) (release string, ok bool) {
	release = releases.Minor(version)
	return release, slices.Contains(tabled, release)
}

// Has reports whether a release has a flag, at least in its newest patch release. For a
// release that is not in the table it returns true.
func Has(release, flag string) bool {
	of := Of(release)
	return of == nil || slices.Contains(of, flag) || laterFlags()[release][flag] > 0
}

// IsKnown reports whether any release has a flag.
func IsKnown(flag string) bool {
	return slices.ContainsFunc(tabled, func(release string) bool { return Has(release, flag) })
}

// Since returns the patch release that added a flag to the release of a version, such as
// "3.5.8"; "" if this version has the flag, or if nothing is known of it.
func Since(version, flag string) string {
	release, _ := Release(version)
	patch, ok := patchOf(version)
	if first := laterFlags()[release][flag]; ok && patch < first {
		return fmt.Sprintf("%s.%d", release, first)
	}
	return ""
}

// patchOf returns the third number of a version.
func patchOf(version string) (patch int, ok bool) {
	n := releases.Numbers(version)
	if len(n) < 3 {
		return 0, false
	}
	return n[2], true
}

// laterFlags maps releases to the flags that they did not have from the beginning, with the
// patch release that added each. It was made from the sources of 3.4.0 to 3.7.1.
func laterFlags() map[string]map[string]int {
	return map[string]map[string]int{
		"3.4": {
			"auth-token-ttl": 10, "unsafe-no-fsync": 10, "experimental-watch-progress-notify-interval": 11, "experimental-warning-apply-duration": 16,
			"experimental-enable-lease-checkpoint-persist": 20, "max-concurrent-streams": 20,
			"listen-client-http-urls": 25, "tls-max-version": 25, "tls-min-version": 25, "next-cluster-version-compatible": 31,
		},
		"3.5": {
			"experimental-enable-lease-checkpoint-persist": 2, "max-concurrent-streams": 5,
			"experimental-compact-hash-check-enabled": 5, "experimental-compact-hash-check-time": 5,
			"listen-client-http-urls": 8, "tls-max-version": 8, "tls-min-version": 8, "experimental-distributed-tracing-sampling-rate": 11,
			"experimental-snapshot-catchup-entries": 14, "experimental-stop-grpc-service-on-defrag": 14, "experimental-compaction-sleep-interval": 16,
		},
	}
}

// Advice says in one sentence what to do about a flag that the release does not have.
func Advice(release, flag string) string {
	bare, experimental := strings.CutPrefix(flag, "experimental-")
	if experimental && Has(release, bare) {
		return "Write --" + bare + ": it is no longer experimental."
	}
	if gate := featureGates()[bare]; experimental && gate != "" && Has(release, "feature-gates") {
		return "Write --feature-gates=" + gate + "=true."
	}
	if Has(release, "experimental-"+flag) {
		return "Write --experimental-" + flag + ": it is still experimental in " + release + "."
	}
	switch {
	case strings.HasPrefix(bare, "enable-v2"):
		return "3.5 was the last version that had it, since later versions do not serve the v2 API; remove it once no client needs that API."
	case flag == "proxy":
		return "3.5 was the last version that had it; run etcd grpc-proxy instead, and remove the flag."
	case flag == "max-learners":
		return release + " allows only one learner; promote or remove the others, then remove the flag."
	}
	known := lists.Filter(tabled, func(r string) bool { return Has(r, flag) })
	switch {
	case len(known) == 0 && Closest(flag) != "":
		return "Did you mean --" + Closest(flag) + "?"
	case len(known) == 0:
		return "No etcd version since " + tabled[0] + " has it; remove it."
	case known[0] > release:
		return "It was added in " + known[0] + "; remove it, or run that version."
	}
	return known[len(known)-1] + " was the last version that had it; remove it."
}

// Closest returns the flag of any release that this one most likely stands for; "" if none is
// similar.
func Closest(flag string) string {
	best, distance := "", 2+len(flag)/8
	for _, name := range All() {
		if d := levenshtein.Distance(flag, name, nil); d < distance {
			best, distance = name, d
		}
	}
	return best
}

// featureGates maps former experimental flags to the feature gates that replaced them.
func featureGates() map[string]string {
	return map[string]string{
		"stop-grpc-service-on-defrag":       "StopGRPCServiceOnDefrag",
		"initial-corrupt-check":             "InitialCorruptCheck",
		"compact-hash-check-enabled":        "CompactHashCheck",
		"txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
		"enable-lease-checkpoint":           "LeaseCheckpoint",
		"enable-lease-checkpoint-persist":   "LeaseCheckpointPersist",
	}
}

// flagTable maps releases to the flags that exactly these releases have. The flags
// discovery and discovery-proxy are not among those of 3.7: its help text lists them,
// but the program refuses them.
func flagTable() map[string]string {
	return map[string]string{
		"3.4 3.5 3.6 3.7": `
			advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls
			backend-batch-interval backend-batch-limit bcrypt-cost cert-file cipher-suites client-cert-allowed-hostname
			client-cert-auth client-crl-file config-file cors data-dir discovery-fallback discovery-srv discovery-srv-name
			election-timeout enable-grpc-gateway enable-pprof force-new-cluster grpc-keepalive-interval grpc-keepalive-min-time
			grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls initial-cluster
			initial-cluster-state initial-cluster-token initial-election-tick-advance key-file listen-client-urls
			listen-metrics-urls listen-peer-urls log-level log-outputs logger max-concurrent-streams max-request-bytes
			max-snapshots max-txn-ops max-wals metrics name peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname
			peer-cert-file peer-client-cert-auth peer-crl-file peer-key-file peer-trusted-ca-file pre-vote quota-backend-bytes
			snapshot-count strict-reconfig-check trusted-ca-file unsafe-no-fsync wal-dir`,
		"3.4 3.5 3.6": `
			discovery discovery-proxy experimental-compaction-batch-limit experimental-corrupt-check-time
			experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist
			experimental-initial-corrupt-check experimental-peer-skip-client-san-verification
			experimental-warning-apply-duration experimental-watch-progress-notify-interval`,
		"3.5 3.6 3.7": `
			backend-bbolt-freelist-type client-cert-file client-key-file enable-log-rotation listen-client-http-urls
			log-rotation-config-json peer-client-cert-file peer-client-key-file raft-read-timeout raft-write-timeout
			self-signed-cert-validity socket-reuse-address socket-reuse-port tls-max-version tls-min-version v2-deprecation`,
		"3.4 3.5": `
			enable-v2 experimental-enable-v2v3 proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout
			proxy-refresh-interval proxy-write-timeout`,
		"3.5 3.6": `
			experimental-bootstrap-defrag-threshold-megabytes experimental-compact-hash-check-enabled
			experimental-compact-hash-check-time experimental-compaction-sleep-interval
			experimental-distributed-tracing-address experimental-distributed-tracing-instance-id
			experimental-distributed-tracing-sampling-rate experimental-distributed-tracing-service-name
			experimental-downgrade-check-time experimental-enable-distributed-tracing experimental-memory-mlock
			experimental-snapshot-catchup-entries experimental-stop-grpc-service-on-defrag
			experimental-txn-mode-write-with-shared-buffer`,
		"3.6 3.7": `
			bootstrap-defrag-threshold-megabytes compact-hash-check-time compaction-batch-limit compaction-sleep-interval
			corrupt-check-time discovery-cacert discovery-cert discovery-dial-timeout discovery-endpoints
			discovery-insecure-skip-tls-verify discovery-insecure-transport discovery-keepalive-time
			discovery-keepalive-timeout discovery-key discovery-password discovery-request-timeout discovery-token
			discovery-user distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate
			distributed-tracing-service-name downgrade-check-time enable-distributed-tracing feature-gates log-format
			max-learners memory-mlock peer-skip-client-san-verification snapshot-catchup-entries warning-apply-duration
			warning-unary-request-duration watch-progress-notify-interval`,
		"3.4": `
			debug experimental-backend-bbolt-freelist-type log-output log-package-levels`,
		"3.6": `
			experimental-warning-unary-request-duration`,
	}
}
