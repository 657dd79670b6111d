package schedule

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// Target is where a job will run, and what its playbook needs there.
type Target struct {
	Host   string          // its name in the inventory; "" for this machine
	Logins map[string]bool // the hosts that the playbook logs in to
	// Places are the backup places that it uses; nil means all, empty none.
	Places []string
	Env    map[string]string
	// OwnTLS is the copies of the host's client certificate that the service gets, see Job.UseHostFiles; nil
	// if it gets none.
	OwnTLS *engine.TLSFiles
	// Issued is a client certificate of the service's own, and its key, in PEM. It replaces the certificate on the
	// members' hosts. IssuerFile is then the CA certificate, on this machine.
	Issued, IssuerFile string
	// OnlyForCertificate says that it logs in to the members only because they have its client certificate.
	OnlyForCertificate bool
}

// Files is what a job needs beside its units. All but Backups and Commands is in the folder Job.Settings.
type Files struct {
	Texts    map[string]string // contents, by name
	Copies   map[string]string // paths on this machine, by name
	Secrets  map[string]string // the same for files with keys, passwords or secret URLs
	Hidden   map[string]string // contents that are never shown, by name
	Backups  []string          // directories on the host that have backups of the cluster, and no others
	Commands []string          // binaries on the host that the service runs for its S3 credentials
}

// credentials is the name of the file with the access keys of all S3 storages.
const credentials = "credentials"

// issued is the name of the file with Target.Issued.
const issued = "etcd-client-issued.pem"

// preparing replaces the paths of an inventory's copy.
type preparing struct {
	Target
	Files
	dir      string // on the host
	problems engine.Diagnostics
}

// Prepare returns the inventory for the host and the files that it names. dir is their folder
// there. A diagnostic says what the host could not have, such as a variable of this environment.
func Prepare(c inventory.Copy, t Target, dir string) (Files, engine.Diagnostics) {
	p := &preparing{Target: t, dir: dir, Texts: map[string]string{}, Copies: map[string]string{}, Secrets: map[string]string{}, Hidden: map[string]string{}}
	p.client(&c.Cluster)
	p.places(&c.Cluster)
	for i := range c.Hosts {
		before := len(p.problems)
		p.connection(&c.Hosts[i])
		if len(p.problems) > before && t.OnlyForCertificate && slices.Contains(c.Cluster.Members, c.Hosts[i].Name) {
			p.problems[before].Detail += "\n\nThe service needs that SSH login only for etcd's client certificate, which is on the members' hosts. " +
				"If the service should not have an SSH key, name ca_key_file in the certificates block, so that schedule issues a certificate. " +
				"Or get a client certificate from your CA, and name its files on this machine in the tls block, without on_hosts."
			break // the other members would repeat that
		}
	}
	for i := range c.Notices {
		p.notice(&c.Notices[i])
	}
	if len(p.problems) > 0 {
		return Files{}, p.problems
	}
	text, err := c.Write()
	if err != nil {
		p.add(nil, "%s.", err)
	}
	p.Texts["inventory.hcl"] = string(text)
	return p.Files, p.problems
}

func (p *preparing) add(at *engine.Range, format string, args ...any) {
	if at != nil && at.File == "" {
		at = nil
	}
	p.problems = append(p.problems, engine.Diagnostic{
		Severity: engine.Error, Summary: "Cannot be scheduled", Detail: fmt.Sprintf(format, args...), Subject: at,
	})
}

// take has the file copied to the host as name, and replaces its path.
func (p *preparing) take(to map[string]string, name string, file *string) {
	if *file == "" {
		return
	}
	to[name] = *file
	*file = path.Join(p.dir, name)
}

// takeAuthority is take for a file with CA certificates. If the file also has the CA's key, the host gets only the certificates.
func (p *preparing) takeAuthority(name string, file *string) {
	var text []byte
	if info, err := os.Stat(*file); err == nil && info.Mode().IsRegular() { // a pipe can be read only once
		text, _ = input.Read(input.Key, *file) // the upload reports an error
	}
	if !bytes.Contains(text, []byte("PRIVATE KEY-----")) {
		p.take(p.Copies, name, file)
		return
	}
	authorities, err := pki.ParseChain(text)
	if err != nil {
		p.add(nil, "The CA certificates in %s cannot be read: %s.", *file, err)
	}
	p.Texts[name], *file = string(authorities.Encode()), path.Join(p.dir, name)
}

// client replaces what etcdplay needs as a client of etcd.
func (p *preparing) client(c *engine.Cluster) {
	p.takeAuthority("etcd-ca.pem", &c.TLS.CAFile)
	p.take(p.Copies, "etcd-client.pem", &c.TLS.CertFile)
	p.take(p.Secrets, "etcd-client-key.pem", &c.TLS.KeyFile)
	if own := p.OwnTLS; own != nil {
		c.TLS = engine.TLS{CAFile: own.CAFile, CertFile: own.CertFile, KeyFile: own.KeyFile, ServerName: c.TLS.ServerName}
	}
	if p.Issued != "" { // one file has both, so that an interrupted renewal leaves no certificate with another key
		p.Hidden[issued] = p.Issued
		c.TLS = engine.TLS{CAFile: p.IssuerFile, CertFile: path.Join(p.dir, issued), KeyFile: path.Join(p.dir, issued), ServerName: c.TLS.ServerName}
		p.takeAuthority("etcd-ca.pem", &c.TLS.CAFile)
	}
	p.take(p.Secrets, "etcd-password", &c.Auth.PasswordFile)
	if c.Auth.PasswordEnv != "" {
		p.add(nil, "The password of etcd's user %s is in the variable %s, which a service does not have. "+
			"Write it to a file, and set password_file instead of password_env in the inventory.",
			c.Auth.Username, c.Auth.PasswordEnv)
	}
}

func (p *preparing) places(c *engine.Cluster) {
	var used []engine.BackupPlace
	for _, b := range c.Backups {
		if p.Places != nil && !slices.Contains(p.Places, b.Name) {
			continue
		}
		recipients, err := backup.FindRecipients(b)
		if err != nil {
			p.add(&b.Range, "No backup can be stored in %s: %s.", b.Name, err)
		}
		b.Recipients, b.IdentityFiles = recipients, nil // the private keys stay on this machine
		switch {
		case b.S3 != nil:
			p.take(p.Copies, "s3-"+b.Name+"-ca.pem", &b.S3.CAFile)
			p.accessKeys(&b)
		case b.Host == "" && p.Host != "":
			p.add(&b.Range, "Backup %q is a directory on this machine, which %s cannot reach. If the directory is on %[2]s, write host = %[2]q.", b.Name, p.Host)
		case b.Host == p.Host:
			b.Host = ""
			if hidden := findHiddenFolder(b.Directory); hidden != "" {
				p.add(&b.Range, "Backup %q is in %s, and the service has no access to %s. Choose another directory, such as /srv/etcd-backups.", b.Name, b.Directory, hidden)
			}
			p.Backups = append(p.Backups, path.Join(b.Directory, c.Name))
		}
		used = append(used, b)
	}
	c.Backups = used
}

// accessKeys copies the access keys of a storage, but not the other profiles of their file.
func (p *preparing) accessKeys(b *engine.BackupPlace) {
	const advice = `Write the access keys into a file, preferably those of a user that can do nothing else, and set credentials_file = "PATH" in the inventory.`
	s := b.S3
	file, profile := s.CredentialsFile, cmp.Or(s.Profile, p.Env["AWS_PROFILE"], "default")
	switch {
	case s.CredentialsCommand != nil:
		p.credentialsCommand(b)
		return
	case file == "" && s.Profile == "" && p.Env["AWS_ACCESS_KEY_ID"] != "":
		p.add(&b.Range, "The access keys of backup %q are in the variable AWS_ACCESS_KEY_ID, which a service does not have. %s", b.Name, advice)
		return
	case file == "":
		file = filepath.Join(p.Env["HOME"], ".aws", "credentials")
	}
	text, err := input.Read(input.Settings, file)
	if errors.Is(err, fs.ErrNotExist) {
		p.add(&b.Range, "There is no file %s with the access keys of backup %q. %s", file, b.Name, advice)
		return
	}
	if err != nil {
		p.add(&b.Range, "The access keys of backup %q cannot be read: %s.", b.Name, err)
		return
	}
	keys := readProfile(string(text), profile)
	if keys == "" {
		p.add(&b.Range, "%s has no profile %q with the access keys of backup %q.", file, profile, b.Name)
		return
	}
	if sessionToken.MatchString(keys) {
		p.add(&b.Range, "The access keys of backup %q, in profile %q of %s, have a session token, so they expire within hours. For temporary keys, set credentials_command. For long-lived keys: %s", b.Name, profile, file, advice)
		return
	}
	p.Hidden[credentials] += "[" + b.Name + "]\n" + keys
	s.CredentialsFile, s.Profile = path.Join(p.dir, credentials), b.Name
}

// credentialsCommand puts the command into a secret script, because its arguments may have a token. The playbook
// schedule makes a secret file executable if its name ends in -command.
func (p *preparing) credentialsCommand(b *engine.BackupPlace) {
	argv := b.S3.CredentialsCommand
	switch hidden := findHiddenFolder(argv[0]); {
	case !path.IsAbs(argv[0]):
		p.add(&b.Range, "The access keys of backup %q come from a command, %s, and a service does not have your search path. Write the command's absolute path on the timer's host.", b.Name, argv[0])
	case hidden != "":
		p.add(&b.Range, "The access keys of backup %q come from a command, %s, and the service has no access to %s. Install it elsewhere, such as in /usr/local/bin.", b.Name, argv[0], hidden)
	default:
		name := "s3-" + b.Name + "-command"
		p.Hidden[name] = "#!/bin/sh\nexec " + advice.Shell(argv...) + "\n"
		p.Commands = append(p.Commands, argv[0])
		b.S3.CredentialsCommand = []string{path.Join(p.dir, name)}
	}
}

// findHiddenFolder returns "" unless the service cannot see the path.
func findHiddenFolder(file string) string {
	return cmp.Or(lists.Filter(hiddenFolders, func(f string) bool { return strings.HasPrefix(path.Clean(file)+"/", f+"/") })...)
}

var sessionToken = lazyregexp.New(`(?im)^aws_(session|security)_token[ \t]*=[ \t]*\S`)

// readProfile returns the lines of one section of a credentials file; "" if it has none.
func readProfile(text, profile string) string {
	var b strings.Builder
	within := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "["); ok {
			name = strings.TrimSpace(strings.TrimSuffix(name, "]"))
			within = strings.TrimSpace(strings.TrimPrefix(name, "profile ")) == profile
			continue
		}
		if within && line != "" && !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, ";") {
			b.WriteString(line + "\n")
		}
	}
	return b.String()
}

// connection replaces how a host is reached. Those that the playbook does not log in to need no key.
func (p *preparing) connection(h *engine.HostSpec) {
	c := &h.Connection
	if !p.Logins[h.Name] {
		*c = engine.Connection{Kind: "none"}
		return
	}
	var missing []string
	for _, a := range []struct {
		name    string
		present bool
	}{{"user", c.User != ""}, {"identity_files", len(c.IdentityFiles) > 0}, {"known_hosts", c.KnownHosts != ""}} {
		if !a.present {
			missing = append(missing, a.name)
		}
	}
	switch {
	case c.Kind != "ssh":
		p.add(&h.Range, "The playbook works on %s, which a service cannot reach by connection %q.", h.Name, c.Kind)
		return
	case len(missing) > 0:
		p.add(&h.Range, "The playbook logs in to %s, and a service has neither your SSH configuration nor your agent. Write %s in the connection of the inventory.", h.Name, strings.Join(missing, " and "))
		return
	case c.BecomePasswordEnv != "":
		p.add(&h.Range, "The playbook needs sudo on %s, with a password in the variable %s, which a service does not have. Allow %s to use sudo there without a password: see etcdplay sudoers.", h.Name, c.BecomePasswordEnv, c.User)
		return
	}
	c.Transport, c.HostKeyPolicy = "native", "strict"
	p.takeShared(p.Copies, "known_hosts", &c.KnownHosts)
	c.IdentityFiles = slices.Clone(c.IdentityFiles)
	for i := range c.IdentityFiles {
		p.takeShared(p.Secrets, "ssh-key", &c.IdentityFiles[i])
	}
}

// takeShared is take for a file that several hosts may have in common.
func (p *preparing) takeShared(to map[string]string, name string, file *string) {
	for n, free := 1, name; ; n++ {
		if n > 1 {
			free = fmt.Sprintf("%s-%d", name, n)
		}
		if taken, ok := to[free]; !ok || taken == *file {
			p.take(to, free, file)
			return
		}
	}
}

func (p *preparing) notice(n *engine.Notice) {
	if n.URLEnv != "" {
		p.add(&n.Range, "The URL of notify %q is in the variable %s, which a service does not have. "+
			"Write it to a file, and set url_file instead of url_env in the inventory.", n.Name, n.URLEnv)
	}
	name := "notify-" + n.Name + "-url"
	if n.URL != "" {
		p.Hidden[name] = n.URL
		n.URL, n.URLFile = "", path.Join(p.dir, name)
	} else {
		p.take(p.Secrets, name, &n.URLFile)
	}
	if n.Template != "json" && n.Template != "slack" {
		p.take(p.Copies, "notify-"+n.Name+"-template", &n.Template)
	}
}

// AddSite adds the files of a playbook of the site, by their paths on this machine, and returns the
// path of the playbook on the host. The files keep their places beside each other.
func (f *Files) AddSite(dir, playbook string, sources map[string][]byte) (string, error) {
	main, err := filepath.Abs(playbook)
	if err != nil {
		return "", err
	}
	top, files := filepath.Dir(main), map[string]string{}
	for name, text := range sources {
		file, err := filepath.Abs(name)
		if err != nil {
			return "", err
		}
		for top != "/" && !strings.HasPrefix(file, top+"/") {
			top = filepath.Dir(top)
		}
		files[file] = string(text)
	}
	for file, text := range files {
		f.Texts[path.Join("site", strings.TrimPrefix(file, top))] = text
	}
	return path.Join(dir, "site", strings.TrimPrefix(main, top)), nil
}

// AddValues adds files with values of variables, which may be secret, and returns the arguments for
// these and for single values.
func (f *Files) AddValues(dir string, varsFiles, vars []string) (arguments []string, err error) {
	for i, file := range varsFiles {
		name := fmt.Sprintf("values-%d.hcl", i+1)
		if f.Secrets[name], err = filepath.Abs(file); err != nil {
			return nil, err
		}
		arguments = append(arguments, "--vars-file="+path.Join(dir, name))
	}
	for _, v := range vars {
		arguments = append(arguments, "--var="+v)
	}
	return arguments, nil
}

// Has reports whether there is a file of this name, or a folder.
func (f *Files) Has(name string) bool {
	for _, files := range []map[string]string{f.Texts, f.Copies, f.Secrets, f.Hidden} {
		if _, ok := files[name]; ok {
			return true
		}
	}
	return slices.Contains(f.Folders(), name)
}

// Folders are those below Job.Settings, from the top down.
func (f *Files) Folders() []string {
	seen := map[string]bool{}
	for name := range f.Texts {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			seen[dir] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}
