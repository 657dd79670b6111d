package etcdunit

import (
	"path"
	"strings"
)

// Origin returns the host's file behind one that etcd is given; "" if the host has none. isCopy says that etcd
// does not see a file that is put in its place before it restarts.
func (s Start) Origin(file string) (origin string, isCopy bool) {
	if origin := s.credentialOrigin(file); origin != "" {
		return origin, true
	}
	if rest, ok := strings.CutPrefix(file, "/etc/ssl/certs/"); ok && s.Env["ETCD_SSL_DIR"] != "" && !s.InContainer() {
		return path.Join(s.Env["ETCD_SSL_DIR"], rest), false // Container Linux's wrapper mounts it
	}
	origin = s.HostPath(file)
	return origin, s.InContainer() && origin != "" && s.HostPath(path.Dir(file)) != path.Dir(origin)
}

// credentialOrigin returns the file of LoadCredential= that systemd copies to this one; "" if there is none.
// In ExecStart=, ${CREDENTIALS_DIRECTORY} is read as empty.
func (s Start) credentialOrigin(file string) (origin string) {
	dir, name := path.Split(file)
	if !strings.HasPrefix(dir, "/run/credentials/") && dir != "%d/" && dir != "/" {
		return ""
	}
	for _, set := range s.unit.settings {
		if set.Section != "Service" || set.Name != "LoadCredential" {
			continue
		}
		id, from, _ := strings.Cut(set.Value, ":")
		if rest, isInFolder := strings.CutPrefix(name, id+"_"); id == "" {
			origin = ""
		} else if id == name {
			origin = from
		} else if isInFolder && origin == "" {
			origin = path.Join(from, rest)
		}
	}
	return origin
}
