package scripttest

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// variant is what a cluster may be like, for a playbook that does the same to all.
type variant struct {
	etcd    string // its release
	secured bool   // with certificates of clients and peers, and a password
	debian  bool   // laid out as by Debian's package
}

// possible has the scripts of testdata/matrix that do not run in every variant.
var possible = map[string]func(variant) bool{
	"force-v2":  func(v variant) bool { return v.etcd == "3.4" },
	"provision": func(v variant) bool { return !v.debian },
}

// TestMatrix runs the scripts of testdata/matrix, which have the commands of TestScripts, with each release,
// plain and secured, in both layouts. What a variant is they are told by
//
//	$ETCD                 the release, such as 3.6
//	$SECURED, $DEBIAN     true or false, for the flags of sandbox up
//	$DATA, $CONFIG        a member's data directory, and the file that configures it, on its host
//	[secured], [debian]   the same as conditions
func TestMatrix(t *testing.T) {
	t.Parallel()
	files, err := os.ReadDir(filepath.Join("testdata", "matrix"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(file.Name(), ".txtar")
		for _, etcd := range []string{"3.4", "3.5", "3.6", "3.7"} {
			for _, v := range []variant{{etcd, false, false}, {etcd, false, true}, {etcd, true, false}, {etcd, true, true}} {
				if has := possible[name]; has != nil && !has(v) {
					continue
				}
				t.Run(fmt.Sprintf("%s/etcd=%s/secured=%t/debian=%t", name, etcd, v.secured, v.debian), func(t *testing.T) {
					t.Parallel()
					skipSlow(t)
					programtest.Etcd(t, etcd)
					runScripts(t, matrixParams(t, name, v))
				})
			}
		}
	}
}

func matrixParams(t *testing.T, script string, v variant) testscript.Params {
	p := scriptParams(t)
	p.Files = []string{filepath.Join("testdata", "matrix", script+".txtar")}
	p.Setup = func(env *testscript.Env) error {
		env.Setenv("ETCD", v.etcd)
		env.Setenv("SECURED", strconv.FormatBool(v.secured))
		env.Setenv("DEBIAN", strconv.FormatBool(v.debian))
		env.Setenv("DATA", sandbox.DataDir)
		env.Setenv("CONFIG", programtest.DropIn)
		if v.debian {
			env.Setenv("DATA", sandbox.DataDir+"/default")
			env.Setenv("CONFIG", "/etc/default/etcd")
		}
		return setUp(env)
	}
	p.Condition = func(name string) (bool, error) {
		switch name {
		case "secured":
			return v.secured, nil
		case "debian":
			return v.debian, nil
		}
		return condition(name)
	}
	return p
}
