package etcdunit_test

import (
	"strings"
	"testing"
)

func TestEffective(t *testing.T) {
	for command, want := range map[string]map[string]string{
		program: {
			"name": "default", "data-dir": "/default.etcd", "cert-file": "",
			"listen-peer-urls": "http://localhost:2380", "initial-advertise-peer-urls": "http://localhost:2380",
			"listen-client-urls": "http://localhost:2379", "advertise-client-urls": "http://localhost:2379",
			"initial-cluster": "default=http://localhost:2380", "initial-cluster-state": "new", "initial-cluster-token": "etcd-cluster",
			"heartbeat-interval": "100", "election-timeout": "1000", "quota-backend-bytes": "2147483648",
		},
		program + " --name=a --initial-advertise-peer-urls=http://a:1,http://b:1": {"data-dir": "/a.etcd", "initial-cluster": "a=http://a:1,a=http://b:1"},
		program + " --name=a --listen-peer-urls=http://0.0.0.0:2380":              {"initial-advertise-peer-urls": "", "initial-cluster": ""},
		program + " --listen-client-urls=http://10.0.0.1:2379":                    {"advertise-client-urls": ""},
		program + " --discovery-srv=example.com":                                  {"initial-cluster": ""},
		program + " --config-file=/missing":                                       {"name": ""},
		"/opt/launcher --initial-cluster-token=t":                                 {"name": "", "initial-cluster-token": "t"},
		wrapper: {"name": "", "data-dir": "", "initial-cluster": "", "initial-cluster-state": "new"},
	} {
		s := layout{exec: strings.Fields(command), files: files{wrapper: "#!/bin/sh\nexec /usr/bin/etcd --name=$(hostname)\n"}}.read(t)
		for flag, value := range want {
			if got := s.Effective(flag); got != value {
				t.Errorf("%s: %s: got %q, want %q", command, flag, got, value)
			}
		}
	}
}
