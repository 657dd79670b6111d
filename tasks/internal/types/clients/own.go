package clients

import (
	"net/netip"
	"os"
	"strconv"
	"syscall"
)

// listOwnEnds returns the local addresses of this process's connections.
func listOwnEnds() (ends []netip.AddrPort) {
	files, _ := os.ReadDir("/dev/fd") // without them, this process is listed as a client
	for _, f := range files {
		fd, err := strconv.Atoi(f.Name())
		if err != nil {
			continue
		}
		switch a, _ := syscall.Getsockname(fd); a := a.(type) { // most files are not sockets
		case *syscall.SockaddrInet4:
			ends = append(ends, netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port)))
		case *syscall.SockaddrInet6:
			ends = append(ends, netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port)))
		}
	}
	return ends
}
