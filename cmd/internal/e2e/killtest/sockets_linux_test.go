package killtest

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// watchSockets lists the listening sockets of all processes that have a file open below one of the directories, until
// the test ends. Apart from the sandbox's members, none may give the marked value to a client without credentials, and a
// Unix socket must be in a directory that no other account can enter.
func watchSockets(t *testing.T, box *sandbox.Sandbox, mark string, dirs ...string) {
	w := socketWatch{dirs: dirs, mark: mark, open: map[string]bool{}}
	for _, h := range box.Hosts() {
		for _, port := range []int{h.ClientPort, h.PeerPort} {
			address := netip.MustParseAddr(h.Address).As4()
			w.members = append(w.members, fmt.Sprintf("%08X:%04X", binary.NativeEndian.Uint32(address[:]), port))
		}
	}
	if !w.givesMark(w.members[0]) {
		t.Fatal("the open member does not give the marked value, so the search does not work")
	}
	if w.lookAtAll(); !w.sawMember {
		t.Fatal("no socket of a member was seen, so the search does not work")
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(30 * time.Millisecond) {
			w.lookAtAll()
		}
	})
	t.Cleanup(func() {
		watching.Wait()
		for socket := range w.open {
			t.Errorf("another account could connect to %s", socket)
		}
	})
}

type socketWatch struct {
	dirs    []string
	mark    string
	members []string // their addresses, as /proc/net/tcp has them

	open      map[string]bool
	sawMember bool
}

func (w *socketWatch) lookAtAll() {
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is correct
	for _, process := range processes {
		w.look(process)
	}
}

// givesMark asks an address of /proc/net/tcp for the marked key. One that is not an IPv4 loopback address counts as open.
func (w *socketWatch) givesMark(address string) bool {
	var number uint32
	var port uint16
	_, err := fmt.Sscanf(address, "%08X:%04X", &number, &port)
	ip := netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, number)))
	if err != nil || !ip.IsLoopback() {
		return true
	}
	cc, err := grpc.NewClient("passthrough:///"+netip.AddrPortFrom(ip, port).String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return true
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(2*time.Second))
	defer cancel()
	answer, err := etcdserverpb.NewKVClient(cc).Range(ctx, &etcdserverpb.RangeRequest{Key: []byte(markedKey), Serializable: true})
	return err == nil && len(answer.Kvs) > 0 && string(answer.Kvs[0].Value) == w.mark
}

// look ignores errors, since processes end at any time.
func (w *socketWatch) look(process string) {
	files, _ := filepath.Glob(process + "/fd/*")
	inodes, isOurs := map[string]bool{}, false
	for _, file := range files {
		target, _ := os.Readlink(file)
		if inode, isSocket := strings.CutPrefix(target, "socket:["); isSocket {
			inodes[strings.TrimSuffix(inode, "]")] = true
		}
		isOurs = isOurs || slices.ContainsFunc(w.dirs, func(dir string) bool { return strings.HasPrefix(target, dir+"/") })
	}
	if !isOurs || len(inodes) == 0 || process == "/proc/"+strconv.Itoa(os.Getpid()) {
		return
	}
	command, _ := os.ReadFile(process + "/cmdline")
	for _, row := range slices.Concat(readTable(process+"/net/tcp"), readTable(process+"/net/tcp6")) {
		switch address, isListening := row[1], row[3] == "0A"; {
		case !isListening || !inodes[row[9]]:
		case slices.Contains(w.members, address):
			w.sawMember = true
		case w.givesMark(address):
			w.open[fmt.Sprintf("TCP %s of %q", address, command)] = true
		}
	}
	for _, row := range readTable(process + "/net/unix") {
		if isListening := row[3] == "00010000"; !isListening || !inodes[row[6]] || strings.HasPrefix(row[7], "/") {
			continue // the supervisor and the probe of a directory have absolute names; etcd cannot
		}
		dir, err := os.Stat(process + "/cwd")
		if strings.HasPrefix(row[7], "@") || (err == nil && dir.Mode().Perm()&0o077 != 0) {
			w.open[fmt.Sprintf("the Unix socket %s of %q", row[7], command)] = true
		}
	}
}

func readTable(file string) (rows [][]string) {
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		if row := strings.Fields(line); len(row) >= 8 {
			rows = append(rows, row)
		}
	}
	return rows
}
