package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// maxHosts is how many hosts fit into one block of addresses, without those that are
// usually network or broadcast addresses.
const maxHosts = 250

// addressBlock holds the addresses of one sandbox: 127.A.B.1 and the following. On Linux
// every user can listen on them.
type addressBlock struct {
	prefix               string // "127.A.B."
	clientPort, peerPort int
	claim                string // path of the file that reserves the block
}

func (b addressBlock) address(i int) string { return b.prefix + strconv.Itoa(i+1) }

// clientPorts returns the ports to try, in order: first that of etcd, then others, in
// case a process of this machine listens on that port or the next one on all addresses.
func clientPorts() []int { return []int{2379, 12379, 22379, 32379, 42379} }

// claimAddresses reserves a block of n addresses. Nothing listens there on the port and
// the next one, and no other sandbox of this user has it, not even a stopped one. It
// uses the first of the ports for which there is such a block.
func claimAddresses(dir string, n int, ports []int) (addressBlock, error) {
	folder := filepath.Join(os.TempDir(), "etcdplay-sandboxes-"+strconv.Itoa(os.Getuid()))
	var last error
	for _, port := range ports {
		for range 20 {
			b := addressBlock{
				prefix:     fmt.Sprintf("127.%d.%d.", 16+rand.IntN(230), rand.IntN(256)),
				clientPort: port, peerPort: port + 1,
			}
			b.claim = filepath.Join(folder, strings.TrimSuffix(b.prefix, "."))
			// In each round, since the removal of another sandbox may just have deleted it.
			if err := os.MkdirAll(folder, 0o700); err != nil {
				return addressBlock{}, err
			}
			taken, err := createClaim(b.claim, dir)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return addressBlock{}, err
			}
			if !taken {
				continue
			}
			if last = b.checkFree(n); last == nil {
				return b, nil
			}
			if err := os.Remove(b.claim); err != nil {
				return addressBlock{}, err
			}
		}
	}
	return addressBlock{}, fmt.Errorf("no free loopback addresses: %w", last)
}

// createClaim creates the file that reserves a block for the sandbox in dir. It returns
// false if another sandbox has the block.
func createClaim(path, dir string) (bool, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return false, removeStaleClaim(path)
	}
	if err != nil {
		return false, err
	}
	_, err = f.WriteString(dir)
	return err == nil, errors.Join(err, f.Close())
}

// removeStaleClaim removes a claim whose sandbox no longer exists. A claim younger than a
// minute is kept: its sandbox may still be under construction.
func removeStaleClaim(path string) error {
	owner, err := os.ReadFile(path)
	info, statErr := os.Stat(path)
	if err != nil || statErr != nil || time.Since(info.ModTime()) < time.Minute {
		return nil // removed meanwhile, or too young
	}
	if _, err := os.Stat(filepath.Join(string(owner), metaFile)); errors.Is(err, fs.ErrNotExist) {
		return os.Remove(path)
	}
	return nil
}

// checkFree returns an error if a port of the block is in use on one of n addresses.
func (b addressBlock) checkFree(n int) error {
	for i := range n {
		for _, port := range []int{b.clientPort, b.peerPort} {
			l, err := net.Listen("tcp", net.JoinHostPort(b.address(i), strconv.Itoa(port)))
			if err != nil {
				return err
			}
			l.Close()
		}
	}
	return nil
}
