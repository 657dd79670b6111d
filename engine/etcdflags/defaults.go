package etcdflags

import (
	"strconv"
	"strings"
	"time"
)

// These are etcd's defaults in all of its v3 releases.
const (
	DefaultName      = "default"
	DefaultPeerURL   = "http://localhost:2380"
	DefaultClientURL = "http://localhost:2379"
	DefaultToken     = "etcd-cluster"
	DefaultHeartbeat = 100 * time.Millisecond
	DefaultElection  = time.Second
	DefaultQuota     = 2 << 30 // in bytes
)

// Default returns the value of a flag for an etcd without any settings. See Effective for the flags that are known.
func Default(flag string) string {
	return Effective(func(string) string { return "" }, flag)
}

// Effective returns the value that etcd uses for a flag: the one that is written, or else its default, which may
// follow from other settings. written returns "" for a flag that is not set.
//
// The defaults of a member's identity, URLs, data directory, timers and quota are known. The result is "" for
// any other flag that is not set, and if the default depends on the host. The default data directory is relative to
// etcd's working directory.
func Effective(written func(flag string) string, flag string) string {
	if value := written(flag); value != "" {
		return value
	}
	switch flag {
	case "name":
		return DefaultName
	case "data-dir":
		return Effective(written, "name") + ".etcd"
	case "listen-peer-urls":
		return DefaultPeerURL
	case "listen-client-urls":
		return DefaultClientURL
	case "initial-advertise-peer-urls":
		return defaultAdvertised(written("listen-peer-urls"), DefaultPeerURL)
	case "advertise-client-urls":
		if written("listen-client-urls") != "" && written("config-file") == "" {
			return "" // etcd then requires the setting
		}
		return defaultAdvertised(written("listen-client-urls"), DefaultClientURL)
	case "initial-cluster":
		return defaultInitialCluster(written)
	case "initial-cluster-state":
		return "new"
	case "initial-cluster-token":
		return DefaultToken
	case "heartbeat-interval":
		return strconv.FormatInt(DefaultHeartbeat.Milliseconds(), 10)
	case "election-timeout":
		return strconv.FormatInt(DefaultElection.Milliseconds(), 10)
	case "quota-backend-bytes":
		return strconv.FormatInt(DefaultQuota, 10)
	}
	return ""
}

// defaultAdvertised returns "" for an etcd that listens on 0.0.0.0, because it advertises the address of the host's
// default route (UpdateDefaultClusterFromName in its package embed).
func defaultAdvertised(listen, usual string) string {
	if strings.Contains(listen, "//0.0.0.0:") {
		return ""
	}
	return usual
}

func defaultInitialCluster(written func(string) string) string {
	name, urls := Effective(written, "name"), Effective(written, "initial-advertise-peer-urls")
	usesDiscovery := written("discovery")+written("discovery-srv")+written("discovery-endpoints") != ""
	switch {
	case usesDiscovery:
		return ""
	case name == DefaultName: // etcd derives the value from the peer URLs only for another name
		return DefaultName + "=" + DefaultPeerURL
	case urls == "":
		return ""
	}
	return name + "=" + strings.ReplaceAll(urls, ",", ","+name+"=")
}
