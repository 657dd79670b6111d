package etcdflags

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// Kind is what etcd takes as the value of a flag.
type Kind int

// The kinds of values.
const (
	Text         Kind = iota
	List              // texts with commas between them; a list in a configuration file
	Bool              // true or false
	Duration          // such as 5s; a number of nanoseconds in a configuration file
	Number            // a whole number that counts something
	Bytes             // a whole number of bytes
	Megabytes         // of 1024 × 1024 bytes
	Milliseconds      // a whole number of them
	Seconds           // a whole number of them
)

// KindOf returns the kind of a flag's values. It is the same in all releases.
func KindOf(flag string) Kind {
	bare := strings.TrimPrefix(flag, "experimental-")
	for kind, names := range kinds() {
		if slices.Contains(strings.Fields(names), bare) {
			return kind
		}
	}
	return Text
}

// kinds lists the flags whose values are not texts, without the prefix experimental-.
func kinds() map[Kind]string {
	return map[Kind]string{
		List: `cipher-suites client-cert-allowed-hostname log-outputs peer-cert-allowed-cn peer-cert-allowed-hostname`,
		Bool: `
			auto-tls client-cert-auth compact-hash-check-enabled debug discovery-insecure-skip-tls-verify
			discovery-insecure-transport enable-distributed-tracing enable-grpc-gateway enable-lease-checkpoint
			enable-lease-checkpoint-persist enable-log-rotation enable-pprof enable-v2 force-new-cluster initial-corrupt-check
			initial-election-tick-advance memory-mlock peer-auto-tls peer-client-cert-auth peer-skip-client-san-verification
			pre-vote socket-reuse-address socket-reuse-port stop-grpc-service-on-defrag strict-reconfig-check
			txn-mode-write-with-shared-buffer unsafe-no-fsync`,
		Duration: `
			backend-batch-interval compact-hash-check-time compaction-sleep-interval corrupt-check-time discovery-dial-timeout
			discovery-keepalive-time discovery-keepalive-timeout discovery-request-timeout downgrade-check-time
			grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout raft-read-timeout raft-write-timeout
			warning-apply-duration warning-unary-request-duration watch-progress-notify-interval`,
		Number: `
			backend-batch-limit bcrypt-cost compaction-batch-limit distributed-tracing-sampling-rate max-concurrent-streams
			max-learners max-snapshots max-txn-ops max-wals self-signed-cert-validity snapshot-catchup-entries snapshot-count`,
		Bytes:        `quota-backend-bytes max-request-bytes`,
		Megabytes:    `bootstrap-defrag-threshold-megabytes`,
		Milliseconds: `election-timeout heartbeat-interval proxy-dial-timeout proxy-failure-wait proxy-read-timeout proxy-refresh-interval proxy-write-timeout`,
		Seconds:      `auth-token-ttl`,
	}
}

// Choices returns the values that a flag can have in any release since 3.4, if etcd refuses
// all others only when it starts; nil for any other flag.
func Choices(flag string) []string {
	return map[string][]string{
		"auto-compaction-mode": {"periodic", "revision"},
		"log-format":           {"json", "console"},
		"log-level":            {"debug", "info", "warn", "error", "panic", "fatal"},
		"logger":               {"zap", "capnslog"},
		"metrics":              {"basic", "extensive"},
		"tls-max-version":      {"TLS1.2", "TLS1.3"},
		"tls-min-version":      {"TLS1.2", "TLS1.3"},
	}[flag]
}

// Membership says how to change a flag that decides which member etcd is, of which cluster,
// or where its data is; "" for a flag that can be changed by itself.
func Membership(flag string) string {
	inventory := "Correct it in the inventory, and replace the member: " + advice.Run("replace-member", "failed=HOST") + "."
	tls := " For https, use " + advice.Run("enable-tls") + "."
	switch flag {
	case "name", "initial-cluster-token":
		return "etcd reads it only when a member is new. " + inventory
	case "initial-cluster":
		return "etcd reads it only when a member is new, and the playbooks that add a member set it: " + advice.Run("scale", "new=HOST") + "."
	case "initial-advertise-peer-urls", "listen-peer-urls":
		return "The other members have to know the URL. Remove the member (" + advice.Run("remove-member", "member=HOST") +
			"), correct the inventory, and add it again (" + advice.Run("scale", "new=HOST") + ")." + tls
	case "advertise-client-urls", "listen-client-urls":
		return "Clients and etcdplay could no longer reach the member. " + inventory + tls
	case "data-dir":
		return "The member would start without its data. To move the data and change the setting, use " + advice.Run("move-data", "to=DIR") + "."
	case "wal-dir":
		return "The member would start without its data. Stop it, move the data and change the setting by hand, one member at a time."
	case "force-new-cluster":
		return "The next start would remove all other members. After the loss of a quorum, use " + advice.Run("recover-quorum-v3") + "."
	case "config-file":
		return "Another file would replace all settings at once. " +
			"Change the settings in the current file: " + advice.Run("configure", "set=NAME=VALUE") + " finds it."
	}
	if strings.HasPrefix(flag, "discovery") {
		return "etcd reads it only when a cluster is new: " + advice.Run("bootstrap") + "."
	}
	return ""
}

// TakesCommas reports whether the value of a flag can have several parts, with commas between them.
func TakesCommas(flag string) bool {
	name := Name(flag)
	const others = "auth-token cors discovery-endpoints feature-gates host-whitelist initial-cluster log-package-levels"
	return KindOf(name) == List || strings.HasSuffix(name, "-urls") || slices.Contains(strings.Fields(others), name)
}

// IsOptionOf reports whether NAME=VALUE is a part of the value of a flag, after a comma, and not another
// flag: feature-gates=A=true,B=true, or auth-token=jwt,pub-key=FILE. The flag is written as for Name.
func IsOptionOf(flag, name string) bool {
	switch Name(flag) {
	case "feature-gates":
		return !IsKnown(Name(name)) && !strings.ContainsAny(name, "-_")
	case "auth-token":
		return slices.Contains([]string{"pub-key", "priv-key", "sign-method", "ttl"}, name)
	}
	return false
}
