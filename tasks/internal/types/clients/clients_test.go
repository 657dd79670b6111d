package clients

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// printed returns a host whose script has printed these lines, with addresses as people write them.
func printed(name, urls, lines string) *host {
	words := strings.Split(strings.ReplaceAll(lines, "\n", " \n "), " ")
	for i, word := range words {
		if end, err := netip.ParseAddrPort(word); err == nil {
			words[i] = fmt.Sprintf("%X:%04X", end.Addr().AsSlice(), end.Port())
		}
	}
	h := &host{name: name, sockets: parseSockets("order 0100\n" + strings.Join(words, " "))}
	h.addURLs(urls)
	return h
}

func TestReport(t *testing.T) {
	a := printed("a", "http://0.0.0.0:2379,https://10.0.0.1:2479,http://localhost:2579,https://localhost:2579", `
ancestor 50
socket etcd [::]:2379 [::]:0 0A 1
owner 1 10 etcd
socket etcd [::ffff:127.0.0.1]:2379 [::ffff:127.0.0.1]:40001 01 2
socket etcd 127.0.0.1:40001 127.0.0.1:2379 01 3
owner 3 10 etcd
socket etcd 10.0.0.1:22 10.9.0.1:50000 01 4
owner 4 50 sshd-session
socket etcd 10.0.0.1:22 10.9.0.1:50001 01 5
owner 5 51 sshd-session
socket etcd 10.0.0.1:2379 10.0.0.1:40002 01 6
socket etcd 10.0.0.1:40002 10.0.0.1:2379 01 7
owner 7 51 sshd-session
socket etcd 10.0.0.1:22 10.9.0.2:50000 01 8
owner 8 52 sshd-session
socket etcd 10.0.0.1:2379 10.0.0.1:40003 01 9
socket etcd 10.0.0.1:40003 10.0.0.1:2379 01 10
owner 10 52 sshd-session
socket etcd 10.0.0.1:2479 10.0.0.2:40004 01 11
socket etcd 10.0.0.1:2479 10.0.0.2:40005 01 12
socket etcd 10.0.0.1:2379 10.0.0.7:40006 01 13
socket etcd 10.0.0.1:2379 10.0.0.7:40007 01 14
socket etcd 10.0.0.1:2379 10.9.0.1:40008 01 15
socket etcd 127.0.0.1:2579 127.0.0.1:40009 01 16
socket etcd 10.0.0.9:2479 10.0.0.8:40010 01 17
`)
	b := printed("b", "unix://etcd:0", `
ancestor 60
socket host 10.0.0.2:40004 10.0.0.1:2479 01 1
owner 1 20 patroni
socket host 10.0.0.2:40005 10.0.0.1:2479 01 2
owner 2 60 sshd
socket host 127.0.0.1:40009 127.0.0.1:2579 01 3
owner 3 21 elsewhere
`)
	own := []netip.AddrPort{netip.MustParseAddrPort("10.9.0.1:40008")}
	want := []connection{
		{"10.0.0.7", "10.0.0.7", "", "a", "http://0.0.0.0:2379", "http", 2},
		{"127.0.0.1", "127.0.0.1", "", "a", "http://localhost:2579,https://localhost:2579", "unknown", 1},
		{"patroni on b", "10.0.0.2", "patroni", "a", "https://10.0.0.1:2479", "https", 1},
		{"sshd-session on a", "10.0.0.1", "sshd-session", "a", "http://0.0.0.0:2379", "http", 1},
	}
	if r := report([]*host{a}, []*host{b}, own); !slices.Equal(r.Connections, want) || !r.Known {
		t.Errorf("got %+v\nwant %+v", r, want)
	}
	problems := []string{"cannot tell who is connected to b: the connections to unix://etcd:0 cannot be seen"}
	if r := report([]*host{a, b}, nil, own); r.Known || !slices.Equal(r.Problems, problems) {
		t.Errorf("got %+v, want the problems %q", r, problems)
	}
}

func TestListOwnEnds(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, want := listOwnEnds(), netip.MustParseAddrPort(c.LocalAddr().String()); !slices.Contains(got, want) {
		t.Errorf("got %v, want %s among them", got, want)
	}
}
