package engine

import "strings"

// Setup is what may differ between the hosts of one cluster. The fields are those of Cluster.
type Setup struct {
	Unit, EnvFile, DataDir, User, Group string
	RemoveRoots                         []string
	ReadFrom                            map[string]string
}

// On returns the cluster with the unit, user and folders of a host. A task gets the cluster of its own
// host. Code that reads another host must call On for that one. For a host that the inventory does not
// have, the result is c.
func (c Cluster) On(host string) Cluster {
	if s, ok := c.Setups[host]; ok {
		c.Unit, c.EnvFile, c.DataDir, c.User, c.Group = s.Unit, s.EnvFile, s.DataDir, s.User, s.Group
		c.RemoveRoots, c.ReadFrom = s.RemoveRoots, s.ReadFrom
	}
	return c
}

// UnitOn returns the name that a unit of this host has on another. Only that of the member may differ.
func (c Cluster) UnitOn(host, unit string) string {
	if unit == c.Unit {
		return c.On(host).Unit
	}
	return unit
}

// PathOn returns the path on another host that corresponds to one on this host. Only the data directory
// may differ, with what is in it and what is named after it, such as DIR.restored-RUN.
func (c Cluster) PathOn(host, path string) string {
	if rest, ok := strings.CutPrefix(path, c.DataDir); ok && c.DataDir != "" && (rest == "" || rest[0] == '/' || rest[0] == '.') {
		return c.On(host).DataDir + rest
	}
	return path
}

// Units returns the unit of each host, by the host's name; nil if the hosts are alike.
func (c Cluster) Units() map[string]string {
	if c.Setups == nil {
		return nil
	}
	units := make(map[string]string, len(c.Setups))
	for host, s := range c.Setups {
		units[host] = s.Unit
	}
	return units
}
