package inventory

import (
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// backup is a backup block.
type backup struct {
	engine.BackupPlace
	block *block
}

// The defaults fit a backup every night.
const (
	defaultDaily, defaultWeekly, defaultMonthly = 7, 4, 12

	defaultMaxAge = 26 * time.Hour
)

func backupFields() []field {
	return []field{
		{name: "directory", ty: cty.String, def: "none", doc: "The directory in which the backups are stored. Either this or an s3 block is required. " +
			"A relative path is relative to the inventory; on another host the path must be absolute."},
		{name: "host", ty: cty.String, def: "the machine that runs etcdplay", doc: "The name of the host that has the directory."},
		{name: "recipients", ty: cty.List(cty.String), def: "the public keys of identity_files", doc: "The age public keys to encrypt the backups for, as age-keygen prints them. Anyone who has one of the matching private keys can read the backups."},
		{name: "identity_files", ty: cty.List(cty.String), check: checkLocalPath, def: "none", doc: "Files with age private keys. They are needed to read an encrypted backup. Without recipients, backups are encrypted for these keys, so taking a backup needs all of the files too."},
		{name: "encrypt", ty: cty.Bool, def: "true, except for a directory with neither recipients nor identity_files", doc: "Whether backups are encrypted. Storing a backup in S3 needs recipients, identity_files, or encrypt = false."},
		{name: "kubernetes_files", ty: cty.Bool, def: "false", doc: "Whether backups also contain what a rebuild of a Kubernetes control plane needs, from each member's host: /etc/kubernetes/pki and the encryption configuration, or the server token of k3s and RKE2. Requires encryption."},
		{name: "keep", ty: cty.Map(cty.Number), def: fmt.Sprintf("{ hourly = 0, daily = %d, weekly = %d, monthly = %d }", defaultDaily, defaultWeekly, defaultMonthly), doc: "The retention policy: for how many hours, days, weeks and months to keep the newest backup of each. " +
			"An omitted count has its default. If all counts are 0, no backup is removed."},
		{name: "recording_window", ty: cty.String, kind: engine.Duration, def: "the time that keep covers, but at least 24h and at most 168h", doc: "How far back a continuous backup can be restored to any moment, counted from the newest recorded moment. " +
			"Retention keeps the segments and backups of this time in addition to those that keep selects."},
		{name: "compare_members", ty: cty.Bool, def: "true", doc: "Whether a backup compares the data of the members once a day. If any backup block has false, no backup compares them, except to end a difference that was found before."},
		{name: "max_age", ty: cty.String, check: checkMaxAge, def: "26h", doc: "etcdplay check warns if the newest good backup is older than this. \"0s\" disables the warning."},
	}
}

func s3Fields() []field {
	return []field{
		{name: "bucket", ty: cty.String, required: true, check: checkBucket, doc: "The name of the bucket, which must exist."},
		{name: "prefix", ty: cty.String, check: checkPrefix, def: "none", doc: "The prefix of all object names in the bucket, such as etcd/prod."},
		{name: "endpoint", ty: cty.String, kind: engine.URL, check: checkEndpoint, secret: "this is not a URL with only a scheme, a host and a port. Write for example \"https://s3.example.net:9000\"; the bucket and its prefix have arguments of their own.", def: "the Amazon S3 endpoint of the region", doc: "The URL of the storage."},
		{name: "region", ty: cty.String, check: checkWord, def: "the region that the storage reports", doc: "The region of the bucket."},
		{name: "path_style", ty: cty.Bool, def: "as the storage needs it", doc: "Whether to use path-style URLs, which have the bucket name in the path instead of the host name."},
		{name: "server_side_encryption", ty: cty.String, check: checkEncryption, def: "none, and the bucket's default applies", doc: "The server-side encryption that each upload asks for: AES256 (SSE-S3), aws:kms (SSE-KMS) or aws:kms:dsse. Some bucket policies require it."},
		{name: "kms_key_id", ty: cty.String, check: checkWord, def: "the default key of the storage", doc: "The ID or ARN of the KMS key, if server_side_encryption is aws:kms or aws:kms:dsse."},
		{name: "ca_file", ty: cty.String, check: checkLocalPath, def: "the CA certificates of the system", doc: "The CA certificates that etcdplay verifies the storage with."},
		{name: "credentials_file", ty: cty.String, check: checkLocalPath, def: "the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; without them, ~/.aws/credentials", doc: "The file with the access keys, in the format of AWS."},
		{name: "profile", ty: cty.String, check: checkWord, def: "the value of AWS_PROFILE; else default", doc: "The profile in the credentials file. If it is set, access keys in environment variables are not used."},
		{name: "credentials_command", ty: cty.List(cty.String), def: "none", doc: "A command that prints the access keys, with its arguments. It prints JSON like the credential_process of AWS, and is run without a shell."},
	}
}

// readBackup reads a backup block. checkBackups checks it against the rest of the inventory.
func (r *reader) readBackup(b *hclsyntax.Block) {
	place := placeOf(b)
	name, ok := r.readName(b)
	if !ok {
		return
	}
	o := r.readBlock(b, place, backupFields(), "s3")
	p := engine.BackupPlace{
		Name: name, Host: o.stringOr("host", ""), Recipients: o.stringList("recipients"), IdentityFiles: r.localPaths(o, "identity_files"),
		Keep: r.readKeep(o), MaxAge: defaultMaxAge, Range: *diag.Range(headerRangeOf(b)),
	}
	if p.Host == Localhost {
		p.Host = ""
	}
	if _, written := o.values["max_age"]; written {
		p.MaxAge = 0
		o.setDuration("max_age", &p.MaxAge)
	}
	o.setDuration("recording_window", &p.RecordingWindow)
	if v, isWritten := o.values["compare_members"]; isWritten {
		p.SkipsComparison = v.False()
	}
	if in := findBlock(o.Body, "s3"); in != nil { // readBlock reports a second one
		p.S3 = r.readS3(in, place)
	}
	p.Directory = r.readDirectory(o, p.Host)
	r.checkRecipients(o)
	p.SkipsEncryption = r.readEncrypt(o, p)
	if v, ok := o.values["kubernetes_files"]; ok && v.True() {
		p.KubernetesFiles = true
		const why = "kubernetes_files adds the private keys of the cluster, so these backups must be encrypted. "
		switch {
		case p.SkipsEncryption:
			r.add(diag.BadBackup, "Private keys without encryption", o.ranges["kubernetes_files"], place, why+"Remove encrypt = false, or kubernetes_files.")
		case !namesKey(o, p):
			r.add(diag.BadBackup, "Private keys without encryption", o.ranges["kubernetes_files"], place, why+addRecipients)
		}
	}

	_, directory := o.ranges["directory"]
	_, host := o.ranges["host"]
	switch {
	case directory && p.S3 != nil:
		r.add(diag.BadBackup, "Two destinations in one backup block", o.headerRange(), place, "A backup block has either a directory or an s3 block. To keep backups in both destinations, write two backup blocks.")
	case !directory && p.S3 == nil:
		r.add(diag.BadBackup, "No backup destination", o.headerRange(), place, `Say where the backups are kept: write directory = "PATH", or a block s3 { ... }.`)
	case host && p.S3 != nil:
		r.add(diag.BadBackup, "Host without a directory", o.ranges["host"], place, "host says which host has the directory. Backups in an S3 storage are sent there by the machine that runs etcdplay. Remove host.")
	}
	r.backups = append(r.backups, &backup{BackupPlace: p, block: o})
}

const addRecipients = "Add recipients with a public key; age-keygen -o backup.key creates a key pair."

// namesKey reports whether a backup block says which keys to encrypt for. Wrong recipients have their own report.
func namesKey(o *block, p engine.BackupPlace) bool {
	_, hasRecipients := o.ranges["recipients"]
	return hasRecipients || len(p.IdentityFiles) > 0
}

// readEncrypt reports whether the block says encrypt = false. An S3 destination without keys is valid, because listing and
// restoring need none; storing there is refused.
func (r *reader) readEncrypt(o *block, p engine.BackupPlace) (skips bool) {
	v, isWritten := o.values["encrypt"]
	switch {
	case !isWritten:
		return false
	case v.True() && !namesKey(o, p):
		r.add(diag.BadBackup, "Encryption without a key", o.ranges["encrypt"], o.place, "encrypt = true needs a key to encrypt for. "+addRecipients)
	case v.False() && len(p.Recipients) > 0:
		r.add(diag.BadBackup, "Recipients without encryption", o.ranges["encrypt"], o.place, "recipients have no effect with encrypt = false. Remove one of the two.")
	}
	return v.False()
}

// readDirectory returns the directory of a backup block as an absolute path.
func (r *reader) readDirectory(o *block, host string) string {
	dir, written := o.values["directory"]
	if !written {
		return ""
	}
	problem, path := "", dir.AsString()
	if host == "" {
		problem, path = checkLocalPath(path), resolvePath(r.dir, path)
	} else if err := eval.CheckKind(engine.AbsPath, nil, path); err != nil {
		problem = fmt.Sprintf("%s This is a path on the host %s.", err, quoted(host))
	}
	path = filepath.Clean(path)
	if problem == "" && path == "/" {
		problem = "backups cannot be stored in the root directory. Use a dedicated directory."
	}
	if problem != "" {
		r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges["directory"], o.place, `Argument "directory": %s`, problem)
	}
	return path
}

func (r *reader) readKeep(o *block) engine.BackupKeep {
	k := engine.BackupKeep{Daily: defaultDaily, Weekly: defaultWeekly, Monthly: defaultMonthly}
	v, ok := o.values["keep"]
	if !ok {
		return k
	}
	counts := map[string]*int{"hourly": &k.Hourly, "daily": &k.Daily, "weekly": &k.Weekly, "monthly": &k.Monthly}
	report := func(format string, args ...any) {
		r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges["keep"], o.place, `Argument "keep": `+format, args...)
	}
	for key, value := range v.Elements() {
		name := key.AsString()
		n, _ := value.AsBigFloat().Int64()
		switch {
		case counts[name] == nil:
			report("there is no %q. It can have hourly, daily, weekly and monthly.%s", name, diag.DidYouMean(name, slices.Sorted(maps.Keys(counts))))
		case n < 0 || n > maxKept:
			report("%s = %s is not between 0 and %d.", name, diag.Value(value, ""), maxKept)
		default:
			*counts[name] = int(n)
		}
	}
	return k
}

// maxKept is more than any retention needs: a backup of each hour for a year.
const maxKept = 10000

func checkMaxAge(s string) string {
	if d, err := time.ParseDuration(s); err == nil && d == 0 {
		return ""
	}
	if _, err := eval.ParseDuration(s); err != nil {
		return err.Error()
	}
	return ""
}

// recipientForm is that of a public key of age, the usual and the post-quantum one. Their
// checksums are checked where backups are encrypted.
var recipientForm = lazyregexp.New(`^age1([02-9ac-hj-np-z]{58}|pq1[02-9ac-hj-np-z]{100,})$`)

func (r *reader) checkRecipients(o *block) {
	for i, s := range o.stringList("recipients") {
		at := o.elementRange("recipients", i)
		switch {
		case strings.HasPrefix(strings.ToUpper(strings.TrimSpace(s)), "AGE-SECRET-KEY-"), strings.Contains(s, "PRIVATE KEY"):
			r.addHidden(diag.BadBackup, "Secret in an inventory", at, o.place, "This is a private key, which everybody who reads the inventory could use. Write the public key that belongs to it, which age-keygen -y prints, and name the file with the private key in identity_files.")
		case !recipientForm.MatchString(s):
			r.add(diag.UnsuitableValue, "Unsuitable value", at, o.place, `Argument "recipients": %s is not an age public key. Copy all of it from the output of age-keygen; it begins with age1.`, quoted(s))
		}
	}
	if v, written := o.values["recipients"]; written && v.LengthInt() == 0 {
		r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges["recipients"], o.place, `Argument "recipients": the list is empty. If backups are not to be encrypted, write encrypt = false instead.`)
	}
}

func (r *reader) readS3(b *hclsyntax.Block, place diag.Place) *engine.S3 {
	o := r.readBlock(b, place, s3Fields())
	s := &engine.S3{
		Bucket: o.stringOr("bucket", ""), Prefix: strings.Trim(o.stringOr("prefix", ""), "/"),
		Endpoint: strings.TrimSuffix(o.stringOr("endpoint", ""), "/"), Region: o.stringOr("region", ""), CAFile: r.localPath(o, "ca_file"),
		CredentialsFile: r.localPath(o, "credentials_file"), Profile: o.stringOr("profile", ""),
		CredentialsCommand:   o.stringList("credentials_command"),
		ServerSideEncryption: o.stringOr("server_side_encryption", ""), KMSKeyID: o.stringOr("kms_key_id", ""),
	}
	if s.KMSKeyID != "" && !strings.HasPrefix(s.ServerSideEncryption, "aws:kms") {
		r.add(diag.BadBackup, "KMS key without KMS encryption", o.ranges["kms_key_id"], place, `Write server_side_encryption = "aws:kms", or remove kms_key_id.`)
	}
	if v, ok := o.values["path_style"]; ok {
		s.PathStyle = new(v.True())
	}
	_, file := o.ranges["credentials_file"]
	_, profile := o.ranges["profile"]
	switch command, written := o.ranges["credentials_command"]; {
	case !written:
	case file:
		r.add(diag.BadBackup, "Two sources of credentials", command, place, "Only one of credentials_file and credentials_command is allowed. Remove the other.")
	case profile:
		r.add(diag.BadBackup, "Profile without a file", o.ranges["profile"], place, "profile has no effect with credentials_command. Remove one of the two.")
	case s.CredentialsCommand != nil && (len(s.CredentialsCommand) == 0 || s.CredentialsCommand[0] == ""):
		r.add(diag.UnsuitableValue, "Unsuitable value", command, place, `Argument "credentials_command": it has no program. Write for example ["pass", "show", "s3"].`)
	case len(s.CredentialsCommand) > 0 && strings.Contains(s.CredentialsCommand[0], "/"):
		s.CredentialsCommand[0] = resolvePath(r.dir, s.CredentialsCommand[0])
	}
	return s
}

func checkEncryption(s string) string {
	if !slices.Contains([]string{"AES256", "aws:kms", "aws:kms:dsse"}, s) {
		return quoted(s) + ` is not a kind of server-side encryption. Write "AES256", "aws:kms" or "aws:kms:dsse".`
	}
	return ""
}

var bucketForm = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]$`)

func checkBucket(s string) string {
	switch {
	case strings.ContainsAny(s, "/:"):
		return quoted(s) + " is not the name of a bucket. Write only its name; the rest belongs in prefix and endpoint."
	case !bucketForm.MatchString(s):
		return quoted(s) + " is not the name of a bucket. A bucket name has 3 to 63 letters, digits, dots and dashes."
	}
	return ""
}

func checkPrefix(s string) string {
	for part := range strings.SplitSeq(strings.Trim(s, "/"), "/") {
		if part == "" || part == "." || part == ".." || checkLabel(part) != "" {
			return quoted(s) + " is not a valid prefix for object names. Write for example \"etcd/prod\"."
		}
	}
	return ""
}

func checkEndpoint(s string) string {
	u, err := url.Parse(s)
	if err != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return "it has more than a scheme, a host and a port."
	}
	return ""
}

func checkWord(s string) string {
	if s == "" || strings.ContainsFunc(s, func(c rune) bool { return c <= 0x20 || c == 0x7f }) {
		return quoted(s) + " is not a name. Write one word."
	}
	return ""
}

// checkBackups checks what the backup blocks say about hosts, and compares them with each
// other. It gives the places to all clusters.
func (r *reader) checkBackups() {
	first := map[string]*backup{}
	for _, b := range r.backups {
		at, place := b.block.ranges["host"], b.block.place
		switch {
		case b.Host == "" || b.S3 != nil:
		case r.hostNamed[b.Host] == nil && !r.declaredHosts[b.Host]:
			r.add(diag.UnknownHost, "Unknown host", at, place, "This inventory has no host %q.%s", b.Host, diag.DidYouMean(b.Host, slices.Sorted(maps.Keys(r.hostNamed))))
		default:
			r.checkOutsideOfData(b)
		}
		key := b.Host + ":" + b.Directory
		if b.S3 != nil {
			key = strings.Join([]string{b.S3.Endpoint, b.S3.Region, b.S3.Bucket, b.S3.Prefix}, " ")
		}
		if other := first[key]; other != nil && (b.Directory != "" || b.S3 != nil && b.S3.Bucket != "") {
			r.add(diag.BadBackup, "Duplicate backup destination", b.block.headerRange(), place, "The backup %q at %s has the same destination, so the retention of each would remove backups that the other keeps. "+
				"Remove one of the two, or change its destination.", other.Name, r.describeLine(other.Range))
			continue
		}
		first[key] = b
	}
	for _, c := range r.clusters {
		for _, b := range r.backups {
			c.stated.Backups = append(c.stated.Backups, b.BackupPlace)
		}
		c.spec.Backups = c.stated.Backups
	}
}

// checkOutsideOfData reports a directory that playbooks move or delete together with the data
// of a member.
func (r *reader) checkOutsideOfData(b *backup) {
	for _, c := range r.clusters {
		data := c.spec.DataDir
		if b.Directory == data || strings.HasPrefix(b.Directory, data+"/") || strings.HasPrefix(b.Directory, data+".") {
			r.add(diag.BadBackup, "Backups in the data directory", b.block.ranges["directory"], b.block.place,
				"%s belongs to the data directory of the members of %q, %s. Playbooks move and delete that directory. Write a directory outside of it.", quoted(b.Directory), c.spec.Name, data)
			return
		}
	}
}
