package eval

import (
	"cmp"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// The types of the names host, cluster, run and others. They are variables only
// because Go has no constants of such types; nothing changes them.
var (
	// ServerTLSType has the certificate files that a member serves TLS with.
	ServerTLSType = cty.Object(map[string]cty.Type{
		"cert_file":             cty.String,
		"key_file":              cty.String,
		"ca_file":               cty.String,
		"client_cert_auth":      cty.Bool,
		"peer_cert_file":        cty.String,
		"peer_key_file":         cty.String,
		"peer_ca_file":          cty.String,
		"peer_client_cert_auth": cty.Bool,
	})

	// HostMemberType is the configuration of the member on a host.
	HostMemberType = cty.Object(map[string]cty.Type{
		"server_tls":         ServerTLSType,
		"name":               cty.String,
		"peer_urls":          cty.List(cty.String),
		"client_urls":        cty.List(cty.String),
		"listen_peer_urls":   cty.List(cty.String),
		"listen_client_urls": cty.List(cty.String),
	})

	// HostType is the type that playbooks call host.
	HostType = cty.Object(map[string]cty.Type{
		"name":    cty.String,
		"address": cty.String,
		"labels":  cty.Map(cty.String),
		"member":  HostMemberType,
	})

	// MemberType is one member of a running cluster, as in the results of
	// etcd_members. For an empty list, etcd::member_for returns null of this
	// type.
	MemberType = cty.Object(map[string]cty.Type{
		"id":          cty.String,
		"name":        cty.String,
		"peer_urls":   cty.List(cty.String),
		"client_urls": cty.List(cty.String),
		"started":     cty.Bool,
		"learner":     cty.Bool,
	})

	// BackupPlaceType is a place that keeps backups, as in cluster.backups.
	BackupPlaceType = cty.Object(map[string]cty.Type{
		"name":      cty.String,
		"host":      cty.String,
		"encrypted": cty.Bool,
	})

	// setupType is what may differ between hosts, as in cluster.on.
	setupType = cty.Object(map[string]cty.Type{
		"unit":     cty.String,
		"env_file": cty.String,
		"data_dir": cty.String,
		"user":     cty.String,
		"group":    cty.String,
	})

	// ClusterType is the type of the name cluster.
	ClusterType = cty.Object(map[string]cty.Type{
		"name":      cty.String,
		"token":     cty.String,
		"api":       cty.Number,
		"scheme":    cty.String,
		"layout":    cty.String,
		"unit":      cty.String,
		"dropin":    cty.String,
		"env_file":  cty.String,
		"data_dir":  cty.String,
		"user":      cty.String,
		"group":     cty.String,
		"endpoints": cty.List(cty.String),
		"members":   cty.List(HostType),
		"settings":  cty.Map(cty.Map(cty.String)),
		"backups":   cty.List(BackupPlaceType),
		"on":        cty.Map(setupType),

		"install":      cty.Object(map[string]cty.Type{"allowed": cty.Bool, "version": cty.String}),
		"certificates": cty.Object(map[string]cty.Type{"ca_file": cty.String, "signs": cty.Bool, "names": cty.List(cty.String)}),

		"auth":             cty.Object(map[string]cty.Type{"username": cty.String}),
		"client_cert_auth": cty.Bool,

		"client_cert_auth_implied": cty.Bool,
	})

	// RunType is the type of the name run.
	RunType = cty.Object(map[string]cty.Type{
		"id":           cty.String,
		"started_at":   cty.String,
		"user":         cty.String,
		"rehearsal":    cty.Bool,
		"extended":     cty.Bool,
		"is_extension": cty.Bool,
		"relied_on":    cty.List(cty.String),
		"tasks":        cty.List(cty.String),
	})

	// ErrorType is the type of the name error in a rescue block.
	ErrorType = cty.Object(map[string]cty.Type{
		"task":    cty.String,
		"message": cty.String,
	})
)

// HostValue returns a host as an object for expressions. If the host has no
// configured member, as localhost, its attribute member is null.
func HostValue(h engine.HostSpec) cty.Value {
	member := cty.NullVal(HostMemberType)
	if h.Member.Name != "" {
		member = cty.ObjectVal(map[string]cty.Value{
			"server_tls":         serverTLSValue(h.Member.ServerTLS),
			"name":               cty.StringVal(h.Member.Name),
			"peer_urls":          stringList(h.Member.PeerURLs),
			"client_urls":        stringList(h.Member.ClientURLs),
			"listen_peer_urls":   stringList(h.Member.ListenPeerURLs),
			"listen_client_urls": stringList(h.Member.ListenClientURLs),
		})
	}
	return cty.ObjectVal(map[string]cty.Value{
		"name":    cty.StringVal(h.Name),
		"address": cty.StringVal(h.Address),
		"labels":  stringMap(h.Labels),
		"member":  member,
	})
}

// serverTLSValue returns null if t is nil. Files that are not configured are
// null.
func serverTLSValue(t *engine.ServerTLS) cty.Value {
	if t == nil {
		return cty.NullVal(ServerTLSType)
	}
	file := func(path string) cty.Value {
		if path == "" {
			return cty.NullVal(cty.String)
		}
		return cty.StringVal(path)
	}
	return cty.ObjectVal(map[string]cty.Value{
		"cert_file":             file(t.CertFile),
		"key_file":              file(t.KeyFile),
		"ca_file":               file(t.CAFile),
		"client_cert_auth":      cty.BoolVal(t.ClientCertAuth),
		"peer_cert_file":        file(t.PeerCertFile),
		"peer_key_file":         file(t.PeerKeyFile),
		"peer_ca_file":          file(t.PeerCAFile),
		"peer_client_cert_auth": cty.BoolVal(t.PeerClientCertAuth),
	})
}

// HostsValue returns the value of the name host: a map of all hosts by their
// names.
func HostsValue(hosts []engine.HostSpec) cty.Value {
	m := make(map[string]cty.Value, len(hosts))
	for _, h := range hosts {
		m[h.Name] = HostValue(h)
	}
	return mapOf(HostType, m)
}

// HostList returns the hosts with these names, in the order of names. It leaves
// out unknown names; the check of the inventory has reported them.
func HostList(names []string, hosts []engine.HostSpec) cty.Value {
	return hostList(names, hostsByName(hosts))
}

func hostsByName(hosts []engine.HostSpec) map[string]engine.HostSpec {
	byName := make(map[string]engine.HostSpec, len(hosts))
	for _, h := range hosts {
		byName[h.Name] = h
	}
	return byName
}

func hostList(names []string, byName map[string]engine.HostSpec) cty.Value {
	var list []cty.Value
	for _, n := range names {
		if h, ok := byName[n]; ok {
			list = append(list, HostValue(h))
		}
	}
	return listOf(HostType, list)
}

// GroupsValue returns the value of the name group: the hosts of every group, in
// the order of the inventory.
func GroupsValue(groups map[string][]string, hosts []engine.HostSpec) cty.Value {
	byName := hostsByName(hosts)
	m := make(map[string]cty.Value, len(groups))
	for name, members := range groups {
		m[name] = hostList(members, byName)
	}
	return mapOf(cty.List(HostType), m)
}

// ClusterValue returns the value of the name cluster.
func ClusterValue(c engine.Cluster, hosts []engine.HostSpec) cty.Value {
	return cty.ObjectVal(map[string]cty.Value{
		"name":      cty.StringVal(c.Name),
		"token":     cty.StringVal(c.Token),
		"api":       cty.NumberIntVal(int64(c.API)),
		"scheme":    cty.StringVal(c.Scheme),
		"unit":      cty.StringVal(c.Unit),
		"layout":    cty.StringVal(c.Layout),
		"dropin":    cty.StringVal(c.Dropin),
		"env_file":  cty.StringVal(c.EnvFile),
		"data_dir":  cty.StringVal(c.DataDir),
		"user":      cty.StringVal(c.User),
		"group":     cty.StringVal(c.Group),
		"endpoints": stringList(c.Endpoints),
		"members":   HostList(c.Members, hosts),
		"settings":  settingsValue(hosts),
		"backups":   backupsValue(c.Backups),
		"on":        setupsValue(c, hosts),

		"install":      installValue(c.Install),
		"certificates": certificatesValue(c.Certificates),

		"auth":             cty.ObjectVal(map[string]cty.Value{"username": cty.StringVal(c.Auth.Username)}),
		"client_cert_auth": clientCertAuthValue(c.ClientCerts),

		"client_cert_auth_implied": cty.BoolVal(c.ClientCerts == engine.ClientCertsOnHTTPS),
	})
}

// clientCertAuthValue is null if the inventory says nothing.
func clientCertAuthValue(rule engine.ClientCertRule) cty.Value {
	if rule == "" {
		return cty.NullVal(cty.Bool)
	}
	return cty.BoolVal(rule.Requires())
}

func installValue(i *engine.Install) cty.Value {
	version := cmp.Or(i, &engine.Install{}).Version
	return cty.ObjectVal(map[string]cty.Value{"allowed": cty.BoolVal(i != nil), "version": cty.StringVal(version)})
}

// certificatesValue leaves out the key and the command, which only certificate_stage needs.
func certificatesValue(c *engine.Certificates) cty.Value {
	if c == nil {
		return cty.ObjectVal(map[string]cty.Value{"ca_file": cty.NullVal(cty.String), "signs": cty.False, "names": stringList(nil)})
	}
	return cty.ObjectVal(map[string]cty.Value{"ca_file": cty.StringVal(c.CAFile), "signs": cty.BoolVal(c.Directory == ""), "names": stringList(c.Names)})
}

// setupsValue returns the unit, user and folders of each host, also of localhost.
func setupsValue(c engine.Cluster, hosts []engine.HostSpec) cty.Value {
	valueOf := func(c engine.Cluster) cty.Value {
		return cty.ObjectVal(map[string]cty.Value{
			"unit":     cty.StringVal(c.Unit),
			"env_file": cty.StringVal(c.EnvFile),
			"data_dir": cty.StringVal(c.DataDir),
			"user":     cty.StringVal(c.User),
			"group":    cty.StringVal(c.Group),
		})
	}
	common := valueOf(c)
	all := map[string]cty.Value{"localhost": common}
	for _, h := range hosts {
		if all[h.Name] = common; c.Setups != nil {
			all[h.Name] = valueOf(c.On(h.Name))
		}
	}
	return cty.MapVal(all)
}

// settingsValue returns the settings that the inventory has for each host. They are not part of
// the host's value, because its type is that of variables in released playbooks.
func settingsValue(hosts []engine.HostSpec) cty.Value {
	all := map[string]cty.Value{}
	for _, h := range hosts {
		all[h.Name] = stringMap(h.Settings)
	}
	return mapOf(cty.Map(cty.String), all)
}

func backupsValue(places []engine.BackupPlace) cty.Value {
	var all []cty.Value
	for _, p := range places {
		all = append(all, cty.ObjectVal(map[string]cty.Value{
			"name":      cty.StringVal(p.Name),
			"host":      cty.StringVal(p.Host),
			"encrypted": cty.BoolVal(p.IsEncrypted()),
		}))
	}
	return listOf(BackupPlaceType, all)
}

func stringList(ss []string) cty.Value {
	vs := make([]cty.Value, len(ss))
	for i, s := range ss {
		vs[i] = cty.StringVal(s)
	}
	return listOf(cty.String, vs)
}

func stringMap(texts map[string]string) cty.Value {
	m := make(map[string]cty.Value, len(texts))
	for k, v := range texts {
		m[k] = cty.StringVal(v)
	}
	return mapOf(cty.String, m)
}

// listOf is cty.ListVal that also takes no elements.
func listOf(element cty.Type, list []cty.Value) cty.Value {
	if len(list) == 0 {
		return cty.ListValEmpty(element)
	}
	return cty.ListVal(list)
}

// mapOf is cty.MapVal that also takes no elements.
func mapOf(element cty.Type, m map[string]cty.Value) cty.Value {
	if len(m) == 0 {
		return cty.MapValEmpty(element)
	}
	return cty.MapVal(m)
}
