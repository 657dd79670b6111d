package schedule

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
)

var update = flag.Bool("update", false, "write the golden files")

func jobs() map[string]Job {
	return map[string]Job{
		"nightly": {Playbook: "backup", Cluster: "prod", Source: "backup"},
		"everything": {
			Playbook: "nightly", Cluster: "prod", Source: "/etc/etcdplay-nightly-prod/site/nightly.hcl", At: "Mon..Fri 03:00",
			Arguments: []string{`--var=note=it's "50%" of $HOME`},
			Backups:   []string{"/srv/etcd backups"}, Textfile: "/var/lib/prometheus/node-exporter", User: "alice",
		},
	}
}

// TestUnits compares the units with golden files, and has systemd check them.
func TestUnits(t *testing.T) {
	for name, job := range jobs() {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			texts := map[string]string{".service": job.Service(), ".timer": job.Timer(), ".sh": job.TrialScript()}
			if job.Textfile != "" {
				recorder := Recorder{job}
				texts["-recorder.sh"] = recorder.Script()
				for file, text := range recorder.Units() {
					texts["-"+strings.Split(filepath.Base(file), "-")[1]+filepath.Ext(file)] = text
				}
			}
			for suffix, text := range texts {
				golden := filepath.Join("testdata", name+suffix)
				if *update {
					if err := os.WriteFile(golden, []byte(text), 0o644); err != nil {
						t.Fatal(err)
					}
				}
				want, err := os.ReadFile(golden)
				if err != nil || string(want) != text {
					t.Errorf("%s differs (%v); renew it with -update:\n%s", golden, err, text)
				}
				// The program is not installed here.
				text = strings.ReplaceAll(text, job.Program(), "/bin/true")
				if err := os.WriteFile(filepath.Join(dir, job.Name()+suffix), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := exec.LookPath("systemd-analyze"); err != nil {
				conntest.Skip(t, "systemd-analyze is not installed")
			}
			files, _ := filepath.Glob(filepath.Join(dir, "*.[st][ei]*")) // services and timers; the pattern is valid
			out, err := exec.Command("systemd-analyze", append([]string{"verify", "--man=no"}, files...)...).CombinedOutput()
			if err != nil || strings.Contains(string(out), job.Name()) {
				t.Errorf("systemd-analyze verify: %v\n%s", err, out)
			}
		})
	}
}

func TestWord(t *testing.T) {
	argv := []string{"/bin/x", "", `a "b" 'c' \ d`, "tab\tline\nend"}
	got, err := unittext.Words(commandLine(argv))
	if err != nil || len(got) != len(argv) {
		t.Fatalf("got %q, %v", got, err)
	}
	for i := range argv {
		if got[i] != argv[i] {
			t.Errorf("got %q, want %q", got[i], argv[i])
		}
	}
	if got := word("50% of $HOME"); got != `"50%% of $$HOME"` {
		t.Errorf("got %s", got)
	}
}

func TestMetricsOf(t *testing.T) {
	for name, job := range jobs() {
		if got, want := MetricsOf(job.Service()), job.Metrics(); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// TestTextfileIsOneWord has a shell run the command that publishes the metrics, with cp and mv as functions that
// print their last argument.
func TestTextfileIsOneWord(t *testing.T) {
	for _, dir := range []string{"/plain", "/node exporter", "/it's", `/a"b\c`, "/50%/$HOME", "/a;b && c", "/a\tb*", "/ü"} {
		job := Job{Playbook: "backup", Cluster: "prod", Source: "backup", Textfile: dir}
		_, line, _ := strings.Cut(job.Service(), "ExecStopPost=+")
		line, _, _ = strings.Cut(line, "\n")
		argv, err := unittext.Words(line)
		if err != nil {
			t.Fatal(err)
		}
		script := strings.NewReplacer("%%", "%", "$$", "$").Replace(argv[2])
		got, err := exec.Command("/bin/sh", "-c", `cp() { printf '%s %s\n' $# "$3"; }; mv() { cp "$@"; }; `+script).CombinedOutput()
		want := "3 " + dir + "/." + job.Name() + "\n3 " + job.Metrics() + "\n"
		if err != nil || string(got) != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
		if got := MetricsOf(job.Service()); got != job.Metrics() {
			t.Errorf("got the file %q from the service, want %q", got, job.Metrics())
		}
	}
}
