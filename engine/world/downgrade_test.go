package world

import (
	"strings"
	"testing"
)

func TestMayDowngrade(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		versions  string
		downgrade string
		to        string
		want      string // part of the refusal; "" if it is allowed
	}{
		{versions: "3.7.3 3.7.3 3.7.3", to: "3.6.0"},
		{versions: "3.7.3 3.7.1 3.7.3", to: "3.6.0"},
		{versions: "3.7.3 3.6.16 3.7.3", to: "3.6.0"},
		{versions: "3.7.3 3.7.3 3.7.3", to: "3.6.0", downgrade: "3.6.0"},
		{versions: "3.7.3 3.7.3 3.7.3", to: "", downgrade: "3.6.0"},
		{versions: "3.7.3 3.7.3 3.7.3", to: "3.5.0", want: "from 3.7 only to 3.6"},
		{versions: "3.6.16 3.6.16 3.6.16", to: "3.7.0", want: "3.7 is newer than 3.6"},
		{versions: "3.6.16 3.6.16 3.6.16", to: "3.5.0", downgrade: "3.4.0", want: "a downgrade to 3.4 is in progress"},
		{versions: "3.7.3 3.8.0 3.7.3", to: "3.6.0", want: "different etcd versions: a 3.7.3, b 3.8.0, c 3.7.3"},
		{versions: "3.7.3 - 3.7.3", to: "3.6.0", want: "b does not"},
		{versions: "3.5.35 3.5.35 3.5.35", to: "3.4.0", want: "etcd 3.5 accepts a downgrade request but never acts on it"},
		{versions: "3.5.35 3.5.35 3.5.35", to: "3.4.0", want: "unless authentication is on, switch the members, one at a time, to etcd 3.4.32 or later"},
		{versions: "3.4.23 3.4.23 3.4.23", to: "3.3.0", want: "etcd 3.4 does not support downgrades"},
	} {
		c := Cluster{Known: true, ID: "c1", Downgrade: x.downgrade}
		for i, v := range strings.Fields(x.versions) {
			m := Member{ID: string(rune('a' + i)), Name: string(rune('a' + i)), Health: Healthy, Version: v}
			if v == "-" {
				m.Health, m.Version = Unhealthy, ""
			}
			c.Members = append(c.Members, m)
		}
		verdict := c.MayDowngrade(x.to)
		err, help := verdict.Err(), ""
		for _, q := range verdict.Checks {
			help += q.Help
		}
		switch {
		case x.want == "" && err != nil:
			t.Errorf("%s to %q: refused: %v", x.versions, x.to, err)
		case x.want != "" && (err == nil || !strings.Contains(err.Error()+help, x.want)):
			t.Errorf("%s to %q: got %v (%s), want %q", x.versions, x.to, err, help, x.want)
		}
	}
}

func TestSetDowngrade(t *testing.T) {
	t.Parallel()
	c := Cluster{Members: []Member{{Version: "3.7.3", StorageVersion: "3.7.0"}, {Version: "3.7.3", StorageVersion: "3.7.0"}}}
	if c.WhyNotPrepared("3.6.0") == "" || c.WhyNotSettled() != "" {
		t.Errorf("before: got %+v", c)
	}
	c.SetDowngrade("3.6.0")
	if c.WhyNotPrepared("3.6.0") != "" || c.WhyNotSettled() == "" || c.Members[1].StorageVersion != "3.6.0" || c.Version != "3.6.0" {
		t.Errorf("prepared: got %+v", c)
	}
	c.SetDowngrade("")
	if c.WhyNotPrepared("3.6.0") == "" || c.WhyNotSettled() != "" || c.Version != "3.7.0" {
		t.Errorf("cancelled: got %+v", c)
	}

	// Once all members run the target, the next step can follow.
	c.SetDowngrade("3.6.0")
	c.Known, c.ID = true, "c1"
	for i := range c.Members {
		c.Members[i].Health = Healthy
		if err := c.MayDowngrade("3.5.0").Err(); err == nil {
			t.Errorf("with %d members switched, the next downgrade is allowed", i)
		}
		c.Members[i].Version = "3.6.16"
	}
	if err := c.MayDowngrade("3.5.0").Err(); err != nil || c.SettledVersion() != "3.6.0" {
		t.Errorf("after the first downgrade: got %v, version %s", err, c.SettledVersion())
	}
}
