package staticpod

import (
	"testing"
	"time"
)

func TestStartLimit(t *testing.T) {
	const liveness = "livenessProbe: {httpGet: {port: 2381}}"
	for probes, want := range map[string]time.Duration{
		"":       0,
		liveness: 30 * time.Second,
		liveness + ", startupProbe: {httpGet: {port: probe-port}, failureThreshold: 24, initialDelaySeconds: 10, periodSeconds: 10}": 250 * time.Second,
	} {
		m, err := Parse("spec: {containers: [{name: etcd, " + probes + "}]}")
		if err != nil || m.startLimit != want {
			t.Errorf("%s: got %s, %v; want %s", probes, m.startLimit, err, want)
		}
	}
}
