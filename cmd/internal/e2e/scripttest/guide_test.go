package scripttest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

var guideScript = filepath.Join("testdata", "guide.txtar")

// TestGuide follows the CoreOS guide with the inventory that init writes.
func TestGuide(t *testing.T) {
	t.Parallel()
	sample.Each(t, "etcd", []string{"3.4", "3.5"}, func(t *testing.T, release string) {
		skipSlow(t)
		programtest.Etcd(t, release)
		p := matrixParams(t, "", variant{etcd: release})
		p.Files = []string{guideScript}
		runScripts(t, p)
	})
}

// TestGuidePage checks that TestGuide runs the commands of the manual's page, in their order.
func TestGuidePage(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	inSandbox := strings.NewReplacer("etcd-", "demo-etcd-", "/backup/etcd.db", "$SNAPSHOT")
	commands := regexp.MustCompile(`(?m)^    etcdplay run (\S+)(.*)$`).FindAllStringSubmatch(read(filepath.Join(projectDir, "docs/how-to/guide.md")), -1)
	if len(commands) < 5 {
		t.Fatalf("got the commands %q, want at least five", commands)
	}
	rest := read(guideScript)
	for _, command := range commands {
		want := "\netcdplay run playbooks/" + command[1] + ".hcl" + inSandbox.Replace(command[2])
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%s does not go on with%s", guideScript, want)
		}
	}
}
