package systemd

import (
	"strings"
	"testing"
)

const memberDropin = `# rendered
[Service]
ExecStart=
ExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS \
  --name="demo-etcd-2" \
  --listen-peer-urls="http://0.0.0.0:2380" \
  --initial-cluster="demo-etcd-1=http://10.240.0.1:2380,demo-etcd-2=http://10.240.0.2:2380" \
  --initial-cluster-state="existing"
`

func TestParseRefuses(t *testing.T) {
	tests := map[string]struct{ content, want string }{
		"nothing":             {"", "the content has no section"},
		"only a comment":      {"# here\n\n", "the content has no section"},
		"no section":          {"ExecStart=/bin/true\n[Service]\n", "line 1 is outside any section"},
		"text before section": {"# fine\nhello\n[Service]\n", "line 2 is outside any section"},
		"escape character":    {"[Service]\nEnvironment=\"A=\x1b[31m\"\n", `line 2 of the content has the control character '\x1b'`},
		"carriage return":     {"[Service]\r\nType=notify\r\n", `line 1 of the content has the control character '\r'`},
		"zero byte":           {"[Service]\nType=\x00\n", `line 2 of the content has the control character '\x00'`},
		"not UTF-8":           {"[Service]\nType=\xff\n", "not UTF-8"},
		"open section":        {"[Service\nType=notify\n", "not a valid unit file"},
		"no equals sign":      {"[Service]\nType notify\n", "not a valid unit file"},
		"nothing before it":   {"[Service]\n=notify\n", "no name before the equals sign"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := parseDropin(test.content)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want an error with %q", err, test.want)
			}
		})
	}
}

func TestMemberIn(t *testing.T) {
	tests := map[string]struct {
		content string
		want    membership
	}{
		"flags": {memberDropin, membership{
			"demo-etcd-2",
			"demo-etcd-1=http://10.240.0.1:2380,demo-etcd-2=http://10.240.0.2:2380", "existing",
		}},
		"flags with the value apart": {
			"[Service]\nExecStart=\nExecStart=/usr/bin/etcd -name a --initial-cluster 'a=http://h:1' --initial-cluster-state new\n",
			membership{"a", "a=http://h:1", "new"},
		},
		"variables": {
			"[Service]\nEnvironment=ETCD_NAME=a \"ETCD_INITIAL_CLUSTER=a=http://h:1\"\nEnvironment=ETCD_INITIAL_CLUSTER_STATE=new\n",
			membership{"a", "a=http://h:1", "new"},
		},
		"flags win over variables": {
			"[Service]\nEnvironment=ETCD_NAME=a\nExecStart=\nExecStart=/usr/bin/etcd --name=b --initial-cluster-state=new\n",
			membership{Name: "b", State: "new"},
		},
		"only the last command counts": {
			"[Service]\nExecStart=/usr/bin/etcd --name=a\nExecStart=\nExecStart=/usr/bin/etcd --name=b --initial-cluster=c\n",
			membership{Name: "b", InitialCluster: "c"},
		},
		"doubled signs": {"[Service]\nExecStart=/usr/bin/etcd --name=a%%b$$c --initial-cluster=c\n", membership{Name: "a%b$c", InitialCluster: "c"}},
		"a shell": {
			"[Service]\nExecStart=\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd \\\n# as Fedora does\n --name=a --initial-cluster=a=http://h:1\"\n",
			membership{"a", "a=http://h:1", ""},
		},
		"a long line": {
			"[Service]\nExecStart=/usr/bin/etcd --name=a --initial-cluster=" + strings.Repeat("x", 5000) + "\n", membership{"a", strings.Repeat("x", 5000), ""},
		},
		"no member at all": {"[Service]\nEnvironment=A=b\n", membership{}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if got := (dropinState{}).memberWith(dropinArgs{Content: &test.content}); got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
		})
	}
}

// FuzzParse expects that every option that parse lets through has a section and
// a name, and that looking for a member's flags in them never fails.
func FuzzParse(f *testing.F) {
	f.Add(memberDropin)
	f.Add("[Service]\nEnvironment=\"A=x\nExecStartPre=/bin/rm\"\n")
	f.Fuzz(func(t *testing.T, content string) {
		options, err := parseDropin(content)
		if err != nil {
			return
		}
		for _, o := range options {
			if o.Section == "" || o.Name == "" {
				t.Errorf("got an option without a section or a name: %+v", o)
			}
		}
		(dropinState{}).memberWith(dropinArgs{Content: &content})
	})
}
