package auth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// etcd tries no login while authentication is off. So this program's own is judged before, and proved right afterwards.

// judgeLogin says whether every member would accept this program's login.
func judgeLogin(ctx context.Context, l engine.Look, c world.Cluster) (v world.Verdict) {
	const withPassword = "set a password for root: pass --var password_file=PATH or --var password_env=NAME to enable-auth, or add an auth block to the inventory"
	refuse := func(id, text, help string) { v.Checks = append(v.Checks, world.Check{ID: id, Text: text, Help: help}) }
	names, err := listLoginNames(ctx, l)
	password, _ := credential.Password(l.Cluster.Auth) // the first request has reported one that cannot be read
	switch {
	case err != nil:
		refuse("keeps-login", err.Error(), "")
	case len(names) == 0:
		refuse("keeps-login", "etcdplay has neither a password nor a client certificate, so it would be locked out", withPassword)
	case slices.Contains(names, ""):
		refuse("keeps-login", "etcdplay's client certificate has no common name, which etcd would use as the user name", withPassword)
	case len(password) > maxPassword:
		refuse("keeps-login", fmt.Sprintf("the password of %s has %d bytes, but etcd accepts at most %d", names[0], len(password), maxPassword), "choose a shorter password")
	case strings.ContainsAny(password, "\r\n"):
		refuse("keeps-login", "the password of "+names[0]+" has several lines", "use a file or an environment variable that contains only the password")
	case password == "" && l.Cluster.TLS.OnHosts:
		refuse("keeps-login", "etcdplay would authenticate with the names in the hosts' certificates, and be locked out when the members move to other hosts", withPassword)
	case password == "":
		for _, m := range c.Members {
			if why := whyNameIsIgnored(ctx, l, m); why != "" {
				refuse("keeps-login", "etcdplay would authenticate with the name in its client certificate, but "+why, withPassword)
			}
		}
	}
	if mixesPasswordFormats(c) {
		v.Checks = append(v.Checks, sameRelease)
	}
	return v
}

// whyNameIsIgnored says why a member may not take the name in a client certificate as a user, now or after its next start.
func whyNameIsIgnored(ctx context.Context, l engine.Look, m world.Member) string {
	const flag = "client-cert-auth"
	if strings.HasPrefix(m.Endpoint, "http:") {
		return "it reaches " + m.Name + " without TLS"
	}
	values, err := readSetting(ctx, l, m.Host, flag)
	switch {
	case err != nil:
		return fmt.Sprintf("it cannot tell whether %s has %s: %v", m.Name, flag, err)
	case slices.ContainsFunc(values, func(value string) bool { return !isSet(value) }):
		return m.Name + " lacks the setting " + flag + "=true"
	}
	return ""
}

func isSet(value string) bool {
	set, _ := strconv.ParseBool(value) // etcd starts with nothing else
	return set
}

// readSetting returns the value of a flag for the next start on a host, and if it can be seen that of the running etcd.
func readSetting(ctx context.Context, l engine.Look, host, flag string) (values []string, err error) {
	r, h, err := inspect.ReadStart(ctx, l, host)
	if err != nil {
		return nil, err
	}
	set, unclear := h.Next.Setting(flag)
	if unclear != "" {
		return nil, errors.New(unclear)
	}
	if running, known, _ := h.Next.Running(ctx, r, h.Unit.MainPID); known { // else the next start has to do
		return []string{set.Value, running[flag]}, nil
	}
	return []string{set.Value}, nil
}

// proveLogin returns the error of a voter that refuses this program a request for which the role root is needed.
func proveLogin(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) error {
	for _, m := range etcdclient.ListLiveVoters(c) {
		limited, cancel := context.WithTimeout(ctx, a.ReadTimeout)
		err := a.ReadFrom(limited, m.Endpoint, func(c *etcdclient.Client) error { return errorOf(c.UserList(c.RequestCtx)) })
		cancel()
		if etcdclient.CredentialsRefused(err) {
			return fmt.Errorf("member %s: %w", m.Name, err)
		}
	}
	return nil
}

// disableAs turns authentication off with another login than this program's own, and reports whether that has worked.
func disableAs(ctx context.Context, a *etcdclient.Cluster, c world.Cluster, user, password string) bool {
	return slices.ContainsFunc(etcdclient.ListLiveVoters(c), func(m world.Member) bool {
		ctx, cancel := context.WithTimeout(ctx, etcdclient.ChangeRequestTimeout)
		defer cancel()
		return a.ReadFrom(ctx, m.Endpoint, func(c *etcdclient.Client) error {
			auth := pb.NewAuthClient(c.ActiveConnection())
			login, err := auth.Authenticate(c.RequestCtx, &pb.AuthenticateRequest{Name: user, Password: password})
			if err != nil {
				return err
			}
			return errorOf(auth.AuthDisable(etcdclient.WithToken(c.RequestCtx, login.Token), &pb.AuthDisableRequest{}))
		}) == nil
	})
}

// listServingAPI2 returns the names of the members that serve API 2. If one serves no HTTP at its client URL,
// its settings decide.
func listServingAPI2(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) (names []string) {
	for _, m := range c.Members {
		if m.Endpoint == "" || !slices.Contains([]string{"3.4.0", "3.5.0"}, world.Release(m.Version)) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, a.ReadTimeout)
		answer, err := a.Get(limited, m.Endpoint+"/v2/members")
		serves := err == nil && answer.StatusCode == http.StatusOK
		if err == nil {
			_ = answer.Body.Close() // it was only read
		}
		cancel()
		if err != nil {
			values, _ := readSetting(ctx, a.Look, m.Host, "enable-v2") // it is off by default
			serves = slices.ContainsFunc(values, isSet)
		}
		if serves {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}
