package cli

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// An inventory and a playbook with a canary in every place where a user can put a name or a secret.
const (
	canaryInventory = `# canary-comment of Carol Canary
inventory {
  language = 1
}

connection "ssh" {
  user                = "canaryuser"
  port                = 22
  identity_files      = ["/home/canaryhome/.ssh/canary-key"]
  known_hosts         = "canary_hosts"
  proxy_jump          = "canaryjumper@canary-bastion:2222,canary-second.canarycorp.com"
  become              = "sudo"
  become_password_env = "CANARY_SUDO"
}

cluster "canary-cluster" {
  token    = "canary-token"
  data_dir = "/srv/canary-data/etcd"
  user     = "canaryetcd"
  group    = "canarygroup"
  members  = ["canary-1", "canary-2", "CanaryThree"]

  tls {
    ca_file     = "pki/canary-ca.pem"
    cert_file   = "/etc/canary/client.pem"
    key_file    = "/etc/canary/client-key.pem"
    server_name = "etcd.canarycorp.com"
  }

  auth {
    username      = "canaryroot"
    password_file = "canary-password"
  }
}

host "canary-1" {
  address = "10.99.7.1"
  labels  = { rack = "canary-rack" } // canary
}

host "canary-2" {
  address = "e2.canary.internal"
}

host "CanaryThree" {
  address = "2a01:4f8:99:7::3"

  member {
    name      = "canarymember"
    peer_urls = ["https://canarypeer.example.net:2380"]
  }
}

group "canary-group" {
  hosts = ["canary-1"]
}

backup "canary-place" {
  s3 {
    bucket              = "canary-bucket"
    prefix              = "canary/prefix"
    endpoint            = "https://s3.canarycorp.com"
    region              = "canary-region"
    credentials_command = ["canary-vault", "read canary"]
  }
}

notify "canary-chat" {
  url = "https://hooks.canarycorp.com/services/canary-hook"
}
`
	canaryPlaybook = `/* canary-comment */
playbook "acme" {
  language    = 1
  version     = "1.0.0"
  description = "Ask Carol Canary."
}

variable "pin" {
  type        = string
  sensitive   = true
  default     = "canary-pin-4711"
  description = "canary"
}

task "exec" "call" {
  on    = host.canary-1
  shell = "curl -u admin --password=canary-cli -H 'Authorization: Bearer canary-bearer' https://canaryname:canary-pw@10.99.7.9/x?sig=canary"
  env   = { API_TOKEN = "canary-env", PIN = var.pin }
}
`
	canaryPassword = "canary-file-password"
)

// canaryJournal is what such a run writes. Its first line has more than every other version ever wrote.
var canaryJournal = []string{
	`{"v":1,"t":"run","id":"20261224T021500Z-48c6","started_at":"2026-12-24T02:15:00Z","user":"canaryoperator","invocation":{"tool":"0.1.0","dir":"DIR","playbook":"canary-book.hcl","inventory":"canary-inventory.hcl","cluster":"","vars":[],"vars_files":["canary-vars.hcl"],"installations":{"canary-1":{"user":"canaryetcd","member":{"name":"canary-1"}}}},"playbook":{"name":"acme","version":"1.0.0","language":1,"file":"canary-book.hcl","digest":"sha256:00"},"cluster":"canary-cluster","inventory":"sha256:01","inputs":[{"name":"pin","value":{"type":"string","value":null,"sensitive":[""]},"source":"--var","sensitive":true,"hmac":"Y2FuYXJ5"}],"key":"Y2FuYXJ5","approvals":[{"by":"carol@canarycorp.com","key":"SHA256:canary"}]}`,
	`{"t":"incarnation","n":1,"operation":"run","pid":1,"user":"canaryother","at":"2026-12-24T02:15:01Z"}`,
	`{"t":"contacts","contacts":[{"host":"canary-1","address":"10.99.7.1:22","key":"ssh-ed25519 SHA256:canary"}],"at":"2026-12-24T02:15:01Z"}`,
	`{"t":"cluster","cluster":"f718e6ce452a0ab5","members":[{"id":"1","name":"canary-1","peer_urls":["https://10.99.7.1:2380"]}],"at":"2026-12-24T02:15:01Z"}`,
	`{"t":"answer","task":"task.sure","question":"Sure about canary-1?","answer":"canary-1","yes":true,"by":"canaryoperator","at":"2026-12-24T02:15:02Z"}`,
	`{"t":"override","text":"changes of canary-1","by":"canaryoperator","at":"2026-12-24T02:15:02Z"}`,
	`{"t":"phase","key":"phase[0]","state":"begun","at":"2026-12-24T02:15:02Z"}`,
	`{"t":"intent","task":"task.call","type":"exec","effect":"change","host":"canary-1","place":"phase","attempt":1,"args":{"type":["object",{"env":["map","string"],"stdin":"string"}],"value":{"env":{"X":"canary-env"},"stdin":"canary-stdin"}},"state":{"created":false},"verdict":{},"budget":{},"at":"2026-12-24T02:15:02Z"}`,
	`{"t":"done","task":"task.call","type":"exec","effect":"change","host":"canary-1","place":"phase","status":"ok","changed":true,"results":{"type":["object",{"stdout":"string"}],"value":{"stdout":"canary-output"}},"elapsed_ns":1,"at":"2026-12-24T02:15:03Z"}`,
	`{"t":"stop","status":"failed","task":"task.call","host":"canary-1","message":"dial tcp 10.99.7.200:2379 from canary-1.canarycorp.com, log: user=canaryoperator password=canary-log pin canary-pin-4711 CANARY-FILE","exposed_ns":0,"at":"2026-12-24T02:15:04Z"}`,
}

// TestExportCanaries writes a bug report about a run that has canaries everywhere, and finds none in it.
func TestExportCanaries(t *testing.T) {
	dir := t.TempDir()
	state := filepath.Join(dir, "canary-state")
	var lines []json.RawMessage
	for _, l := range canaryJournal {
		lines = append(lines, json.RawMessage(strings.ReplaceAll(l, "DIR", filepath.Join(dir, "canary-folder"))))
	}
	copies := map[string][]byte{
		"canary-inventory.hcl": []byte(canaryInventory), "canary-book.hcl": []byte(canaryPlaybook), "canary-vars.hcl": []byte(`pin = "canary-vars"`),
	}
	if err := runs.Import(filepath.Join(state, "etcdplay"), "20261224T021500Z-48c6", lines, copies, nil); err != nil {
		t.Fatal(err)
	}
	report := filepath.Join(dir, "report.tar.gz")
	var stdout, stderr strings.Builder
	if code := run(Options{}, []string{"reproduce", "--export", report}, strings.NewReader(""), &stdout, &stderr, []string{"XDG_STATE_HOME=" + state, "HOME=" + dir}); code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, stdout.String(), stderr.String())
	}
	files := readArchive(t, report)
	for name, text := range files {
		for i, line := range strings.Split(text, "\n") {
			low := strings.ToLower(name + " " + line)
			for _, bad := range []string{"canary", "y2fuyxj5", "10.99.7", "2a01:", dir} {
				if strings.Contains(low, bad) {
					t.Errorf("%s line %d has %s:\n%s", name, i+1, bad, line)
				}
			}
		}
	}
	// What is left is still an inventory and a playbook.
	if code := run(Options{}, []string{"reproduce", report, "--export", report + "2"}, strings.NewReader(""), &stdout, &stderr, []string{"HOME=" + dir}); code != 0 {
		t.Errorf("the report cannot be read: exit code %d\n%s", code, stderr.String())
	}
	for name, want := range map[string]string{"journal": `"host":"host-1"`, "README.txt": "failed at task.call on host-1"} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s has no %s:\n%s", name, want, files[name])
		}
	}
}

func readArchive(t *testing.T, path string) map[string]string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zip, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(zip); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		files[h.Name] = string(text)
	}
}
