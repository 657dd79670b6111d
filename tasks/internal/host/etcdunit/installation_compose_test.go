package etcdunit

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

func TestChooseService(t *testing.T) {
	of := func(service string, pid int, env map[string]string, command ...string) container.Container {
		const label = "com.docker.compose."
		return container.Container{PID: pid, Command: command, Env: env, Labels: map[string]string{
			label + "service": service, label + "project": "app", label + "project.working_dir": "/app", label + "project.config_files": "compose.yaml",
		}}
	}
	type containers = []container.Container
	urls := map[string]string{"ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:2379", "ETCD_ADVERTISE_CLIENT_URLS": "http://etcd:2379"}
	server, client := []proc.Process{{PID: 7, Ancestors: []int{6}}}, of("web", 9, urls, "/web")
	for name, c := range map[string]struct {
		all       containers
		processes []proc.Process
		want      string
	}{
		"script with client URLs":   {containers{client, of("etcd", 7, urls, "/run.sh")}, server, "etcd"},
		"script without settings":   {containers{client, of("kv", 6, nil, "/run.sh")}, server, "kv"},
		"stopped script":            {containers{client, of("etcd", 0, urls, "/run.sh")}, nil, "etcd"},
		"stopped shell":             {containers{of("kv", 0, nil, "sh", "-c", "etcd --listen-client-urls=$URL")}, nil, "kv"},
		"stopped Bitnami":           {containers{of("kv", 0, nil, "/opt/bitnami/scripts/etcd/run.sh")}, nil, "kv"},
		"sidecar of a stopped etcd": {containers{of("etcd-backup", 9, urls, "/cron.sh"), of("etcd", 0, urls, "etcd")}, nil, "etcd"},
		"etcd outside Compose":      {containers{of("etcd-backup", 9, urls, "/cron.sh")}, server, ""},
		"client and proxy":          {containers{client, of("etcd", 8, nil, "etcd", "grpc-proxy")}, nil, ""},
	} {
		if _, got, _ := strings.Cut(chooseService(c.all, c.processes), "#"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
