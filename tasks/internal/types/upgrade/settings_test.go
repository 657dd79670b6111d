package upgrade

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func TestSettings(t *testing.T) {
	here, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ flags, problem, note string }{
		"known everywhere":    {flags: "--name=$(hostname) --quota-backend-bytes=1"},
		"replaced by 3.7":     {flags: "--name=a --experimental-initial-corrupt-check", note: "for etcd 3.7, --experimental-initial-corrupt-check=true becomes feature-gates=InitialCorruptCheck=true"},
		"without effect":      {flags: "--proxy-read-timeout=5", note: "for etcd 3.6, --proxy-read-timeout=5 is removed"},
		"a person decides":    {flags: "--experimental-enable-v2v3=/v2", problem: "etcd 3.6 does not have --experimental-enable-v2v3=/v2. "},
		"an unknown value":    {flags: `--experimental-corrupt-check-time="$(date)"`, problem: "etcd 3.7 does not have --experimental-corrupt-check-time, and what replaces it is not known"},
		"unknown flags":       {flags: `"$(date)"`, problem: "the settings of etcd cannot be determined"},
		"a later replacement": {flags: "--log-output=stdout", note: "for etcd 3.5, --log-output=stdout is removed"},
	} {
		t.Run(name, func(t *testing.T) {
			h := host{here, []string{"/bin/sh", "-c", "exec /usr/bin/etcd " + c.flags}}
			u, _ := h.Unit(t.Context(), "")
			start, err := etcdunit.Read(t.Context(), h, u)
			if err != nil {
				t.Fatal(err)
			}
			var f findings
			f.findSettings(start, []string{"3.5", "3.6", "3.7"})
			f.want(t, c.problem, c.note, false)
		})
	}
}
