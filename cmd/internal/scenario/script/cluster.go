package script

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// answerTimeout is for what a script asks of a cluster.
const answerTimeout = 30 * time.Second

// probeTimeout is for a member that need not answer: it may be frozen, or have no quorum.
const probeTimeout = 5 * time.Second

// Sandbox is the sandbox of the script.
func Sandbox(ts *testscript.TestScript) *sandbox.Sandbox {
	s, err := sandbox.Open(string(scenario.SandboxIn(ts.Getenv("XDG_STATE_HOME"))))
	ts.Check(err)
	return s
}

// ClientURLs are the addresses of the hosts named, or of all.
func ClientURLs(ts *testscript.TestScript, names []string) []string {
	var urls []string
	for _, h := range Sandbox(ts).Hosts() {
		if len(names) == 0 || slices.Contains(names, h.Name) {
			urls = append(urls, h.ClientURL())
		}
	}
	if len(urls) == 0 {
		ts.Fatalf("no such hosts: %v", names)
	}
	return urls
}

// alarm raises an alarm for the member of a host, without its cause.
func alarm(ts *testscript.TestScript, neg bool, args []string) {
	checkUsage(ts, neg, args, "alarm HOST NOSPACE|CORRUPT")
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	urls := ClientURLs(ts, args[:1])
	client, err := NewClient(Sandbox(ts), urls)
	ts.Check(err)
	defer client.Close()
	status, err := client.Status(ctx, urls[0])
	ts.Check(err)
	_, err = pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: status.Header.MemberId, Alarm: pb.AlarmType(pb.AlarmType_value[args[1]]),
	})
	ts.Check(err)
}

// membersCommand prints the members as the first host that answers has them.
func membersCommand(ts *testscript.TestScript, neg bool, args []string) {
	if neg {
		ts.Fatalf("usage: members [HOST…]")
	}
	for end := time.Now().Add(answerTimeout); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		for _, url := range ClientURLs(ts, args) {
			if text, _ := MembersOf(Sandbox(ts), url); text != "" {
				fmt.Fprint(ts.Stdout(), text)
				return
			}
		}
	}
	ts.Fatalf("no member has answered within %s", answerTimeout)
}

// MembersOf is one line a member, as the server at url remembers them, and its
// revision. Without an answer both are empty.
func MembersOf(s *sandbox.Sandbox, url string) (members, revision string) {
	_, addr, _ := strings.Cut(url, "://")
	c, err := net.DialTimeout("tcp", addr, probeTimeout)
	if err != nil {
		return "", "" // the client would try again until the end of its time
	}
	_ = c.Close()
	client, err := NewClient(s, []string{url})
	if err != nil {
		return "", ""
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout) // after the login, which has its own limit
	defer cancel()
	list, err := client.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return "", ""
	}
	status, err := client.Status(ctx, url)
	if err != nil {
		return "", ""
	}
	var lines []string
	for _, m := range list.Members {
		name, vote := cmp.Or(m.Name, "(unstarted)"), "voter"
		if m.IsLearner {
			vote = "learner"
		}
		lines = append(lines, fmt.Sprintf("%s %s %x\n", name, vote, m.ID))
	}
	slices.Sort(lines)
	return strings.Join(lines, ""), fmt.Sprintf("revision %d\n", status.Header.Revision)
}

// fingerprint writes all that a command which changes nothing has to leave as it
// is: each file of the hosts, what etcd and its journal write by themselves
// aside, and for each host that answers its members and its revision.
func fingerprint(ts *testscript.TestScript, neg bool, args []string) {
	checkUsage(ts, neg, args, "fingerprint FILE")
	s := Sandbox(ts)
	var b strings.Builder
	root := filepath.Join(s.Dir, "hosts")
	ts.Check(filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(root, path) // it is below root
		info, err := e.Info()
		if err != nil {
			return err
		}
		switch _, below, _ := strings.Cut(rel, "/"); {
		case strings.HasPrefix(below, strings.TrimPrefix(s.DataDir(), "/")+"/member/"), strings.HasPrefix(below, "var/log/"), strings.HasSuffix(below, ".wal"):
			return nil
		case info.Mode().IsRegular():
			raw, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			fmt.Fprintf(&b, "%s %s %x\n", info.Mode(), rel, sha256.Sum256(raw))
		default:
			fmt.Fprintf(&b, "%s %s\n", info.Mode(), rel)
		}
		return nil
	}))
	for _, h := range s.Hosts() {
		catchUp(s, h.ClientURL())
		members, revision := MembersOf(s, h.ClientURL())
		fmt.Fprint(&b, h.Name, "\n", members, revision)
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(b.String()), 0o600))
}

// invocations writes which start of etcd runs on each host: it differs as soon as
// a member was stopped or restarted.
func invocations(ts *testscript.TestScript, neg bool, args []string) {
	checkUsage(ts, neg, args, "invocations FILE")
	text, err := InvocationsOf(Sandbox(ts))
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(text), 0o600))
}

// InvocationsOf returns a line for each host with the state of its unit.
func InvocationsOf(s *sandbox.Sandbox) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	var b strings.Builder
	for _, h := range s.Hosts() {
		host, err := s.Host(ctx, h.Name)
		if err != nil {
			return "", err
		}
		unit, err := host.Unit(ctx, s.Unit())
		if err != nil && !errors.Is(err, conn.ErrNoUnit) { // a spare may have none
			return "", err
		}
		fmt.Fprintln(&b, h.Name, unit.LoadState, unit.ActiveState, unit.InvocationID, unit.MainPID)
	}
	return b.String(), nil
}

// catchUp waits until a member has applied what was written before, if it can.
func catchUp(s *sandbox.Sandbox, url string) {
	if members, _ := MembersOf(s, url); members == "" {
		return // it does not answer
	}
	client, err := NewClient(s, []string{url})
	if err != nil {
		return
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	_, _ = client.Get(ctx, "any") // without a quorum nobody can tell what it lacks
}

// freeze stops the etcd process of a host in the middle of what it does: its
// port takes connections, and nobody answers. With ! it goes on.
func freeze(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 1 {
		ts.Fatalf("usage: [!] freeze HOST")
	}
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	host, err := Sandbox(ts).Host(ctx, args[0])
	ts.Check(err)
	unit, err := host.Unit(ctx, Sandbox(ts).Unit())
	ts.Check(err)
	if unit.MainPID <= 0 {
		ts.Fatalf("%s runs no etcd", args[0])
	}
	if neg {
		ts.Check(syscall.Kill(unit.MainPID, syscall.SIGCONT))
		return
	}
	ts.Check(syscall.Kill(unit.MainPID, syscall.SIGSTOP))
	ts.Defer(func() {
		// It may have ended since, and then there is nothing to do.
		_ = syscall.Kill(unit.MainPID, syscall.SIGCONT)
	})
}
