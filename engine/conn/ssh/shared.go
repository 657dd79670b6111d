package ssh

import (
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// Shared is the state that the connections of one run have in common: the host
// keys that were accepted, which stay pinned, the known_hosts files and the client
// configuration as they were first read, and the decrypted private keys. Its zero
// value is ready to use, by many goroutines.
type Shared struct {
	mu           sync.Mutex
	pinnedKeys   map[string]ssh.PublicKey // by host:port
	hostKeys     []HostKey                // in the order in which they were accepted
	expectedKeys map[string]string        // HostKey.Key by host:port, recorded by an earlier process of the run
	knownHosts   map[string]*knownHosts
	privateKeys  map[string]ssh.Signer // decrypted, by file
	accepted     acceptedKeys
	hostBlocks   map[string]*hostBlocks              // by the arguments of ssh -G
	settled      map[string]func() (settings, error) // by these and hostBlocks.group
	routes       sync.Map                            // *route by the jump hosts
	peers        sync.Map                            // the IP address and port at which a host:port was reached directly
	sudoAnswers  SudoAnswers                         // for connections whose Config has none
	promptMu     sync.Mutex                          // held while a passphrase is asked for, so that there is one prompt at a time
}

// HostKey is a host key as it is recorded and shown.
type HostKey struct {
	Addr string // host:port
	Key  string // "ssh-ed25519 SHA256:…"
}

// HostKeys returns the host keys that were accepted, oldest first, without the
// first n.
func (s *Shared) HostKeys(n int) []HostKey {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.hostKeys[min(n, len(s.hostKeys)):])
}

// Expect makes each host present the key that HostKeys returned for it earlier,
// whatever known_hosts contains now. It must be called before the first
// connection.
func (s *Shared) Expect(keys []HostKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.expectedKeys == nil {
		s.expectedKeys = make(map[string]string)
	}
	for _, k := range keys {
		s.expectedKeys[k.Addr] = k.Key
	}
}

// checkExpected refuses a key that is not the one that Expect set for addr.
func (s *Shared) checkExpected(addr, keyType, fingerprint string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	want := s.expectedKeys[addr]
	if want == "" || want == keyType+" "+fingerprint {
		return nil
	}
	return &HostKeyError{Host: addr, Reason: "changed", Type: keyType, Fingerprint: fingerprint, File: "the record of this run (" + want + ")"}
}

// limitToExpected returns those of the algorithms with which addr can present the
// key that is expected of it. Without an expected key it returns all of them.
func (s *Shared) limitToExpected(algorithms []string, addr string) []string {
	s.mu.Lock()
	want, _, _ := strings.Cut(s.expectedKeys[addr], " ")
	s.mu.Unlock()
	fit := lists.Filter(algorithms, func(a string) bool {
		return slices.Contains(signatureAlgorithms(want), strings.TrimSuffix(a, "-cert-v01@openssh.com"))
	})
	if want == "" || len(fit) == 0 {
		return algorithms
	}
	return fit
}

// findPeer returns the IP address and port at which addr was reached, or addr if they are not known.
func (s *Shared) findPeer(addr string) string {
	if peer, ok := s.peers.Load(addr); ok {
		return peer.(string)
	}
	return addr
}

// pinnedKey returns the key that was accepted for addr, or nil.
func (s *Shared) pinnedKey(addr string) ssh.PublicKey {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pinnedKeys[addr]
}

func (s *Shared) pinKey(addr string, key ssh.PublicKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pinnedKeys == nil {
		s.pinnedKeys = make(map[string]ssh.PublicKey)
	}
	if s.pinnedKeys[addr] == nil {
		s.hostKeys = append(s.hostKeys, HostKey{addr, key.Type() + " " + ssh.FingerprintSHA256(key)})
	}
	s.pinnedKeys[addr] = key
}

// noteHostKey records a key that the system's ssh has accepted, unless there is
// one for addr already.
func (s *Shared) noteHostKey(addr, keyType, fingerprint string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.ContainsFunc(s.hostKeys, func(k HostKey) bool { return k.Addr == addr }) {
		s.hostKeys = append(s.hostKeys, HostKey{addr, keyType + " " + fingerprint})
	}
}

// loadKnownHosts reads known_hosts files, each set of files once: later changes to
// them have no effect.
func (s *Shared) loadKnownHosts(files []string) *knownHosts {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := strings.Join(files, "\x00")
	if s.knownHosts[name] == nil {
		if s.knownHosts == nil {
			s.knownHosts = make(map[string]*knownHosts)
		}
		s.knownHosts[name] = readKnownHosts(files)
	}
	return s.knownHosts[name]
}

// settle returns what the ssh program says about a host. It is asked once for all hosts that the
// client configuration does not tell apart, and not at all if that has nothing of interest.
func (s *Shared) settle(program string, args []string, host string) (settings, error) {
	configs := program + "\x00" + strings.Join(args, "\x00")
	s.mu.Lock()
	if s.settled == nil {
		s.hostBlocks, s.settled = make(map[string]*hostBlocks), make(map[string]func() (settings, error))
	}
	if s.hostBlocks[configs] == nil {
		s.hostBlocks[configs] = readHostBlocks(program, args)
	}
	blocks := s.hostBlocks[configs]
	if blocks.sayNothing() {
		s.mu.Unlock()
		return defaultSettings, nil
	}
	name := configs + "\x00" + blocks.group(host)
	settled := s.settled[name]
	if settled == nil {
		settled = sync.OnceValues(func() (settings, error) {
			found, err := runSettle(program, args, host)
			if found.first("hostname") == host {
				delete(found, "hostname") // it is the name of each host itself
			}
			return found, err
		})
		s.settled[name] = settled
	}
	s.mu.Unlock()
	return settled()
}
