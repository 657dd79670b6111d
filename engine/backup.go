package engine

import "time"

// BackupPlace is a place where backups are kept: a directory, or a bucket of an S3 storage.
type BackupPlace struct {
	Name      string
	Host      string // the host of the inventory that has Directory; "" means this machine
	Directory string // "" for S3
	S3        *S3    // nil for a directory

	Recipients    []string // public keys of age; without any, backups are encrypted for the keys in IdentityFiles
	IdentityFiles []string // private keys of age, on this machine

	// SkipsEncryption says that backups are stored in plain text on purpose. IdentityFiles then only read older ones.
	SkipsEncryption bool `json:",omitempty"`

	// KubernetesFiles adds the files of the members' hosts that a rebuild of a control plane needs. It
	// requires encryption.
	KubernetesFiles bool `json:",omitempty"`

	// RecordingWindow is how far back from its newest moment a continuous backup stays restorable; 0 means that Keep decides.
	RecordingWindow time.Duration `json:",omitempty"`

	// SkipsComparison switches the daily comparison of the members off, for all destinations of the cluster.
	SkipsComparison bool `json:",omitempty"`

	Keep   BackupKeep
	MaxAge time.Duration // `check` warns when the newest good backup is older; 0 means never
	Range  Range
}

// IsEncrypted reports whether new backups are encrypted. It does not read the keys.
func (p BackupPlace) IsEncrypted() bool {
	return !p.SkipsEncryption && len(p.Recipients)+len(p.IdentityFiles) > 0
}

// BackupKeep says of how many hours, days, weeks and months the newest backup is kept. All zero
// means that nothing is removed.
type BackupKeep struct {
	Hourly, Daily, Weekly, Monthly int
}

// S3 is a bucket, and how to log in. An inventory never has a secret.
type S3 struct {
	Bucket    string
	Prefix    string // of all names in the bucket, without slashes at its ends
	Endpoint  string // a URL; "" means Amazon's for the region
	Region    string
	PathStyle *bool  // whether the bucket is in the path, and not in the host name; nil: as the storage needs it
	CAFile    string // on this machine; "" means the system's authorities

	// ServerSideEncryption is sent with each upload, as the header x-amz-server-side-encryption; "" sends none.
	ServerSideEncryption string `json:",omitempty"`
	KMSKeyID             string `json:",omitempty"` // "" means the storage's default key

	// The variables AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN are used if neither
	// a file nor a command is set; without them, the file ~/.aws/credentials.
	CredentialsFile    string
	Profile            string   // in that file; "" means AWS_PROFILE, or "default"
	CredentialsCommand []string // prints JSON like the credential_process of AWS
}

// Notice is a message about runs to a web address.
type Notice struct {
	Name string
	// Exactly one of these has the URL, which may be a secret.
	URL, URLEnv, URLFile string
	On                   []string // of "failure", "question", "unknown" and "end"
	Template             string   // "json", "slack", or the path of a file with a template
	Range                Range
}
