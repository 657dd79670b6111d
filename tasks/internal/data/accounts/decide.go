package accounts

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
)

// The texts that the operator types.
const (
	CloseText = "turn authentication on"
	OpenText  = "restore without authentication"
)

// Job has the words for a job that puts older data in the place of a cluster's present data.
type Job struct {
	name     string
	data     string // the older data
	replaced string // the cluster with the present data
	result   string // the cluster afterwards
}

// Restore is the Job that restores a snapshot.
func Restore() Job {
	return Job{name: "the restore", data: "the snapshot", replaced: "the old cluster", result: "the restored cluster"}
}

// Undo is the Job that returns to the data which a restore has set aside.
func Undo() Job {
	return Job{name: "the undo", data: "the old data", replaced: "the restored cluster", result: "the old cluster"}
}

// Decision says who can log in to a restored cluster, and how its data is edited for that.
type Decision struct {
	TakesOldUsers bool `json:"takes_old_users,omitempty"` // with their roles, in the place of the snapshot's
	SetsLogin     bool `json:"sets_login,omitempty"`      // see renewal.Login

	// Changes are clauses for the summary: what is edited, and which users return or vanish.
	Changes []string `json:"changes,omitempty"`
	// Question has sentences that the operator must accept by typing Typed; both are "" if there is nothing to ask.
	Question string `json:"question,omitempty"`
	Typed    string `json:"typed,omitempty"`
	// Refusal has the cause and the remedy if the cluster could not admit the inventory; else it is "".
	Refusal string `json:"refusal,omitempty"`
}

// Decide makes the older data admit the inventory, and keeps it as closed as the inventory and the replaced cluster are.
// user is "" without an auth block. old is the replaced cluster; nil if none of its data can be read.
func (j Job) Decide(user string, snapshot Summary, old *Summary) Decision {
	wasClosed := old != nil && old.IsEnabled
	switch {
	case snapshot.IsEnabled && user == "" && snapshot.LoginProblem != "":
		return Decision{Refusal: fmt.Sprintf("Authentication is on in %s, but the inventory has no user, so %s would refuse etcdplay. "+
			"Add an auth block for the user root. If the password is lost, choose a new one: %s sets it.", j.data, j.result, j.name)}
	case snapshot.IsEnabled:
		d := admit(user, snapshot)
		d.Changes = append(d.Changes, compareUsers(user, snapshot, old)...)
		return d
	case user != "" && wasClosed:
		d := admit(user, *old)
		d.TakesOldUsers = true
		d.Changes = slices.Insert(d.Changes, 0, "authentication is off in "+j.data+", so the present users and roles are kept")
		return d
	case user == renewal.Root:
		return j.closeWithOlderUsers(snapshot, old)
	case user != "":
		return j.stayOpen(fmt.Sprintf("The inventory has the user %s, but authentication can only be turned on with a password for root.", user))
	case wasClosed:
		return j.stayOpen("Authentication is on in " + j.replaced + ".")
	}
	return Decision{}
}

// WithoutEdits returns the decision for data that has to return as it is.
func (d Decision) WithoutEdits(isEnabled bool) Decision {
	switch {
	case !d.TakesOldUsers && !d.SetsLogin:
		return d
	case isEnabled:
		return Decision{Refusal: "Leave out keep_revision, so that the user is corrected. Or put the credentials of that time into the inventory."}
	}
	return Decision{
		Changes:  []string{"authentication is off afterwards"},
		Question: "Authentication is off in the old data, so each client will be able to read and write without credentials. To keep the cluster closed, leave out keep_revision.",
		Typed:    OpenText,
	}
}

// admit corrects data that has authentication enabled.
func admit(user string, data Summary) Decision {
	switch {
	case data.LoginProblem == "":
		return Decision{}
	case !slices.Contains(data.Users, user):
		return Decision{SetsLogin: true, Changes: []string{"the inventory's user " + user + " is created, with the role root"}}
	}
	gets := "the inventory's password and the role root"
	switch data.Mismatch {
	case Mismatch{HasOtherPassword: true}:
		gets = "the inventory's password"
	case Mismatch{LacksRole: true}:
		gets = "the role root"
	}
	return Decision{SetsLogin: true, Changes: []string{"the user " + user + " gets " + gets}}
}

func compareUsers(user string, snapshot Summary, old *Summary) (changes []string) {
	if old == nil {
		return nil
	}
	if returning := lists.Without(snapshot.Users, old.Users...); len(returning) > 0 {
		changes = append(changes, "these users return: "+listNames(returning))
	}
	if vanishing := lists.Without(old.Users, append(slices.Clone(snapshot.Users), user)...); len(vanishing) > 0 {
		changes = append(changes, "these users vanish: "+listNames(vanishing))
	}
	return changes
}

func (j Job) closeWithOlderUsers(snapshot Summary, old *Summary) Decision {
	cause := "the users of " + j.replaced + " cannot be read"
	if old != nil {
		cause = "it is off in " + j.replaced + " too"
	}
	admitted := listNames(lists.Union(snapshot.Users, []string{renewal.Root}))
	return Decision{
		SetsLogin: true,
		Changes:   []string{"authentication is turned on, and admits only " + admitted},
		Question: fmt.Sprintf("Authentication is off in %s, and %s. The inventory has an auth block, so %s turns authentication on. "+
			"Only these users will be able to log in: %s. To leave the cluster open, remove the auth block.", j.data, cause, j.name, admitted),
		Typed: CloseText,
	}
}

func (j Job) stayOpen(cause string) Decision {
	return Decision{
		Changes: []string{"authentication is off afterwards"},
		Question: "Authentication is off in " + j.data + ", so each client will be able to read and write without credentials. " + cause +
			" To keep the cluster closed, give the inventory an auth block for the user root, and start a new run.",
		Typed: OpenText,
	}
}

// listNames shortens a long list. Whoever can add users chooses their names, so these must not break a line.
func listNames(users []string) string {
	const most, longest = 20, 60
	shown := lists.Map(users[:min(len(users), most)], func(name string) string { return prose.Shorten(prose.OneLine(name), longest) })
	if len(users) > most {
		shown = append(shown, fmt.Sprintf("%d more", len(users)-most))
	}
	return prose.List(shown)
}
