package accounts

import (
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
)

// Corrections is a Decision as the arguments of the task that edits the data.
type Corrections struct {
	UsersFrom *string `play:"users_from,nosecret" doc:"The name of a host. The users and roles in its member's present data replace those of the older data, and so does the setting whether authentication is on." default:"those of the older data stay"`
	SetLogin  bool    `play:"set_login" doc:"Give the inventory's user the inventory's password and the role root, and turn authentication on. A missing user is created. The task fails if the data would have no user root." default:"false"`
}

// ChooseEdits derives the password's salt from seed, which has to be new, and the same on all hosts and for any resume.
func (c Corrections) ChooseEdits(ctx context.Context, l engine.Look, seed string) (e renewal.Edits, err error) {
	if c.UsersFrom != nil {
		present, err := readOnce(ctx, l, *c.UsersFrom)
		if err != nil {
			return e, err
		}
		e.Accounts = &present
	}
	if !c.SetLogin {
		return e, nil
	}
	if l.Cluster.Auth.Username == "" {
		return e, errors.New("set_login needs an auth block in the inventory")
	}
	password, err := credential.Password(l.Cluster.Auth)
	if err != nil {
		return e, err
	}
	e.Login = &renewal.Login{User: l.Cluster.Auth.Username}
	e.Login.Hash, err = renewal.HashPassword(password, seed)
	return e, err
}

// Results is a Decision as the results of a task.
type Results struct {
	UsersFrom *string  `play:"users_from" doc:"The host whose present users and roles replace those of the older data; null if those stay."`
	SetLogin  bool     `play:"set_login" doc:"Whether the inventory's user and password have to be written into the older data."`
	Changes   []string `play:"changes" doc:"Clauses for a summary: what is corrected, and which users return or vanish."`
	Question  string   `play:"question" doc:"The message for a task of type confirm, if applications may lose their access or the cluster stays open; else empty."`
	Typed     string   `play:"typed" doc:"The text to type for that question; empty without one."`
}

// Report takes the host with the present accounts.
func (d Decision) Report(host string) Results {
	r := Results{SetLogin: d.SetsLogin, Changes: append([]string{}, d.Changes...), Question: d.Question, Typed: d.Typed}
	if d.TakesOldUsers {
		r.UsersFrom = &host
	}
	return r
}
