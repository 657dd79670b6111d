// Package scripttest runs etcdplay as its users do, on this machine: the scripts in
// testdata, whose commands TestScripts lists, and a few tests that a script cannot
// say. It knows what the program prints and what it leaves behind, and nothing of
// how it is made. Begin reading with TestScripts and any file of testdata/scripts.
package scripttest

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/s3test"
)

var update = flag.Bool("update", false, "write the expected files of scripts anew")

// TestMain makes this test binary two more programs for scripts: what members of a
// new cluster find each other through.
func TestMain(m *testing.M) {
	testscript.Main(tests{m}, map[string]func(){
		"discovery-service": discoveryService,
		"nameserver":        nameServer,
	})
}

// tests are those of this package.
type tests struct{ *testing.M }

func (m tests) Run() int { return programtest.Run(m.M) }

// TestScripts runs testdata/scripts. Each file is what a user could have typed;
// docs/how-to/testing.md has the form, and the commands that a site's scenarios have too. Here a script makes its
// own sandbox, tasks have no stand-ins before its first stub, fail or crash, each command that etcdplay
// advises is parsed, and the summary of each shipped playbook is judged: see judgeSummary. There are also
//
//	etcdctl VERSION HOST… runs that release's own etcdctl against a host; with ! it must fail
//	diverge HOST [COUNT]  changes a value in the database of a member that is stopped, or loses its last writes
//	rot HOST KEY          damages the row of a key in the database of a member that runs
//	certify HOST server|peer FAULT [NAME…] issues a certificate of a host anew, with a fault or good
//	shrink HOST BYTES     has the disk of a host say that it has no more free space
//	writer start          has clients use all members all the time, until writer stop
//	writer stop           prints how they were served, and judges it: see package load
//	fill COUNT BYTES      writes so many keys with values of that size, quickly
//	evict                 takes the databases of the running members out of their memory; needs [evicts]
//	churn FILE            has a client overwrite keys with 2 MB/s and compact them, until the file exists
//	hold KEY TTL          has a client keep a key alive with a lease, until the script ends
//	throttle HOST PERCENT lets the etcd of a host run only for that share of the time, until the script ends
//	hashes                prints how many hashes each member has computed since its start
//	grows FILES BYTES     waits until a file that matches the pattern has at least that size
//	holdings FROM TO      writes what an answer of etcdctl get -w json holds
//	swell FROM TO GIB     makes a large snapshot of a small one
//	layout NAME [ETCD]    makes a sandbox with etcd installed as testdata/layouts/NAME has it; -spares=N comes first
//	clients tls|auth      has the script's clients follow after a playbook has turned that on
//	reboot                switches all hosts off and on; each member has to return as it was
//	versions FOLDER       has each etcd at FOLDER/VERSION/etcd, and sets $V3_5 and the like to the versions
//	settings HOST         prints the files that configure a member, its host and membership aside
//	hook FILE             starts a web server that writes what it is sent to FILE, and sets $HOOK to its URL
//	segments await|remove|truncate|alter|jump DIR REVISION  waits for a recorded revision, or damages its segment
//	s3 start [tls]        starts an S3 server at $S3 (CA in $S3_CA, region $S3_REGION) with the bucket backups, the folder $S3_DIR
//	s3 fail FIELD=VALUE…  has requests fail, such as status=503 code=SlowDown times=3: see s3test.Fault
//	s3 heal               ends that
//
// and the conditions [s3], that there is such a server, [ansible], that it is installed, [evicts], root on Linux,
// [long] (slow tests are wanted), [etcd:3.5], an etcd of that
// version below $ETCDPLAY_ETCDS, [large], that $ETCDPLAY_LARGE asks for what takes
// minutes and some ten GiB of disk, and [namespaces], a system that lets a script have
// a network of its own. [chosen] is that $ETCDPLAY_SCRIPT_ETCD chooses the version
// of etcd for the scripts that run with any one: make test takes their own. Every script has folders of its own for
// state and sandboxes; what is left of a sandbox at its end is brought down. Before that,
// a sample of the scripts reboots the healthy clusters that it leaves: see programtest.Reboots.
func TestScripts(t *testing.T) {
	t.Parallel()
	p := scriptParams(t)
	p.Dir = filepath.Join("testdata", "scripts")
	runScripts(t, p)
}

// scriptParams is what all scripts have in common.
func scriptParams(t *testing.T) testscript.Params {
	programtest.Program(t)
	return testscript.Params{
		UpdateScripts:       *update,
		RequireUniqueNames:  true,
		RequireExplicitExec: false,
		Setup:               setUp,
		Condition:           condition,
		Cmds:                commands(),
	}
}

// commands are those of a site's scenarios, and those that need this repository.
func commands() map[string]script.Command {
	all := script.Commands()
	maps.Copy(all, map[string]script.Command{
		"etcdplay": withSummaries(withAdvice(withSetUp(all["etcdplay"]))), "exits": withSummaries(withAdvice(all["exits"])),
		"etcdctl": etcdctlCommand, "diverge": diverge, "certify": certify, "shrink": shrink,
		"holdings": holdingsCommand, "swell": swell, "hook": hookCommand, "s3": s3,
		"layout": layoutCommand, "settings": settings, "writer": writerCommand, "versions": versionsCommand,
		"clients": clientsCommand, "reboot": rebootCommand, "segments": segmentsCommand,
		"rot": rot, "fill": fill, "evict": evict, "churn": churn, "hold": hold, "throttle": throttle, "grows": awaitGrowth,
		"hashes": printCounts("hashes", hashCount), "snapshots": printCounts("snapshots", snapshotCount),
	})
	return all
}

// testKey is the key of a script's own test among its values.
type testKey struct{}

// withSetUp returns a command that reports a failure of etcdplay sandbox up as one of the set-up. A script ends at its
// first failure, so this hides no other.
func withSetUp(run script.Command) script.Command {
	return func(ts *testscript.TestScript, neg bool, args []string) {
		isSettingUp := !neg && strings.HasPrefix(strings.Join(args, " "), "sandbox up")
		defer func() {
			if isSettingUp {
				ts.Value(testKey{}).(interface{ Attr(key, value string) }).Attr(rig.SetUpKey, "failed")
			}
		}()
		run(ts, neg, args) // it does not return from a failure
		isSettingUp = false
	}
}

func setUp(env *testscript.Env) error {
	env.Values[testKey{}] = env.T()
	if err := script.SetUp(env, env.WorkDir); err != nil {
		return err
	}
	if exec.Command("grep", "-rqF", `connection "local"`, env.WorkDir).Run() == nil {
		unlock, err := conntest.LockLease()
		if err != nil {
			return err
		}
		env.Defer(unlock)
	}
	env.Defer(func() { rebootAtEnd(env.T(), env.WorkDir) })
	clients := &writer{}
	env.Values[writerKey{}] = clients
	env.Values[s3Key{}] = new(*s3test.Server)
	env.Defer(func() { _, _ = clients.clients.Stop() }) // the script has failed already
	for _, name := range []string{"ETCDPLAY_ETCDS", "ETCDPLAY_NOSKIP", "ETCDPLAY_SCRIPT_ETCD"} {
		env.Setenv(name, os.Getenv(name))
	}
	books, err := filepath.Abs(filepath.Join(projectDir, "playbooks"))
	if err != nil {
		return err
	}
	env.Setenv("PLAYBOOKS", books)
	return nil
}

func condition(name string) (bool, error) {
	switch version, isEtcd := strings.CutPrefix(name, "etcd:"); {
	case name == "long":
		return conntest.WantsSlow(), nil
	case name == "s3":
		return hasS3()
	case name == "ansible":
		_, err := exec.LookPath("ansible-playbook")
		if err != nil && os.Getenv("ETCDPLAY_NOSKIP") == "1" {
			return false, fmt.Errorf("ansible-core is needed, since ETCDPLAY_NOSKIP is 1: %w", err)
		}
		return err == nil, nil
	case name == "large":
		return os.Getenv("ETCDPLAY_LARGE") != "", nil
	case name == "evicts":
		return runtime.GOOS == "linux" && os.Geteuid() == 0, nil
	case name == "chosen":
		return os.Getenv("ETCDPLAY_SCRIPT_ETCD") != "", nil
	case name == "namespaces":
		out, err := exec.Command("unshare", "-rmn", "true").CombinedOutput()
		if err != nil && os.Getenv("ETCDPLAY_NOSKIP") == "1" {
			return false, fmt.Errorf("namespaces are needed, since ETCDPLAY_NOSKIP is 1: %w: %s", err, out)
		}
		return err == nil, nil
	case isEtcd:
		path := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), version, "etcd")
		_, err := os.Stat(path)
		if err != nil && os.Getenv("ETCDPLAY_NOSKIP") == "1" {
			return false, fmt.Errorf("%s is needed, since ETCDPLAY_NOSKIP is 1: %w", path, err)
		}
		return err == nil, nil
	}
	return false, nil
}
