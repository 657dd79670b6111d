package bugreport

import "testing"

func TestNames(t *testing.T) {
	n := NewNames()
	n.Add(Host, "db1")
	n.Add(Host, "db10")
	n.Add(Host, "orders-1")
	n.Add(Host, "host-1") // what another one would be replaced by
	n.Add(Host, "etcd")   // an ordinary word
	n.Scan("https://db1.fra.acme.com:2379, 10.1.2.3:2380, [fe80::1]:2380 and 127.0.0.1")
	for text, want := range map[string]string{
		"db1, db10, db100 and mydb1":              "host-2, host-3, db100 and mydb1",
		"DB1 var/lib/orders-1_old x-orders-12":    "host-2 var/lib/host-4_old x-orders-12",
		"host-1 is not host-10":                   "host-5 is not host-10",
		"etcd 3.5.35 at 12:30:00 on 127.0.0.1":    "etcd 3.5.35 at 12:30:00 on 127.0.0.1",
		"10.1.2.3 110.1.2.3 10.1.2.30":            "198.18.0.1 110.1.2.3 10.1.2.30",
		"[fe80::1]:2380":                          "[2001:db8::1]:2380",
		"db1.fra.acme.com, fra.acme.com, ACME":    "host-2.host-6.domain-1.example, host-6.domain-1.example, domain-1",
		"etcd::quorum(2), task.start and e::f(x)": "etcd::quorum(2), task.start and e::f(x)",
	} {
		if got := n.Replace(text); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", text, got, want)
		}
	}
	if left := n.Left("198.18.0.1 10.1.2.30 host-2 db1"); len(left) != 2 || left[0] != "10.1.2.30" || left[1] != "db1" {
		t.Errorf("left: %q", left)
	}
}

func TestWithoutSecrets(t *testing.T) {
	for text, want := range map[string]string{
		`password = "hunter2"`:                `password = "left_out"`,
		`{ PGPASSWORD = "hunter2", A = "b" }`: `{ PGPASSWORD = "left_out", A = "b" }`,
		`curl --token hunter2 -u x`:           `curl --token left_out -u x`,
		`DB_PASSWORD=hunter2 run`:             `DB_PASSWORD=left_out run`,
		`token = cluster.token`:               `token = cluster.token`,
		`token=cluster.token`:                 `token=cluster.token`,
		`https://u:p@h/a?sig=1 x`:             `https://h/a x`,
		`https://discovery.etcd.io/3e86b59982e49066c5d813af1c2e2579cbf573de`: `https://discovery.etcd.io/left_out`,
		"-----BEGIN PRIVATE KEY-----\nabc\n-----END PRIVATE KEY-----\nx":     "left_out\nx",
		`wrong password: denied`: `wrong password: denied`,
	} {
		if got := withoutSecrets(text); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", text, got, want)
		}
	}
}

// Files are often named like the settings that name them. The settings have to stay readable.
func TestNamesOfSettingsStay(t *testing.T) {
	n := NewNames()
	for _, file := range []string{"pki/ca.pem", "pki/cert.pem", "pki/client.pem", "pki/server.pem", "pki/peer.pem", "password"} {
		n.AddPath(file)
	}
	const settings = `{"ca_file":"","cert_file":"","peer_ca_file":"","client_urls":[],"server_name":"","password_env":""}`
	if got := n.Replace(settings); got != settings {
		t.Errorf("got %s, want %s", got, settings)
	}
}
