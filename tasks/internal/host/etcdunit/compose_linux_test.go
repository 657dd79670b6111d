package etcdunit_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// composeHost is this machine with the genuine Compose, whose command config needs no daemon. It has no container, image
// or unit.
type composeHost struct {
	host
	programs string
}

func (composeHost) Unit(_ context.Context, name string) (conn.Unit, error) {
	return conn.Unit{Name: name}, nil
}

func (h composeHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if c.Stdin == nil {
		return conn.Result{}, nil
	}
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Env = []string{"PATH=" + h.programs + ":/usr/bin:/bin"}
	for name, value := range c.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = c.Dir, strings.NewReader(string(c.Stdin)), &stdout, &stderr
	_ = cmd.Run() // the exit code says it
	return conn.Result{ExitCode: cmd.ProcessState.ExitCode(), Stdout: []byte(stdout.String()), Stderr: []byte(stderr.String())}, nil
}

// TestComposeEdits changes one setting, adds two and removes one, in each form that Compose has for them.
func TestComposeEdits(t *testing.T) {
	layer := os.Getenv("ETCDPLAY_LAB_DOCKER")
	if !conntest.WantsSlow() || layer == "" {
		t.Skip("ETCDPLAY_LAB_DOCKER is not set: this test is for make test-all ONLY=containers")
	}
	if os.Geteuid() != 0 {
		conntest.Skip(t, "edits are tried in a mount namespace, which needs root")
	}
	const head = "services:\n  etcd: # ours\n    image: localhost/etcd:v3.5.9\n"
	for name, c := range map[string]struct {
		before, after files // the text of compose.yaml follows head
		unclear       string
	}{
		"mapping": {
			before: files{"compose.yaml": "    environment:\n      ETCD_NAME: a # short\n      ETCD_MAX_WALS: 5\n"},
			after:  files{"compose.yaml": "    environment:\n      ETCD_NAME: b # short\n      ETCD_SNAPSHOT_COUNT: \"7\"\n      ETCD_PRE_VOTE: \"true\"\n"},
		},
		"mapping with CRLF": {
			before: files{"compose.yaml": "    environment:\r\n      ETCD_NAME: \"a\"\r\n      ETCD_MAX_WALS: \"5\"\r\n"},
			after:  files{"compose.yaml": "    environment:\r\n      ETCD_NAME: \"b\"\r\n      ETCD_SNAPSHOT_COUNT: \"7\"\r\n      ETCD_PRE_VOTE: \"true\"\r\n"},
		},
		"list": {
			before: files{"compose.yaml": "    environment:\n      - ETCD_NAME=a\n      - \"ETCD_MAX_WALS=5\"\n"},
			after:  files{"compose.yaml": "    environment:\n      - ETCD_NAME=b\n      - ETCD_SNAPSHOT_COUNT=7\n      - ETCD_PRE_VOTE=true\n"},
		},
		"items for flag and value": {
			before: files{"compose.yaml": "    command:\n      - etcd\n      - --name\n      - a\n      - --max-wals\n      - \"5\"\n"},
			after:  files{"compose.yaml": "    command:\n      - etcd\n      - --name\n      - b\n      - --snapshot-count\n      - \"7\"\n      - --pre-vote=true\n"},
		},
		"flow": {
			before: files{"compose.yaml": `    command: ["etcd", "--name", "a", "--max-wals=5"]` + "\n"},
			after:  files{"compose.yaml": `    command: ["etcd", "--name", "b", "--snapshot-count=7", "--pre-vote=true"]` + "\n"},
		},
		"folded": {
			before: files{"compose.yaml": "    command: >\n      etcd\n      --name a\n      --max-wals 5\n"},
			after:  files{"compose.yaml": "    command: >\n      etcd\n      --name b\n      --snapshot-count 7\n      --pre-vote=true\n"},
		},
		"env_file": {
			before: files{"compose.yaml": "    env_file: [etcd.env]\n", "etcd.env": "# ours\nETCD_NAME=a\nETCD_MAX_WALS=5\n"},
			after:  files{"etcd.env": "# ours\nETCD_NAME=b\nETCD_SNAPSHOT_COUNT=7\nETCD_PRE_VOTE=true\n"},
		},
		"variable of the project": {
			before: files{"compose.yaml": "    environment:\n      - ETCD_NAME=${NODE:-x}\n", ".env": "NODE=a\n"},
			after:  files{"compose.yaml": "    environment:\n      - ETCD_NAME=${NODE:-x}\n      - ETCD_SNAPSHOT_COUNT=7\n      - ETCD_PRE_VOTE=true\n", ".env": "NODE=b\n"},
		},
		"variable that another service shares": {
			before: files{"compose.yaml": "    environment:\n      - ETCD_NAME=$NODE\n  app:\n    image: app\n    profiles: [x]\n    hostname: $NODE\n", ".env": "NODE=a\n"},
			after:  files{"compose.yaml": "    environment:\n      - ETCD_NAME=b\n      - ETCD_SNAPSHOT_COUNT=7\n      - ETCD_PRE_VOTE=true\n  app:\n    image: app\n    profiles: [x]\n    hostname: $NODE\n"},
		},
		"variable of the shell for another service": {
			before: files{"compose.yaml": "    command: --name=a\n  app:\n    image: app\n    hostname: h$NODE\n"},
			after:  files{"compose.yaml": "    command: --name=b --snapshot-count=7 --pre-vote=true\n  app:\n    image: app\n    hostname: h$NODE\n"},
		},
		"variable of the shell": {before: files{"compose.yaml": "    command: --name=m$NODE\n"}, unclear: "uses the variable NODE"},
		"home directory":        {before: files{"compose.yaml": "    volumes: [\"${HOME}/data:/data\"]\n"}, unclear: "uses the variable HOME"},
		"tilde":                 {before: files{"compose.yaml": "    volumes: [\"~/data:/data\"]\n"}, unclear: "a volume below ~"},
		"shell":                 {before: files{"compose.yaml": "    command: sh -c 'etcd --name a'\n"}, unclear: "starts etcd through sh"},
		"invalid":               {before: files{"compose.yaml": "    commmand: etcd\n"}, unclear: "commmand"},
	} {
		t.Run(strings.ReplaceAll(name, " ", "-"), func(t *testing.T) {
			dir, onHost := t.TempDir(), files{}
			for file, text := range c.before {
				if file == "compose.yaml" {
					text = head + text
				}
				onHost[filepath.Join(dir, file)] = text
				if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			h := composeHost{host{files: onHost}, filepath.Join(layer, "usr/local/lib/docker/cli-plugins")}
			conf, err := etcdunit.ReadConfiguration(t.Context(), h, "compose:"+dir+"/compose.yaml?project=p&tool=docker-compose#etcd", "")
			if err != nil || (conf.Unclear() == "") != (c.unclear == "") || !strings.Contains(conf.Unclear(), c.unclear) {
				t.Fatalf("got %v and %q, want %q", err, conf.Unclear(), c.unclear)
			}
			if c.unclear != "" {
				return
			}
			if diff := cmp.Diff(c.after, editCompose(t, conf, head)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			for file, text := range onHost {
				if now, err := os.ReadFile(file); err != nil || string(now) != text {
					t.Errorf("trying the edits has changed %s", file)
				}
			}
		})
	}
}

// editCompose returns the files that change, by their names.
func editCompose(t *testing.T, conf *etcdunit.Configuration, head string) files {
	ctx := t.Context()
	for _, setting := range [][2]string{{"name", "b"}, {"pre-vote", "true"}, {"snapshot-count", "7"}} {
		if err := conf.Set(ctx, setting[0], setting[1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := conf.Remove(ctx, "max-wals"); err != nil {
		t.Fatal(err)
	}
	all, err := conf.Files(ctx)
	if err != nil {
		t.Fatal(err)
	}
	changed := files{}
	for _, f := range all {
		if f.Before != f.After {
			changed[filepath.Base(f.Path)] = strings.TrimPrefix(f.After, head)
		}
	}
	return changed
}
