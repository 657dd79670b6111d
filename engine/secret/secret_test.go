package secret

import (
	"encoding/json"
	"strings"
	"testing"
)

var withSecret = []string{
	`ETCD_DISCOVERY_PASSWORD=Zq9`, `AWS_SECRET_ACCESS_KEY="Zq9 Zq9"`, `aws_secret_access_key = /Zq9`, `VAULT_TOKEN='Zq9'`,
	`etcd --discovery-password Zq9 --name a`, `["--discovery-password","Zq9"]`, `{"discovery-password":"Zq9","a":1}`,
	`{"variable-name":"ETCD_DISCOVERY_PASSWORD","variable-value":"Zq9"}`, `password = "Zq9`,
	`parse "http://root:Zq9/Zq9@Zq9@h:1": no`, `https://Zq9@h/`, `https://h/x?a=b&X-Amz-Signature=Zq9`,
	`https://hooks.slack.com/services/T00/B00/Zq9Zq9Zq9`, `curl -H 'Authorization: Bearer Zq9Zq9' h`, `etcdctl --user root:Zq9 get`,
	`{"Authorization":"Bearer Zq9"}`, `Cookie = "id=Zq9"`,
	`yaml: unknown anchor 'Zq9' referenced`, `AGE-SECRET-KEY-1Zq9`, "-----BEGIN EC PRIVATE KEY-----\nZq9\nZq9==\n-----END EC PRIVATE KEY-----",
}

func TestMask(t *testing.T) {
	for _, text := range withSecret {
		if got := Mask(text); strings.Contains(got, "Zq9") || Mask(got) != got {
			t.Errorf("%s: got %s, and then %s", text, got, Mask(got))
		}
		quoted, _ := json.Marshal([]string{text, "next"})
		if got := Mask(string(quoted)); strings.Contains(got, "Zq9") || !json.Valid([]byte(got)) {
			t.Errorf("%s: got %s", quoted, got)
		}
	}
	for _, text := range []string{
		`ETCD_INITIAL_CLUSTER_TOKEN=demo`, `--auth-token=jwt,priv-key=/k`, `password_file = "root.pw"`, `password = var.password`,
		`a=http://a:2380,b=http://b:2380 etcd@pg.service`, `http://a:2380,b@c`, `docker run --user etcd:etcd`, `--var password=...`,
		`ops ALL=(root) NOPASSWD: /bin/sh`, `token = "demo"`, `ETCD_KEY_FILE=/k`, `{"a":"password=","b":1}`, `PASSWORD=""`,
	} {
		if got := MaskFile(text); got != text {
			t.Errorf("%s: got %s", text, got)
		}
	}
	if got := MaskFile("discovery-password: Zq9 Zq9\nname: a\n"); got != "discovery-password: (sensitive)\nname: a\n" {
		t.Errorf("got %q", got)
	}
}

// FuzzMask checks that --json stays JSON.
func FuzzMask(f *testing.F) {
	for _, text := range withSecret {
		f.Add(text, "next")
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		doc, _ := json.Marshal(map[string]any{"a": a, "list": []string{a, b, a}, "z": map[string]string{a: b}})
		if got := Mask(string(doc)); !json.Valid([]byte(got)) {
			t.Errorf("%s: got %s", doc, got)
		}
	})
}

func TestSum(t *testing.T) {
	now := Sum(strings.Repeat("ab", 32))
	text, _ := json.Marshal(now)
	var recorded Sum
	if err := json.Unmarshal(text, &recorded); err != nil || strings.Contains(string(text), string(now)) {
		t.Fatalf("got %s, %v", text, err)
	}
	if again, _ := json.Marshal(now); string(again) == string(text) {
		t.Errorf("got %s twice, want a new salt each time", text)
	}
	if !recorded.Is(now) || recorded.Is("cd") || recorded.Is("") || !now.Is(now) || !Sum("").Is("") {
		t.Errorf("%s is not compared with %s as the bare sum is", recorded, now)
	}
}
