package inventory

import (
	"reflect"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

const everything = `
inventory {
  language = 1
}

locals {
  place = "pki"
}

connection "ssh" {
  user                = "core"
  port                = 2222
  identity_files      = ["id"]
  known_hosts         = "known_hosts"
  host_key_policy     = "accept-new"
  proxy_jump          = "bastion.example.com"
  transport           = "openssh"
  connect_timeout     = "5s"
  keepalive           = "20s"
  reconnect           = "2m"
  become              = "sudo"
  become_password_env = "SUDO"
}

cluster "prod" {
  id           = "cdf818194e3a8c32"
  token        = "t"
  scheme       = "https"
  layout       = "debian"
  env_file     = "/etc/default/etcd-prod"
  unit         = "etcd-prod.service"
  dropin       = "20-x.conf"
  data_dir     = "/srv/etcd/prod"
  user         = "e"
  group        = "g"
  members      = ["a"]
  endpoints    = ["https://lb.example.com:2379"]
  remove_roots = ["/srv/etcd/old"]

  tls {
    ca_file     = "${local.place}/ca.pem"
    cert_file   = "${local.place}/c.pem"
    key_file    = "${local.place}/k.pem"
    server_name = "etcd.example.com"
  }

  auth {
    username      = "root"
    password_file = "password"
  }

  server_tls {
    cert_file = "/pki/s.pem"
    key_file  = "/pki/s-key.pem"
  }
}

host "a" {
  address = "10.0.0.1"
  labels  = { "rack/row" = "$${1}" }

  member {
    name               = "m"
    client_urls        = ["https://10.0.0.1:4379"]
    listen_client_urls = ["https://0.0.0.0:4379"]
    settings           = { quota-backend-bytes = "8GiB" }
  }
}

host "nas" {
  address = "nas.example.com"

  connection "none" {}
}

group "rest" {
  hosts = ["nas"]
}

backup "offsite" {
  recipients     = ["age1xtp5jxxa8gx90ug2s3t8k6l58uzysqhrz6vh2qk5frhtgcy4lq4sdwc2ud"]
  identity_files = ["key"]
  keep           = { hourly = 1, daily = 2, weekly = 3, monthly = 4 }
  max_age        = "50h"

  kubernetes_files = true
  recording_window = "36h"
  compare_members = false

  s3 {
    bucket           = "backups"
    prefix           = "p"
    endpoint         = "https://s3.example.net:9000"
    region           = "r"
    path_style       = false
    ca_file          = "s3.pem"
    credentials_file = "credentials"
    profile          = "x"

    server_side_encryption = "aws:kms"
    kms_key_id             = "alias/etcd"
  }
}

backup "nas" {
  directory = "/srv/backups"
  host      = "nas"
  encrypt   = false
}

notify "ops" {
  url_file = "url"
  on       = ["end"]
  template = "slack"
}
`

// TestCopy writes an inventory that uses every argument, and reads it again.
func TestCopy(t *testing.T) {
	inv := mustLoad(t, everything)
	src, err := inv.Copy("prod").Write()
	if err != nil {
		t.Fatal(err)
	}
	again := mustLoad(t, string(src))
	type content struct {
		Clusters []engine.Cluster
		Hosts    []engine.HostSpec
		Groups   []Group
		Notices  []engine.Notice
	}
	of := func(inv *Inventory) content {
		c := content{inv.Clusters, inv.Hosts(inv.Clusters[0]), inv.Groups, inv.Notices}
		forgetRanges(reflect.ValueOf(&c).Elem())
		return c
	}
	if got, want := of(again), of(inv); !reflect.DeepEqual(got, want) {
		t.Errorf("the copy reads as\n%+v\nwant\n%+v\nfrom\n%s", got, want, src)
	}
	// A new argument has to be in the example, and so in the copy.
	s3 := inv.Clusters[0].Backups[0]
	for name, v := range map[string]any{"s3": *s3.S3, "tls": inv.Clusters[0].TLS, "keep": s3.Keep} {
		for i, value := 0, reflect.ValueOf(v); i < value.NumField(); i++ {
			if field := value.Type().Field(i).Name; value.Field(i).IsZero() && field != "CredentialsCommand" && field != "OnHosts" && field != "Host" {
				t.Errorf("the example does not set %s of %s", field, name)
			}
		}
	}
}

// TestOnHosts reads and copies a tls block whose files are on the hosts. None may be taken for a local file.
func TestOnHosts(t *testing.T) {
	const text = `inventory { language = 1 }
host "a" { address = "10.0.0.1" }
cluster "c" {
  members = ["a"]
  tls {
    on_hosts  = true
    cert_file = "/pki/c.crt"
    key_file  = "/pki/c.key"
  }
}
`
	src, err := mustLoad(t, text).Copy("c").Write()
	if err != nil {
		t.Fatal(err)
	}
	want := engine.TLS{OnHosts: true, Host: engine.TLSFiles{CertFile: "/pki/c.crt", KeyFile: "/pki/c.key"}}
	if got := mustLoad(t, string(src)).Clusters[0].TLS; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if _, found := Load("i.hcl", []byte(strings.Replace(text, "/pki/c.key", "c.key", 1))); !found.HasErrors() || !strings.Contains(found[0].Detail, "absolute path") {
		t.Errorf("a relative path: got %v", found)
	}
}

// forgetRanges removes where in the file something was read.
func forgetRanges(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			forgetRanges(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			forgetRanges(v.Index(i))
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[engine.Range]() {
			v.SetZero()
			return
		}
		for _, field := range v.Fields() {
			forgetRanges(field)
		}
	}
}

func mustLoad(t *testing.T, src string) *Inventory {
	t.Helper()
	inv, found := Load("/site/inventory.hcl", []byte(src))
	if found.HasErrors() {
		t.Fatalf("%v\n%s", found, src)
	}
	return inv
}
