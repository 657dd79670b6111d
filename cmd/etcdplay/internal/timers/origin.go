// Package timers knows the timers of etcdplay once they are installed: where each comes from, how its last
// run has ended, whether its copy of the inventory is outdated, and how it finds a cluster that has moved.
// It must not know how they are installed, or how a playbook is run. Begin reading at Origin.
package timers

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// Here is the value of --on for the machine that runs etcdplay.
const Here = "here"

// Origin says how a timer was installed. Its host has it in the file schedule.Job.Origin, and the
// operator's state folder has a copy. It contains no secret.
type Origin struct {
	Playbook  string   `json:"playbook"` // as in the name of the units
	Cluster   string   `json:"cluster"`
	User      string   `json:"user"`      // of the service
	On        string   `json:"on"`        // the value of --on
	Arguments []string `json:"arguments"` // of etcdplay schedule, but for inventory and cluster
	Machine   string   `json:"machine"`   // on which that was typed
	Inventory string   `json:"inventory"` // its absolute path there

	ClusterID string            `json:"cluster_id"` // that the members answered with
	Endpoints []string          `json:"endpoints"`
	Spares    []string          `json:"spares"`  // client URLs of the hosts that belonged to no cluster
	Digests   map[string]string `json:"digests"` // see Subject.Digests
	Notices   []engine.Notice   `json:"notices"` // of the copy, for the case that it cannot be read

	// These may be missing in a stored origin.
	Operator string   `json:"operator,omitempty"` // who has installed the timer
	Members  []string `json:"members,omitempty"`  // the names that the members had in etcd, sorted

	// FollowsMembers says that it needs only the client URL of some member, which Follow finds. With UsesHostCertificate,
	// its own host also has to stay a member.
	FollowsMembers      bool `json:"follows_members,omitempty"`
	UsesHostCertificate bool `json:"uses_host_certificate,omitempty"`
	// LacksCertificate says that it presents no client certificate.
	LacksCertificate bool `json:"lacks_certificate,omitempty"`
	// Certificate is the client certificate that was issued for the timer, in PEM; "" if it has none of its own.
	Certificate string `json:"certificate,omitempty"`
}

// Job returns the job, as far as its names and paths need it.
func (o *Origin) Job() schedule.Job {
	return schedule.Job{Playbook: o.Playbook, Cluster: o.Cluster, User: o.User}
}

// ContinuousFlag is among the arguments of a timer that has a recorder beside it.
const ContinuousFlag = "--continuous"

// IsContinuous reports whether the timer was installed with a recorder.
func (o *Origin) IsContinuous() bool { return slices.Contains(o.Arguments, ContinuousFlag) }

// Text returns the content of the file.
func (o *Origin) Text() string {
	text, _ := json.MarshalIndent(o, "", "  ") // has only strings and numbers
	return string(text) + "\n"
}

// ParseOrigin returns nil for a text that is not an origin.
func ParseOrigin(text []byte) *Origin {
	var o Origin
	if json.Unmarshal(text, &o) != nil || len(o.Arguments) == 0 {
		return nil
	}
	return &o
}

// ReadOrigin is ParseOrigin for a file of this machine.
func ReadOrigin(file string) *Origin {
	text, _ := os.ReadFile(file) // nothing is not an origin
	return ParseOrigin(text)
}

// Update returns the command that updates the timer from the inventory that s selects.
func (o *Origin) Update(s advice.Selection) string {
	return s.Command(append([]string{"schedule"}, o.Arguments...)...)
}

// Title names the timer in a sentence.
func (o *Origin) Title() string { return "timer of " + o.Playbook + " on " + HostTitle(o.On) }

// HostTitle names the host of --on in a sentence.
func HostTitle(on string) string {
	if on == Here {
		return "this machine"
	}
	return on
}

// Subject is a cluster as the operator's inventory describes it now.
type Subject struct {
	Inventory string // its path
	Cluster   engine.Cluster
	Hosts     []engine.HostSpec
	Notices   []engine.Notice
}

// The parts of an inventory that outdate a copy when they change.
const (
	partMembers = "members"
	partID      = "cluster ID"
	partPlaces  = "backup blocks"
	partNotices = "notify blocks"
	partLogin   = "auth block"
	partFiles   = "files of the tls block"
	partKeys    = "keys in identity_files"
	partClient  = "client certificate"
	partCA      = "CA"     // which has no digest: the timer's certificate shows it
	partScheme  = "scheme" // which has no digest: the endpoints show it
)

// Digests returns a digest of each part that a timer depends on. Paths of the operator's own files are
// left out, so that all operators of a site get the same ones. Only those of certificates and keys are an operator's own.
func (s Subject) Digests(keepsBackups bool) map[string]string {
	parts := map[string][]string{partMembers: nil, partNotices: nil, partLogin: {s.Cluster.Auth.Username}}
	for _, h := range s.Hosts {
		if slices.Contains(s.Cluster.Members, h.Name) {
			parts[partMembers] = append(parts[partMembers], h.Name+" "+h.Address)
		}
	}
	if s.Cluster.ID != "" {
		parts[partID] = []string{plainID(s.Cluster.ID)}
	}
	for _, n := range s.Notices {
		parts[partNotices] = append(parts[partNotices], fmt.Sprint(n.Name, n.On))
	}
	for _, b := range s.Cluster.Backups {
		text := fmt.Sprintln(b.Name, b.Host, b.Directory, b.Recipients, b.Keep.Hourly, b.Keep.Daily, b.Keep.Weekly, b.Keep.Monthly)
		if b.S3 != nil {
			text += fmt.Sprintln(b.S3.Endpoint, b.S3.Region, b.S3.Bucket, b.S3.Prefix)
		}
		if b.S3 != nil && b.S3.ServerSideEncryption != "" {
			text += fmt.Sprintln("server_side_encryption", b.S3.ServerSideEncryption, b.S3.KMSKeyID)
		}
		if isEncryptedForIdentities(b) {
			text += "encrypted for identity_files\n"
		}
		if b.KubernetesFiles {
			text += "kubernetes_files\n"
		}
		if b.RecordingWindow != 0 {
			text += fmt.Sprintln("recording_window", b.RecordingWindow)
		}
		if b.SkipsComparison {
			text += "compare_members false\n"
		}
		if keepsBackups {
			parts[partPlaces] = append(parts[partPlaces], text)
		}
	}
	digests := map[string]string{}
	for part, lines := range parts {
		slices.Sort(lines)
		digests[part] = conn.HashText(strings.Join(lines, "\n"))[:16]
	}
	if text := s.readCertificates(); text != "" {
		digests[partFiles] = conn.HashText(text)[:16]
	}
	if text := s.deriveRecipients(); text != "" && keepsBackups {
		digests[partKeys] = conn.HashText(text)[:16]
	}
	return digests
}

func isEncryptedForIdentities(p engine.BackupPlace) bool {
	return p.IsEncrypted() && len(p.Recipients) == 0
}

// deriveRecipients returns the public keys that a timer gets in place of this machine's identity files; "" if there are
// none, or a file cannot be read.
func (s Subject) deriveRecipients() string {
	var all []string
	for _, p := range lists.Filter(s.Cluster.Backups, isEncryptedForIdentities) {
		recipients, err := backup.FindRecipients(p)
		if err != nil {
			return ""
		}
		all = append(all, fmt.Sprintln(p.Name, slices.Sorted(slices.Values(recipients))))
	}
	slices.Sort(all)
	return strings.Join(all, "")
}

// readCertificates returns the authorities and the client certificate of this machine, of which a timer gets
// copies; "" if there are none, or one cannot be read.
func (s Subject) readCertificates() (all string) {
	for _, file := range []string{s.Cluster.TLS.CAFile, s.Cluster.TLS.CertFile} {
		if file == "" {
			continue
		}
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
			return ""
		}
		text, err := input.Read(input.Key, file)
		if err != nil {
			return ""
		}
		all += string(text)
	}
	return all
}

func plainID(id string) string { return strings.TrimLeft(strings.ToLower(id), "0x") }

// Locate returns the name of this machine, and the absolute path of the inventory.
func (s Subject) Locate() (machine, inventory string) {
	machine, _ = os.Hostname()               // without either, a timer is recognized by its members
	inventory, _ = filepath.Abs(s.Inventory) // the same
	return machine, inventory
}

// IsFor reports whether the timer is one of this cluster, and not of another with the same name. Its
// members or its ID may have changed since.
func (o *Origin) IsFor(s Subject) bool {
	return o.Cluster == s.Cluster.Name && (o.isFrom(s) ||
		s.Cluster.ID != "" && plainID(s.Cluster.ID) == plainID(o.ClusterID) ||
		slices.ContainsFunc(slices.Concat(o.Endpoints, o.Spares), func(url string) bool { return world.SharesAddress(s.Cluster.Endpoints, []string{url}) }))
}

// isFrom reports whether the timer was installed from this machine, with this inventory.
func (o *Origin) isFrom(s Subject) bool {
	machine, inventory := s.Locate()
	return o.Machine == machine && o.Inventory == inventory
}

// HasOldCertificates reports whether the certificates that the timer has got from this machine have changed since.
func (o *Origin) HasOldCertificates(s Subject) bool {
	return o.hasOwnPartChanged(s, partFiles)
}

// hasOwnPartChanged compares a part that comes from files of the machine from which the timer was installed.
func (o *Origin) hasOwnPartChanged(s Subject, part string) bool {
	then, now := o.Digests[part], s.Digests(true)[part]
	return o.isFrom(s) && then != "" && now != "" && then != now
}

// HasSameBackups reports whether two timers were installed with the same backup blocks.
func (o *Origin) HasSameBackups(other *Origin) bool {
	return o.Digests[partPlaces] == other.Digests[partPlaces]
}

// FindOutdated returns the parts in which the timer's copy differs from the inventory.
func (o *Origin) FindOutdated(s Subject) []string {
	now := s.Digests(true)
	parts := slices.DeleteFunc(slices.Sorted(maps.Keys(o.Digests)), func(part string) bool {
		return now[part] == o.Digests[part] || !slices.Contains([]string{partMembers, partID, partPlaces, partNotices, partLogin}, part)
	})
	if slices.ContainsFunc(o.Endpoints, func(url string) bool {
		return !slices.Contains(s.Cluster.Endpoints, url) && slices.Contains(s.Cluster.Endpoints, world.WithTLS(url))
	}) {
		parts = append(parts, partScheme)
	}
	if o.LacksCertificate && s.Cluster.TLS.HasCertificate() && pki.SecureURLs(o.Endpoints) != nil {
		parts = append(parts, partClient)
	}
	if o.HasOldCertificates(s) {
		parts = append(parts, partFiles)
	}
	if o.hasOwnPartChanged(s, partKeys) {
		parts = append(parts, partKeys)
	}
	if o.hasOldCA(s) {
		parts = append(parts, partCA)
	}
	return parts
}

// hasOldCA reports whether the inventory names another CA than the one that has issued the timer's certificate. A
// machine that lacks the CA's file cannot tell.
func (o *Origin) hasOldCA(s Subject) bool {
	own, _ := pki.ParseChain([]byte(o.Certificate)) // nil without one
	if len(own) == 0 || s.Cluster.Certificates == nil {
		return false
	}
	authorities, err := pki.ReadChain("ca_file", s.Cluster.Certificates.CAFile)
	return err == nil && !own.IsIssued(authorities)
}

// AssumeNoLogin is for a timer that has not recorded its user, of a cluster that had no authentication until now.
func (o *Origin) AssumeNoLogin() {
	if o.Digests != nil && o.Digests[partLogin] == "" {
		o.Digests[partLogin] = Subject{}.Digests(false)[partLogin]
	}
}

// DescribeOutdated returns a sentence about the result of FindOutdated, for the run that has just changed the cluster.
func (o *Origin) DescribeOutdated(parts []string) string {
	return "The " + o.Title() + " has a copy of the inventory that is outdated in: " + strings.Join(parts, ", ") + "."
}
