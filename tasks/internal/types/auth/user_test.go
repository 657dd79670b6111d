package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"os"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/engine/world"
)

func TestOperatorKeepsLogin(t *testing.T) {
	t.Setenv("OPS_PASSWORD", "of-ops")
	byPassword := engine.Cluster{Auth: engine.Auth{Username: "etcd", PasswordEnv: "OPS_PASSWORD"}}
	own, err := signing.Pair{}.Issue(&x509.Certificate{Subject: pkix.Name{CommonName: "etcd"}}, signing.KindLike(nil))
	if err != nil {
		t.Fatal(err)
	}
	file := t.TempDir() + "/client.pem"
	if err := os.WriteFile(file, append(signing.Encode(own.Cert), signing.EncodeKey(own.Key)...), 0o600); err != nil {
		t.Fatal(err)
	}
	byCertificate := engine.Cluster{TLS: engine.TLS{CertFile: file, KeyFile: file}}
	for _, test := range []struct {
		login   engine.Cluster
		args    userArgs
		refused bool
	}{
		{byPassword, userArgs{Name: "etcd", Presence: Presence{new("absent")}}, true},
		{byPassword, userArgs{Name: "etcd", Roles: []string{}}, true},
		{byPassword, userArgs{Name: "etcd", Password: new("other")}, true},
		{byPassword, userArgs{Name: "etcd", Password: new("of-ops"), Roles: []string{"app", "root"}}, false},
		{byPassword, userArgs{Name: "root", Password: new("other")}, false},
		{byCertificate, userArgs{Name: "etcd", Roles: []string{"app"}}, true},
		{byCertificate, userArgs{Name: "etcd", Password: new("other")}, false},
	} {
		if err := test.args.checkLogin(t.Context(), engine.Look{Cluster: test.login}); (err != nil) != test.refused {
			text, _ := json.Marshal(test.args)
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestNoPasswordDuringUpgrade(t *testing.T) {
	for other, ok := range map[string]bool{"3.4.30": true, "3.5.35": false} {
		w := &world.World{Cluster: world.Cluster{Members: []world.Member{{Version: "3.4.23"}, {Version: other}}}}
		if v := guardUser("", userArgs{Name: "app", Password: new("first")}, userState{}, w); v.OK() != ok {
			t.Errorf("3.4 beside %s: got %v", other, v.Err())
		}
		if v := guardUser("", userArgs{Name: "app", Password: new("first")}, userState{Exists: true, Login: loginOff}, w); v.OK() != ok {
			t.Errorf("3.4 beside %s, without authentication: got %v", other, v.Err())
		}
	}
}

// TestInterruptedWithoutAuthentication holds that a resume neither trusts a password that it cannot compare, nor drops roles.
func TestInterruptedWithoutAuthentication(t *testing.T) {
	before := userState{Exists: true, Login: loginOff, Roles: []string{"app"}}
	for name, c := range map[string]struct {
		roles []string
		now   userState
		want  engine.Settlement // "" for an error
	}{
		"unchanged, or complete":    {nil, before, engine.Partial},
		"deleted":                   {nil, userState{}, ""},
		"without its roles":         {nil, userState{Exists: true, Login: loginOff}, ""},
		"deleted, with known roles": {[]string{"app"}, userState{}, engine.Partial},
	} {
		got, err := userArgs{Name: "app", Password: new("new"), Roles: c.roles}.settle(before, c.now)
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
