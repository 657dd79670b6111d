package backup

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// RebuildNeeds names what a lost control plane of Kubernetes needs besides the data of etcd.
const RebuildNeeds = "/etc/kubernetes/pki and the encryption configuration that the API server's manifest names (with k3s and RKE2, the server token)"

// Files says which files of Kubernetes a backup has beside the snapshot. It has no contents.
type Files struct {
	Hosts   map[string][]string `json:"hosts,omitempty"`   // the files and folders that it has, by host
	Missing []string            `json:"missing,omitempty"` // why it has none of the other members' hosts
}

// HasFiles reports whether the backup has files of Kubernetes.
func (r Record) HasFiles() bool { return r.Files != nil && len(r.Files.Hosts) > 0 }

// HostFile is a file of a host. Its content is secret.
type HostFile struct {
	Host    string
	Info    conn.Info // with the path by which Kubernetes finds it
	Content []byte    `json:"-"`
}

const (
	ManifestsDir  = "/etc/kubernetes/manifests"
	ApiServerFile = "kube-apiserver.yaml"
	PkiDir        = "/etc/kubernetes/pki"

	// The limits are for one host, and far above what a control plane has.
	MaxFilesSize = 8 << 20 // bytes
	MaxDepth     = 8
	FilesTimeout = time.Minute
)
