package inventory

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Copy is what an inventory says about one cluster, to be written for another machine. The caller
// replaces the paths of files on this one.
type Copy struct {
	Comment string // at its top, without #
	Cluster engine.Cluster
	Hosts   []engine.HostSpec
	Groups  []Group
	Notices []engine.Notice
	Hooks   []byte // as HookText returns them; Copy leaves them out

	serverTLS *engine.ServerTLS
	setups    map[string]string // the lines of setupArguments in the member block of each host
}

// Copy returns a copy for the cluster. URLs of members are complete, as far as they are known.
// What else is read from the hosts, such as the data directory, is only in it if the inventory
// states it.
func (inv *Inventory) Copy(cluster string) Copy {
	c := inv.clusters[cluster]
	out := Copy{Cluster: c.stated, Groups: inv.Groups, Notices: slices.Clone(inv.Notices), serverTLS: c.serverTLS}
	out.Cluster.Scheme = c.spec.Scheme
	out.Cluster.Install = nil
	out.Cluster.Certificates = nil // the CA key stays on this machine
	out.Cluster.Backups = slices.Clone(c.spec.Backups)
	for i, p := range out.Cluster.Backups {
		if p.S3 != nil {
			out.Cluster.Backups[i].S3 = new(*p.S3)
		}
	}
	out.setups = map[string]string{}
	for _, h := range inv.Hosts(c.spec) {
		var setup strings.Builder
		for _, a := range setupArguments() {
			writeAttribute(&setup, a.name, inv.hostNamed[h.Name].stated(a.name))
		}
		out.setups[h.Name] = setup.String()
		stated := inv.hostNamed[h.Name].spec
		h.Settings = stated.Settings
		if slices.Contains(c.spec.Members, h.Name) {
			h.Member.ClientURLs = inv.listEndpoints(c, h)
		} else {
			h.Member.ClientURLs = c.chooseEndpoints(h.Member)
		}
		h.Member.ListenPeerURLs, h.Member.ListenClientURLs = stated.Member.ListenPeerURLs, stated.Member.ListenClientURLs
		h.Member.ServerTLS = stated.Member.ServerTLS
		out.Hosts = append(out.Hosts, h)
	}
	return out
}

// Write returns the text of the inventory.
func (c Copy) Write() ([]byte, error) {
	var b strings.Builder
	for line := range strings.Lines(c.Comment) {
		b.WriteString("# " + line)
	}
	b.WriteString("\ninventory {\nlanguage = 1\n}\n")
	c.writeCluster(&b)
	for _, h := range c.Hosts {
		writeHost(&b, h, c.setups[h.Name])
	}
	for _, g := range c.Groups {
		fmt.Fprintf(&b, "\ngroup %s {\nhosts = %s\n}\n", diag.Quote(g.Name), quoteList(g.Hosts))
	}
	for _, p := range c.Cluster.Backups {
		writeBackup(&b, p)
	}
	for _, n := range c.Notices {
		fmt.Fprintf(&b, "\nnotify %s {\n", diag.Quote(n.Name))
		writeAttribute(&b, "url", n.URL)
		writeAttribute(&b, "url_env", n.URLEnv)
		writeAttribute(&b, "url_file", n.URLFile)
		fmt.Fprintf(&b, "on = %s\n", quoteList(n.On))
		writeAttribute(&b, "template", n.Template)
		b.WriteString("}\n")
	}
	b.Write(c.Hooks)
	src := hclwrite.Format([]byte(strings.TrimPrefix(b.String(), "\n")))
	if _, found := Load("/inventory.hcl", src); found.HasErrors() {
		return nil, fmt.Errorf("cannot write a copy of the inventory: %s", found.Error())
	}
	return src, nil
}

func (c Copy) writeCluster(b *strings.Builder) {
	k := c.Cluster
	fmt.Fprintf(b, "\ncluster %s {\n", diag.Quote(k.Name))
	writeAttribute(b, "id", k.ID)
	if k.API == 2 {
		b.WriteString("api = 2\n")
	}
	writeAttribute(b, "scheme", k.Scheme)
	writeAttribute(b, "token", k.Token)
	writeAttribute(b, "layout", k.Layout)
	writeAttribute(b, "unit", k.Unit)
	writeAttribute(b, "dropin", k.Dropin)
	writeAttribute(b, "env_file", k.EnvFile)
	writeAttribute(b, "data_dir", k.DataDir)
	writeAttribute(b, "user", k.User)
	writeAttribute(b, "group", k.Group)
	fmt.Fprintf(b, "members = %s\n", quoteList(k.Members))
	writeList(b, "endpoints", k.Endpoints)
	writeList(b, "remove_roots", k.RemoveRoots)
	b.WriteString(Draft{TLS: k.TLS, Auth: k.Auth}.client())
	if c.serverTLS != nil {
		writeServerTLS(b, c.serverTLS)
	}
	b.WriteString("}\n")
}

func writeHost(b *strings.Builder, h engine.HostSpec, setup string) {
	fmt.Fprintf(b, "\nhost %s {\naddress = %s\n", diag.Quote(h.Name), diag.Quote(h.Address))
	writeMap(b, "labels", h.Labels)
	k := h.Connection
	fmt.Fprintf(b, "\nconnection %s {\n", diag.Quote(k.Kind))
	writeAttribute(b, "dir", k.Dir)
	writeAttribute(b, "user", k.User)
	writeAttribute(b, "known_hosts", k.KnownHosts)
	writeAttribute(b, "proxy_jump", k.ProxyJump)
	writeAttribute(b, "become_password_env", k.BecomePasswordEnv)
	if k.Become == "sudo" {
		b.WriteString("become = \"sudo\"\n")
	}
	writeList(b, "identity_files", k.IdentityFiles)
	if k.Kind == "ssh" {
		writeAttribute(b, "host_key_policy", k.HostKeyPolicy)
		writeAttribute(b, "transport", k.Transport)
		if k.Port != 0 {
			fmt.Fprintf(b, "port = %d\n", k.Port)
		}
		writeDuration(b, "connect_timeout", k.ConnectTimeout)
		writeDuration(b, "keepalive", k.Keepalive)
		writeDuration(b, "reconnect", k.Reconnect)
	}
	b.WriteString("}\n\nmember {\n")
	writeAttribute(b, "name", h.Member.Name)
	writeList(b, "peer_urls", h.Member.PeerURLs)
	writeList(b, "client_urls", h.Member.ClientURLs)
	writeList(b, "listen_peer_urls", h.Member.ListenPeerURLs)
	writeList(b, "listen_client_urls", h.Member.ListenClientURLs)
	b.WriteString(setup)
	writeMap(b, "settings", h.Settings)
	if h.Member.ServerTLS != nil {
		writeServerTLS(b, h.Member.ServerTLS)
	}
	b.WriteString("}\n}\n")
}

// WriteBackups returns the backup blocks for the places.
func WriteBackups(places []engine.BackupPlace) []byte {
	var b strings.Builder
	for _, p := range places {
		writeBackup(&b, p)
	}
	return hclwrite.Format([]byte(b.String()))
}

func writeBackup(b *strings.Builder, p engine.BackupPlace) {
	fmt.Fprintf(b, "\nbackup %s {\n", diag.Quote(p.Name))
	writeAttribute(b, "directory", p.Directory)
	writeAttribute(b, "host", p.Host)
	writeList(b, "recipients", p.Recipients)
	writeList(b, "identity_files", p.IdentityFiles)
	if p.SkipsEncryption {
		b.WriteString("encrypt = false\n")
	}
	if p.KubernetesFiles {
		b.WriteString("kubernetes_files = true\n")
	}
	if p.SkipsComparison {
		b.WriteString("compare_members = false\n")
	}
	fmt.Fprintf(b, "keep = { hourly = %d, daily = %d, weekly = %d, monthly = %d }\n", p.Keep.Hourly, p.Keep.Daily, p.Keep.Weekly, p.Keep.Monthly)
	writeDuration(b, "recording_window", p.RecordingWindow)
	fmt.Fprintf(b, "max_age = %q\n", p.MaxAge)
	if s := p.S3; s != nil {
		b.WriteString("\ns3 {\n")
		writeAttribute(b, "bucket", s.Bucket)
		writeAttribute(b, "prefix", s.Prefix)
		writeAttribute(b, "endpoint", s.Endpoint)
		writeAttribute(b, "region", s.Region)
		writeAttribute(b, "server_side_encryption", s.ServerSideEncryption)
		writeAttribute(b, "kms_key_id", s.KMSKeyID)
		writeAttribute(b, "ca_file", s.CAFile)
		writeAttribute(b, "credentials_file", s.CredentialsFile)
		writeAttribute(b, "profile", s.Profile)
		if s.PathStyle != nil {
			fmt.Fprintf(b, "path_style = %t\n", *s.PathStyle)
		}
		writeList(b, "credentials_command", s.CredentialsCommand)
		b.WriteString("}\n")
	}
	b.WriteString("}\n")
}

func writeList(b *strings.Builder, name string, values []string) {
	if values != nil {
		fmt.Fprintf(b, "%s = %s\n", name, quoteList(values))
	}
}

func writeMap(b *strings.Builder, name string, values map[string]string) {
	if len(values) == 0 {
		return
	}
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		parts = append(parts, diag.Quote(key)+" = "+diag.Quote(values[key]))
	}
	fmt.Fprintf(b, "%s = { %s }\n", name, strings.Join(parts, ", "))
}

func writeDuration(b *strings.Builder, name string, d time.Duration) {
	if d != 0 {
		fmt.Fprintf(b, "%s = %q\n", name, d)
	}
}
