package textedit_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
)

const (
	service        = "etcd.service"
	composeService = "compose:/app/compose.yaml#etcd"
	composeHead    = "# KEEP\nservices:\n  etcd:\n    image: etcd:v3.5.9\n"
)

// formats have the settings name, initial-cluster-token and quota-backend-bytes. The word KEEP marks text that no edit
// may remove or repeat. Add new formats at the end, because seeds refer to them by index.
var formats = []struct {
	name, unit string
	files      files
}{
	{"environment file", service, files{
		unitFile: "[Service]\nEnvironmentFile=/etc/e\nExecStart=/usr/bin/etcd $ETCD_OPTS\n",
		"/etc/e": "# ETCD_NAME=KEEP\nETCD_NAME=a\nA=KEEP\nETCD_INITIAL_CLUSTER_TOKEN=\"t\"\nETCD_OPTS='--quota-backend-bytes -1'\nB=KEEP",
	}},
	{"unit", service, files{
		unitFile: "[Service]\nEnvironment=ETCD_INITIAL_CLUSTER_TOKEN=t A=KEEP\nExecStart=/usr/bin/etcd \\\n  --name a --quota-backend-bytes=-1\nUser=KEEP\n",
	}},
	{"drop-in", service, files{
		packagedUnit: "[Service]\nEnvironment=ETCD_INITIAL_CLUSTER_TOKEN=t A=KEEP\nExecStart=/usr/bin/etcd --name=a --quota-backend-bytes=-1\n",
	}},
	{"configuration file", service, files{
		unitFile: "[Service]\nExecStart=/usr/bin/etcd --config-file /etc/e\n",
		"/etc/e": "name: a\n# KEEP\ninitial-cluster-token: 't'\nquota-backend-bytes: -1\npeer-transport-security:\n  cert-file: KEEP\n",
	}},
	{"pod manifest", engine.StaticPod, files{
		"/etc/kubernetes/manifests/etcd.yaml": "kind: Pod\nmetadata: {name: etcd}\nspec:\n  containers:\n  - name: etcd\n    command:\n    - etcd\n" +
			"    - --name=a\n    # KEEP\n    - \"--initial-cluster-token=t\"\n    - --quota-backend-bytes=-1\n    image: KEEP\n",
	}},
	{"Compose variables", composeService, files{
		"/app/compose.yaml": composeHead + "    environment:\n      ETCD_NAME: a\n      A: KEEP\n      ETCD_INITIAL_CLUSTER_TOKEN: 't'\n      ETCD_QUOTA_BACKEND_BYTES: \"-1\"\n",
	}},
	{"Compose command", composeService, files{
		"/app/compose.yaml": composeHead + `    command: ["etcd", "--name", "a", "--initial-cluster-token=t", "--quota-backend-bytes=-1"] # KEEP` + "\n",
	}},
	{"Quadlet", service, files{
		quadletFile: "[Container]\nEnvironment=ETCD_NAME=a A=KEEP\nImage=etcd:v3.5.9\nExec=etcd --initial-cluster-token t --quota-backend-bytes=-1\n# KEEP\n",
	}},
	{"script", service, files{
		unitFile:     "[Service]\nExecStart=/opt/start\n",
		"/opt/start": "#!/bin/sh\nexport ETCD_INITIAL_CLUSTER_TOKEN=t; mkdir KEEP\nNAME='a'\nexec /usr/bin/etcd --name \"$NAME\" \\\n  --quota-backend-bytes=-1 >KEEP # KEEP\n",
	}},
}

var flags = []string{"name", "initial-cluster-token", "quota-backend-bytes", "initial-cluster", "cert-file", "log-outputs", "pre-vote"}

// FuzzEdit makes two edits, so that the second meets whatever the first has written. An empty value removes the
// setting. This package only proposes texts, so the test goes through the Configuration that chooses among them.
func FuzzEdit(f *testing.F) {
	for format := range uint8(len(formats)) {
		for flag := range uint8(len(flags)) {
			for _, value := range []string{"7", "a b", `"$x" 'y' %n #\`} {
				f.Add(format, flag, value, flag, "")
				f.Add(format, flag, value, flag, "8")
			}
		}
	}
	f.Add(uint8(2), uint8(1), "x y", uint8(1), "") // a removal must not leave the second word of a quoted value
	f.Add(uint8(8), uint8(1), "x", uint8(1), "")   // an edit must not take the semicolon for a part of the value
	f.Fuzz(func(t *testing.T, index, first uint8, firstValue string, second uint8, secondValue string) {
		if strings.Contains(firstValue+secondValue, "KEEP") {
			return
		}
		format := formats[int(index)%len(formats)]
		edited, _ := checkEdit(t, format.unit, format.files, flags[int(first)%len(flags)], firstValue)
		_, _ = checkEdit(t, format.unit, edited, flags[int(second)%len(flags)], secondValue) // any edit may be refused
	})
}

// TestPlainEdits shows that FuzzEdit does not pass because its edits are refused.
func TestPlainEdits(t *testing.T) {
	for _, format := range formats {
		for _, flag := range flags {
			for _, value := range []string{"7", ""} {
				if _, err := checkEdit(t, format.unit, format.files, flag, value); err != nil {
					t.Errorf("%s: %v", format.name, err)
				}
			}
		}
	}
}

// checkEdit makes one edit, reads the resulting files anew, and fails the test if anything else has changed.
func checkEdit(t *testing.T, unit string, before files, flag, value string) (after files, refusal error) {
	t.Helper()
	c := read(t, unit, before)
	want := listValues(c)
	if value == "" {
		refusal = c.Remove(t.Context(), flag)
		delete(want, flag)
	} else {
		refusal = c.Set(t.Context(), flag, value)
		want[flag] = spelling.Normalize(flag, value)
	}
	if refusal != nil {
		return before, refusal
	}
	all, err := c.Files(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	after = maps.Clone(before)
	for _, f := range all {
		if f.After == f.Before {
			continue
		}
		after[f.Path] = f.After
		if f.Packaged || countKept(f.After) != countKept(f.Before) {
			t.Fatalf("%s=%q changes other text of %s:\n%q\n%q", flag, value, f.Path, f.Before, f.After)
		}
	}
	if got := listValues(read(t, unit, after)); !maps.Equal(got, want) {
		t.Fatalf("%s=%q: got %q, want %q\n%q\n%q", flag, value, got, want, before, after)
	}
	return after, nil
}

var keptCommand = regexp.MustCompile(`(?m)(^|; )mkdir KEEP$`)

// countKept counts the marks in a text. A marked command counts twice as long as it is a command of its own.
func countKept(text string) int {
	return strings.Count(text, "KEEP") + len(keptCommand.FindAllString(text, -1))
}

func read(t *testing.T, unit string, on files) *etcdunit.Configuration {
	t.Helper()
	c, err := etcdunit.ReadConfiguration(t.Context(), host{files: on}, unit, "20-member.conf")
	if err != nil {
		t.Fatal(err)
	}
	if c.Unclear() != "" || !c.Starts() {
		t.Fatalf("etcd does not start (%s): %q", c.Unclear(), on)
	}
	return c
}

// listValues returns the settings, and the other variables that etcd gets.
func listValues(c *etcdunit.Configuration) map[string]string {
	values := map[string]string{}
	for _, flag := range c.Flags() {
		values[flag], _ = c.Value(flag)
	}
	delete(values, "opts") // ETCD_OPTS only carries flags
	for name, value := range c.Start().Env {
		if !strings.HasPrefix(name, "ETCD_") {
			values["$"+name] = value
		}
	}
	return values
}

// TestPercentSigns does not rely on our own reading of specifiers: a unit has each sign doubled, and no other file.
func TestPercentSigns(t *testing.T) {
	for _, format := range formats {
		isUnit := slices.Contains([]string{"unit", "drop-in", "Quadlet"}, format.name)
		for _, flag := range []string{"name", "initial-cluster-token"} {
			for sign := ' '; sign <= '~'; sign++ {
				after, err := checkEdit(t, format.unit, format.files, flag, "x%"+string(sign)+"y")
				isEscaped := slices.ContainsFunc(slices.Collect(maps.Values(after)), func(text string) bool { return strings.Contains(text, "x%%") })
				if isLetter := unicode.IsLetter(sign) || unicode.IsDigit(sign); isLetter && (err != nil || isEscaped != isUnit) {
					t.Errorf("%s, %s, %%%c: got %q, %v", format.name, flag, sign, after, err)
				}
			}
		}
	}
}
