package etcdunit_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// edited returns the files that an edit changes, and its error.
func edited(t *testing.T, on files, edit func(*etcdunit.Configuration) error) (files, error) {
	t.Helper()
	conf, err := etcdunit.ReadConfiguration(t.Context(), unitHost{host{files: on}}, "etcd.service", "20-member.conf")
	if err != nil || conf.Unclear() != "" {
		t.Fatal(err, conf.Unclear())
	}
	refused := edit(conf)
	all, err := conf.Files(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	changed := files{}
	for _, f := range all {
		if f.Before != f.After {
			changed[f.Path] = f.After
		}
	}
	return changed, refused
}

// TestReplace puts settings in the place of others, in the same line and form.
func TestReplace(t *testing.T) {
	const variables = "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n"
	for name, c := range map[string]struct {
		files files
		flag  string
		by    map[string]string
		want  files
	}{
		"a variable": {
			files{unit: variables, "/etc/etcd.env": "ETCD_NAME=a\nETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=\"5m\" \nETCD_WAL_DIR=/w\n"},
			"experimental-corrupt-check-time",
			map[string]string{"corrupt-check-time": "5m"},
			files{"/etc/etcd.env": "ETCD_NAME=a\nETCD_CORRUPT_CHECK_TIME=\"5m\" \nETCD_WAL_DIR=/w\n"},
		},
		"a flag without a value": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --name a --experimental-initial-corrupt-check --wal-dir /w\n"},
			"experimental-initial-corrupt-check",
			map[string]string{"feature-gates": "InitialCorruptCheck=true"},
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --name a --feature-gates=InitialCorruptCheck=true --wal-dir /w\n"},
		},
		"a flag without a value on a line of its own": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd \\\n  --experimental-initial-corrupt-check \\\n  --name=a\n"},
			"experimental-initial-corrupt-check",
			map[string]string{"feature-gates": "InitialCorruptCheck=true"},
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd \\\n  --feature-gates=InitialCorruptCheck=true \\\n  --name=a\n"},
		},
		"a flag that refers to a variable": {
			files{unit: "[Service]\nEnvironment=CHECK=5m\nExecStart=/usr/local/bin/etcd \\\n  --experimental-corrupt-check-time ${CHECK} \\\n  --name a\n"},
			"experimental-corrupt-check-time",
			map[string]string{"corrupt-check-time": "5m"},
			files{unit: "[Service]\nEnvironment=CHECK=5m\nExecStart=/usr/local/bin/etcd \\\n  --corrupt-check-time ${CHECK} \\\n  --name a\n"},
		},
		"a number in a configuration file": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --config-file=" + config + "\n", config: "name: a\nexperimental-snapshot-catch-up-entries: 7 # few\nlog-level: info\n"},
			"experimental-snapshot-catchup-entries",
			map[string]string{"snapshot-catchup-entries": "7"},
			files{config: "name: a\nsnapshot-catchup-entries: 7 # few\nlog-level: info\n"},
		},
		"a truth value in a configuration file": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --config-file=" + config + "\n", config: "name: a\nexperimental-initial-corrupt-check: true\n"},
			"experimental-initial-corrupt-check",
			map[string]string{"feature-gates": "InitialCorruptCheck=true"},
			files{config: "name: a\nfeature-gates: InitialCorruptCheck=true\n"},
		},
		"a key that moves to a section": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --config-file=" + config + "\n", config: "name: a\nexperimental-peer-skip-client-san-verification: true\npeer-transport-security:\n  cert-file: /p\n"},
			"experimental-peer-skip-client-san-verification",
			map[string]string{"peer-skip-client-san-verification": "true"},
			files{config: "name: a\npeer-transport-security:\n  cert-file: /p\n  skip-client-san-verification: true\n"},
		},
		"several for one": {
			files{unit: variables, "/etc/etcd.env": "ETCD_INITIAL_CLUSTER=a=b\nETCD_FEATURE_GATES=LeaseCheckpoint=true,CompactHashCheck=false\nETCD_NAME=a\n"},
			"feature-gates",
			map[string]string{"experimental-enable-lease-checkpoint": "true", "experimental-compact-hash-check-enabled": "false"},
			files{"/etc/etcd.env": "ETCD_INITIAL_CLUSTER=a=b\nETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED=false\nETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT=true\nETCD_NAME=a\n"},
		},
		"one that is set already": {
			files{unit: variables, "/etc/etcd.env": "ETCD_LOG_LEVEL=info\nETCD_DEBUG=true\n"},
			"debug",
			map[string]string{"log-level": "debug"},
			files{"/etc/etcd.env": "ETCD_LOG_LEVEL=debug\n"},
		},
		"a variable in a packaged unit file": {
			files{packaged: "[Service]\nEnvironment=ETCD_DEBUG=true ETCD_NAME=a\nExecStart=/usr/bin/etcd\n"},
			"debug",
			map[string]string{"log-level": "debug"},
			files{dropin: "[Service]\nEnvironment=ETCD_LOG_LEVEL=debug\nEnvironment=ETCD_DEBUG=\n"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := edited(t, c.files, func(conf *etcdunit.Configuration) error { return conf.Replace(t.Context(), c.flag, c.by) })
			if d := cmp.Diff(c.want, got); d != "" || err != nil {
				t.Errorf("%v (-want +got):\n%s", err, d)
			}
		})
	}
}

// TestSetVersion changes the version of a container's image where it is written.
func TestSetVersion(t *testing.T) {
	const (
		wrapped   = "#!/bin/bash -e\nexec docker run --name etcd -v $ETCD_DATA_DIR:/var/lib/etcd ${ETCD_IMAGE:-$ETCD_IMAGE_URL:$ETCD_IMAGE_TAG} \"$@\"\n"
		flatcar   = "[Service]\nEnvironment=\"ETCD_IMAGE_URL=quay.io/coreos/etcd\"\nEnvironment=\"ETCD_IMAGE_TAG=v3.6.11-amd64\"\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd\nExecStart=/usr/lib/flatcar/etcd-wrapper $ETCD_OPTS\n"
		kubespray = "#!/bin/bash\n/usr/bin/docker run \\\n  --env-file=/etc/etcd.env \\\n  --name=etcd1 \\\n  quay.io/coreos/etcd:@ \\\n  /usr/local/bin/etcd \\\n  \"$@\"\n"
	)
	run := func(image string) string {
		return "[Service]\nExecStart=/usr/bin/docker run --name etcd -v /srv/etcd:/data " + image + " etcd --name a --data-dir /data\n"
	}
	for name, c := range map[string]struct {
		files   files
		version string
		want    files
		refused string
	}{
		"no container":       {files: files{unit: "[Service]\nExecStart=/usr/bin/etcd --name a\n"}, version: "3.6.16"},
		"docker":             {files: files{unit: run("quay.io/coreos/etcd:v3.5.35")}, version: "3.6.16", want: files{unit: run("quay.io/coreos/etcd:v3.6.16")}},
		"as wanted":          {files: files{unit: run("quay.io/coreos/etcd:v3.5.35")}, version: "3.5.35"},
		"without a v":        {files: files{unit: run("registry.k8s.io/etcd:3.5.21-0")}, version: "3.6.16", want: files{unit: run("registry.k8s.io/etcd:3.6.16-0")}},
		"an architecture":    {files: files{unit: run("quay.io/coreos/etcd:v3.5.35-arm64")}, version: "3.6.16", want: files{unit: run("quay.io/coreos/etcd:v3.6.16-arm64")}},
		"none of them since": {files: files{unit: run("quay.io/coreos/etcd:v3.6.16-arm64")}, version: "3.7.3", want: files{unit: run("quay.io/coreos/etcd:v3.7.3")}},
		"a variable of the unit": {
			files:   files{unit: "[Service]\nEnvironment=ETCD_VERSION=3.5.35\nExecStart=/usr/bin/podman run -e ETCD_NAME=a gcr.io/etcd-development/etcd:v${ETCD_VERSION} etcd\n"},
			version: "3.6.16",
			want:    files{unit: "[Service]\nEnvironment=ETCD_VERSION=3.6.16\nExecStart=/usr/bin/podman run -e ETCD_NAME=a gcr.io/etcd-development/etcd:v${ETCD_VERSION} etcd\n"},
		},
		"a variable in a file": {
			files: files{
				unit:                "[Service]\nEnvironmentFile=/etc/etcd/version\nExecStart=/usr/bin/nerdctl run -e ETCD_NAME=a quay.io/coreos/etcd:${ETCD_VER} etcd\n",
				"/etc/etcd/version": "# was 3.5.35\nETCD_VER=v3.5.35\n",
			},
			version: "3.6.16", want: files{"/etc/etcd/version": "# was 3.5.35\nETCD_VER=v3.6.16\n"},
		},
		"a variable in a script": {
			files:   files{unit: "[Service]\nExecStart=/opt/start\n", "/opt/start": "#!/bin/sh\nVER=3.5.35\nexec docker run -e ETCD_NAME=a quay.io/coreos/etcd:v$VER etcd\n"},
			version: "3.6.16", want: files{"/opt/start": "#!/bin/sh\nVER=3.6.16\nexec docker run -e ETCD_NAME=a quay.io/coreos/etcd:v$VER etcd\n"},
		},
		"kubespray": {
			files: files{
				unit: "[Service]\nEnvironmentFile=-/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n", "/etc/etcd.env": "# Environment file for etcd v3.5.35\nETCD_NAME=a\n",
				"/usr/local/bin/etcd": strings.Replace(kubespray, "@", "v3.5.35", 1),
			},
			version: "3.6.16", want: files{"/usr/local/bin/etcd": strings.Replace(kubespray, "@", "v3.6.16", 1)},
		},
		"Flatcar": {
			files: files{packaged: flatcar, "/usr/lib/flatcar/etcd-wrapper": wrapped}, version: "3.7.3",
			want: files{dropin: "[Service]\nEnvironment=\"ETCD_IMAGE_TAG=v3.7.3\"\n"},
		},
		"Flatcar with a drop-in": {
			files:   files{packaged: flatcar, "/usr/lib/flatcar/etcd-wrapper": wrapped, dropin: "[Service]\nEnvironment=\"ETCD_IMAGE_TAG=v3.5.16\"\nExecStart=\nExecStart=/usr/lib/flatcar/etcd-wrapper $ETCD_OPTS \\\n  --name=\"a\""},
			version: "3.6.16",
			want:    files{dropin: "[Service]\nEnvironment=\"ETCD_IMAGE_TAG=v3.6.16\"\nExecStart=\nExecStart=/usr/lib/flatcar/etcd-wrapper $ETCD_OPTS \\\n  --name=\"a\""},
		},
		"Flatcar with a whole image": {
			files: files{packaged: flatcar, "/usr/lib/flatcar/etcd-wrapper": wrapped, dropin: "[Service]\nEnvironment=ETCD_IMAGE=mirror:5000/etcd:v3.5.16\n"}, version: "3.6.16",
			want: files{dropin: "[Service]\nEnvironment=ETCD_IMAGE=mirror:5000/etcd:v3.6.16\n"},
		},
		"Container Linux": {
			files:   files{packaged: "[Service]\nEnvironment=ETCD_IMAGE_TAG=v3.4.45\nExecStart=/usr/lib/coreos/etcd-wrapper\n", "/usr/lib/coreos/etcd-wrapper": "#!/bin/bash -e\nexec rkt run -- \"$@\"\n"},
			version: "3.5.35", want: files{dropin: "[Service]\nEnvironment=\"ETCD_IMAGE_TAG=v3.5.35\"\n"},
		},
		"an image in a packaged unit file": {
			files: files{packaged: run("quay.io/coreos/etcd:v3.5.35")}, version: "3.6.16",
			want: files{dropin: "[Service]\nExecStart=\n" + strings.TrimPrefix(run("quay.io/coreos/etcd:v3.6.16"), "[Service]\n")},
		},
		"a digest": {
			files: files{unit: run("quay.io/coreos/etcd:v3.5.35@sha256:0123")}, version: "3.6.16",
			refused: "the image quay.io/coreos/etcd:v3.5.35@sha256:0123 in " + unit + ":2 has a digest, which pins one version; write the new digest there by hand, with its tag: etcd:v3.6.16@",
		},
		"a digest with the tag": {files: files{unit: run("quay.io/coreos/etcd:v3.6.16@sha256:0123")}, version: "3.6.16"},
		"the newest one": {
			files: files{unit: run("quay.io/coreos/etcd:latest")}, version: "3.6.16",
			refused: "the image of the container in " + unit + ":2 has no version in its tag; write an image such as quay.io/coreos/etcd:v3.6.16 there by hand",
		},
		"a path with the version": {
			files:   files{unit: "[Service]\nEnvironment=V=v3.5.35\nExecStart=/usr/bin/docker run -v /srv/${V}:/data quay.io/coreos/etcd:${V} etcd --data-dir=/data\n"},
			version: "3.6.16", refused: "the tag v3.5.35 of the image in " + unit,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == nil {
				c.want = files{}
			}
			tag := ""
			change := func(conf *etcdunit.Configuration) (err error) {
				tag, err = conf.SetVersion(t.Context(), c.version)
				return err
			}
			got, err := edited(t, c.files, change)
			if d := cmp.Diff(c.want, got); d != "" || (tag != "") != (len(got) > 0) {
				t.Errorf("tag %q (-want +got):\n%s", tag, d)
			}
			if err == nil != (c.refused == "") || err != nil && !strings.Contains(err.Error(), c.refused) {
				t.Errorf("got %v, want %q", err, c.refused)
			}
			after := maps.Clone(c.files)
			maps.Copy(after, got)
			if again, err := edited(t, after, change); len(again) > 0 || err == nil != (c.refused == "") {
				t.Errorf("after the change: got %v, %v", again, err)
			}
		})
	}
}
