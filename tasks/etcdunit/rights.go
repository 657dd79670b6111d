package etcdunit

import "slices"

// PlainUser returns the user and the group of etcd, if they alone decide which files it may read.
// user is "" if more does, or if this cannot be determined. group is "" for that of the user.
func (s Start) PlainUser() (user, group string) {
	more := []string{"SupplementaryGroups", "AmbientCapabilities", "BindPaths", "BindReadOnlyPaths", "ExecStartPre"}
	hasMoreRights := slices.ContainsFunc(more, func(name string) bool { return s.unit.last(name).Value != "" })
	startsAsRoot := s.unit.last("User").Value == "" && !s.InContainer() && !s.hasDynamicUser()
	wrapperSetsUser := startsAsRoot && s.Env["ETCD_USER"] != "" && s.User() != "root"
	hasUser := s.UserSetting() != "" || wrapperSetsUser
	if !hasUser || hasMoreRights {
		return "", ""
	}
	return s.User(), s.unit.last("Group").Value
}
