package eval

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/sourcename"
)

// The kinds of a restoreSource.
const (
	newSource     = "new"
	backupSource  = "backup"
	momentSource  = "moment"
	fileSource    = "file"
	salvageSource = "salvage"
)

type chosenHost struct {
	Name string `cty:"name"`
}

type hostSetup struct {
	DataDir string `cty:"data_dir"`
}

// sourceChoice is the variables that choose the source. A calling playbook may know them only during the run.
type sourceChoice struct {
	Snapshot    late[string]     `cty:"snapshot"`
	At          late[string]     `cty:"at"`
	Salvage     late[chosenHost] `cty:"salvage"`
	On          late[chosenHost] `cty:"snapshot_on"`
	FromDataDir late[bool]       `cty:"snapshot_from_data_dir"`
}

// restoreSource is where a restore gets its data.
type restoreSource struct {
	unknowns
	Kind         string  `cty:"kind"`
	Text         string  `cty:"text"`
	IsNew        bool    `cty:"is_new"`
	IsFetched    bool    `cty:"is_fetched"`
	Backup       *string `cty:"backup"`
	Moment       *string `cty:"moment"`
	Host         *string `cty:"host"`
	Path         *string `cty:"path"`
	IsMemberData bool    `cty:"is_member_data"`
	Problem      string  `cty:"problem"`
	SalvagedHost string  `cty:"salvaged_host"`
}

func chooseSource(c sourceChoice, hosts map[string]hostSetup, isRehearsal bool) restoreSource {
	text := c.Snapshot.value
	if c.Snapshot.isUnknown {
		text = c.Snapshot.prefix
	}
	form, host, rest := sourcename.Split(text)
	s := restoreSource{
		Text:         text,
		IsNew:        !c.Snapshot.isGiven && !c.At.isGiven && !c.Salvage.isGiven,
		SalvagedHost: c.Salvage.value.Name,
	}
	if c.Snapshot.isGiven {
		s.Path = &text
	}
	_, isListed := hosts[host]
	if isListed {
		s.Host = &host
		s.Path = &rest
	}
	if c.On.isGiven {
		s.Host = &c.On.value.Name
	}
	switch {
	case form == sourcename.Moment && !c.FromDataDir.value:
		s.Moment = &rest
	case c.At.isGiven:
		s.Moment = &c.At.value
	case c.Snapshot.isGiven:
		s.Backup = &text
	default:
		s.Backup = new("latest")
	}

	// A sandbox has no backups, so rehearse builds the snapshot of the moment first, and passes its path as at.
	formOfAt, _, _ := sourcename.Split(c.At.value)
	isBuilt := isRehearsal && formOfAt == sourcename.Path
	if isBuilt {
		s.Text = c.At.value
		s.Path = &c.At.value
	}
	isRecorded := s.Moment != nil && !isBuilt
	namesBackup := c.Snapshot.isGiven && s.Host == nil && form != sourcename.Path
	s.IsFetched = isRecorded || namesBackup
	s.Kind = s.findKind(isRecorded)
	s.IsMemberData = s.isInDataDir(hosts)
	s.Problem = c.findContradiction(s, form, isListed)
	s.markUnknown(c, form, isRehearsal)
	return s
}

// findContradiction returns sentences for the operator; "" if the variables name one source.
func (c sourceChoice) findContradiction(s restoreSource, form sourcename.Form, isHostListed bool) string {
	describesFile := s.Host != nil || c.FromDataDir.value
	switch {
	case s.Moment != nil && (describesFile || (c.Snapshot.isGiven && c.At.isGiven)):
		return "at builds its own snapshot from the continuous backup. Leave out snapshot, snapshot_on and snapshot_from_data_dir, or leave out at."
	case form == sourcename.HostPath && c.On.isGiven:
		return "snapshot names its host already. Leave out snapshot_on."
	case form == sourcename.HostPath && !isHostListed:
		return "The inventory has no host for " + c.Snapshot.value + ". Write snapshot=HOST:/PATH with the name of a host block."
	case c.Salvage.isGiven && (describesFile || c.Snapshot.isGiven || c.At.isGiven):
		return "salvage makes its own snapshot. Leave out snapshot, at, snapshot_on and snapshot_from_data_dir, or leave out salvage."
	}
	return ""
}

func (s restoreSource) findKind(isRecorded bool) string {
	switch {
	case s.SalvagedHost != "":
		return salvageSource
	case isRecorded:
		return momentSource
	case s.IsFetched:
		return backupSource
	case s.IsNew:
		return newSource
	}
	return fileSource
}

// isInDataDir reports whether the path is the data directory of its host, or leads to the database in that directory.
func (s restoreSource) isInDataDir(hosts map[string]hostSetup) bool {
	if s.Path == nil {
		return false
	}
	dir := hosts["localhost"].DataDir
	if s.Host != nil {
		dir = hosts[*s.Host].DataDir
	}
	return slices.Contains([]string{dir, dir + "/member", dir + "/member/snap/db"}, *s.Path)
}

// markUnknown hides the attributes that may change when the unknown variables get their values.
func (s *restoreSource) markUnknown(c sourceChoice, form sourcename.Form, isRehearsal bool) {
	isPath := form == sourcename.Path || form == sourcename.HostPath // its beginning is enough to tell
	lacksForm := c.Snapshot.isUnknown && !isPath
	mayNameMoment := (lacksForm || form == sourcename.Moment) && !c.FromDataDir.value
	lacksMoment := c.At.isUnknown || (mayNameMoment && (lacksForm || c.FromDataDir.isUnknown))
	lacksHost := c.On.isUnknown || (lacksForm && !c.On.isGiven)
	lacksPath := c.Snapshot.isUnknown || (isRehearsal && c.At.isUnknown)
	lacksChoice := c.Snapshot.isUnknown || c.At.isUnknown || c.Salvage.isUnknown
	mayNameBackup := lacksForm || (c.Snapshot.isGiven && form != sourcename.Path)
	lacksFetch := lacksMoment || (mayNameBackup && lacksHost)

	s.unknownIf(lacksChoice || lacksFetch, "kind")
	s.unknownIf(lacksPath, "text")
	s.unknownIf(lacksChoice && s.IsNew, "is_new")
	s.unknownIf(lacksFetch, "is_fetched")
	s.unknownIf(lacksPath || lacksHost, "is_member_data")
	s.unknownIf(lacksChoice || c.On.isUnknown || c.FromDataDir.isUnknown, "problem")
	s.unknownIf(c.Salvage.isUnknown, "salvaged_host")
	s.unknownOrNullIf(lacksMoment || c.Snapshot.isUnknown, "backup")
	s.unknownOrNullIf(lacksMoment, "moment")
	s.unknownOrNullIf(lacksHost, "host")
	s.unknownOrNullIf(lacksPath, "path")
}

// describedSource is the part of a restoreSource that its description needs.
type describedSource struct {
	Kind         string `cty:"kind"`
	Text         string `cty:"text"`
	SalvagedHost string `cty:"salvaged_host"`
}

// fetchedBackup is results of etcd_backup_fetch.
type fetchedBackup struct {
	Name     string `cty:"name"`
	Revision int64  `cty:"revision"`
	Taken    string `cty:"taken"`
}

func describeSource(s describedSource, fetched fetchedBackup, salvagedRevision int64) string {
	switch s.Kind {
	case salvageSource:
		return fmt.Sprintf("the salvaged data of %s, at revision %d", s.SalvagedHost, salvagedRevision)
	case momentSource:
		return fmt.Sprintf("revision %d, recorded %s", fetched.Revision, fetched.Taken)
	case backupSource:
		return fmt.Sprintf("backup %s, taken %s", fetched.Name, fetched.Taken)
	case newSource:
		return "a new snapshot"
	}
	return s.Text
}
