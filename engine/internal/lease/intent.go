package lease

// Intent is what the plan of a run does, as far as a takeover depends on it.
type Intent struct {
	Starts []string `json:"starts,omitempty"` // the hosts on which it starts or unmasks etcd last
	Stops  []string `json:"stops,omitempty"`  // the hosts on which it stops or masks etcd last

	Restores      bool `json:"restores,omitempty"`
	UndoesRestore bool `json:"undoes_restore,omitempty"`
	Forces        bool `json:"forces,omitempty"` // a new cluster, on one survivor

	// ChangesOnlyFiles says that the old settings and the old binary of a host undo the change there.
	ChangesOnlyFiles bool     `json:"changes_only_files,omitempty"`
	Temporary        []string `json:"temporary,omitempty"` // the names of the settings that it changes and then reverts

	// IsPartial says that the plan has a loop whose changes are known only during the run.
	IsPartial bool `json:"partial,omitempty"`
}

func (in Intent) clean() *Intent {
	for _, list := range []*[]string{&in.Starts, &in.Stops, &in.Temporary} {
		*list = cleanList(*list)
	}
	return &in
}
