package ssh

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/etcdplay/etcdplay/engine/input"
)

// defaultIdentities are tried if no identity file is configured.
var defaultIdentities = []string{"~/.ssh/id_ed25519", "~/.ssh/id_ecdsa", "~/.ssh/id_rsa", "~/.ssh/id_ed25519_sk", "~/.ssh/id_ecdsa_sk"}

// loginKeys are the keys to log in to one machine with.
type loginKeys struct {
	signers  []ssh.Signer // in the order in which they are offered
	unusable []string     // why other keys are not offered
	close    func()       // must be called when the login is over
}

// loginKeys returns the keys for h, of which there is at least one.
func (c *Config) loginKeys(ctx context.Context, h hop) (*loginKeys, error) {
	keys := c.findKeys(ctx, h)
	if len(keys.signers) == 0 {
		keys.close()
		return nil, errors.New("no private key to log in with: start an ssh agent, or name a key (identity_files of the connection; without an inventory, --identity)" + keys.whyUnusable())
	}
	return keys, nil
}

// SigningKeys returns the keys with which the operator can sign a text: those of IdentityFiles, or
// without any those of the agent and of the usual files. Certificates come before their keys, and
// keys whose passphrase has to be asked for last. They can sign until done is called.
func (c Config) SigningKeys(ctx context.Context) (signers []ssh.Signer, done func(), err error) {
	if c.Shared == nil {
		c.Shared = new(Shared)
	}
	keys := c.findKeys(ctx, hop{identities: c.IdentityFiles, identitiesOnly: len(c.IdentityFiles) > 0, agentSocket: c.AgentSocket})
	if len(keys.signers) == 0 {
		keys.close()
		why := "there is no ssh agent that has one, and none in ~/.ssh"
		if len(keys.unusable) > 0 {
			why = strings.Join(keys.unusable, "; ")
		}
		return nil, nil, errors.New("no private key to sign with: " + why)
	}
	return keys.signers, keys.close, nil
}

// findKeys returns the keys for h: those of the configured files, the others of the
// agent, then those of the default files. A key that needs a passphrase comes last, so
// that it is asked for only if the host accepts no other one.
func (c *Config) findKeys(ctx context.Context, h hop) *loginKeys {
	keys := &loginKeys{close: func() {}}
	var held []ssh.Signer
	if h.agentSocket != "" {
		var err error
		if held, keys.close, err = agentSigners(h.agentSocket); err != nil {
			keys.unusable = append(keys.unusable, err.Error())
		}
	}
	files, named := h.identities, len(h.identities) > 0
	if !named {
		files = defaultIdentities
	}
	var ready, encrypted []ssh.Signer
	for _, file := range files {
		file = expandHome(file)
		s, err := c.findSigner(ctx, file, held)
		if err != nil {
			if named || !errors.Is(err, os.ErrNotExist) {
				keys.unusable = append(keys.unusable, err.Error())
			}
			continue
		}
		offered := []ssh.Signer{s}
		cert, err := certificateSigner(file+"-cert.pub", offered)
		if err == nil {
			offered = []ssh.Signer{cert, s}
		} else if !errors.Is(err, os.ErrNotExist) {
			keys.unusable = append(keys.unusable, err.Error())
		}
		if _, locked := s.(*encryptedKey); locked {
			encrypted = append(encrypted, offered...)
		} else {
			ready = append(ready, offered...)
		}
	}
	others := held
	if h.identitiesOnly {
		others = nil
	}
	if named {
		keys.signers = slices.Concat(ready, others, encrypted)
	} else {
		keys.signers = slices.Concat(others, ready, encrypted)
	}
	for _, file := range h.certificates {
		cert, err := certificateSigner(file, slices.Concat(keys.signers, held))
		if err != nil {
			keys.unusable = append(keys.unusable, err.Error())
			continue
		}
		keys.signers = slices.Insert(keys.signers, 0, cert)
	}
	keys.signers = withoutRepeats(keys.signers)
	return keys
}

// whyUnusable returns the end of a message about a refused login.
func (k *loginKeys) whyUnusable() string {
	if len(k.unusable) == 0 {
		return ""
	}
	return "; not offered: " + strings.Join(k.unusable, "; ")
}

// withoutRepeats returns the signers without those that have the same key as an earlier
// one: a host counts each key that it is offered.
func withoutRepeats(signers []ssh.Signer) (all []ssh.Signer) {
	for _, s := range signers {
		if findKey(all, s.PublicKey()) == nil {
			all = append(all, s)
		}
	}
	return all
}

// findKey returns the signer that has this key, or nil.
func findKey(signers []ssh.Signer, key ssh.PublicKey) ssh.Signer {
	for _, s := range signers {
		if bytes.Equal(s.PublicKey().Marshal(), key.Marshal()) {
			return s
		}
	}
	return nil
}

// agentSigners returns the keys of the ssh agent. They can sign until done is
// called.
func agentSigners(socket string) (held []ssh.Signer, done func(), err error) {
	done = func() {}
	c, err := net.Dial("unix", socket)
	if err != nil {
		return nil, done, fmt.Errorf("ssh agent: %w", err)
	}
	if held, err = agent.NewClient(c).Signers(); err != nil {
		c.Close()
		return nil, done, fmt.Errorf("ssh agent: %w", err)
	}
	return held, func() { c.Close() }, nil
}

// findSigner returns the signer for an identity file. If the file does not hold a
// private key that can be used at once, the agent signs if it holds the key. The file
// may then be encrypted, a public key, or missing beside FILE.pub.
func (c *Config) findSigner(ctx context.Context, file string, held []ssh.Signer) (ssh.Signer, error) {
	s, err := c.Shared.loadSigner(ctx, file, c.AskPassphrase)
	locked, encrypted := s.(*encryptedKey)
	if err == nil && !encrypted {
		return s, nil
	}
	var public ssh.PublicKey
	if encrypted {
		public = locked.public
	} else if key, keyErr := readPublicKey(file); keyErr == nil {
		public = key
		err = fmt.Errorf("%s: it is a public key, and no ssh agent has its private key", file)
	} else if key, keyErr := readPublicKey(file + ".pub"); keyErr == nil {
		public = key
	}
	if public != nil {
		if h := findKey(held, public); h != nil {
			return h, nil
		}
		if strings.HasPrefix(public.Type(), "sk-") {
			return nil, fmt.Errorf("%s: a hardware key signs only through an ssh agent; load it with ssh-add", file)
		}
	}
	if err == nil && c.AskPassphrase == nil {
		err = fmt.Errorf("%s: the key is encrypted, and its passphrase cannot be asked for here: load the key into an ssh agent", file)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// loadSigner reads a private key. The passphrase of an encrypted key is asked for
// only after a host has accepted its public key, and once per Shared.
func (s *Shared) loadSigner(ctx context.Context, file string, ask func(context.Context, string) ([]byte, error)) (ssh.Signer, error) {
	s.mu.Lock()
	held := s.privateKeys[file]
	s.mu.Unlock()
	if held != nil {
		return held, nil
	}
	pem, err := input.Read(input.Key, file)
	if err != nil {
		return nil, err
	}
	signer, err := ssh.ParsePrivateKey(pem)
	var locked *ssh.PassphraseMissingError
	switch {
	case err == nil:
		return signer, nil
	case !errors.As(err, &locked):
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	public := locked.PublicKey
	if public == nil {
		if public, err = readPublicKey(file + ".pub"); err != nil {
			return nil, fmt.Errorf("%s: the key is encrypted in the old PEM format, which requires the public key file: %w", file, err)
		}
	}
	return &encryptedKey{ctx: ctx, shared: s, file: file, pem: pem, public: public, ask: ask}, nil
}

func readPublicKey(file string) (ssh.PublicKey, error) {
	data, err := input.Read(input.Key, file)
	if err != nil {
		return nil, err
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return key, nil
}

// certificateSigner returns a signer that presents the certificate in file and signs
// with the one of the signers that has its key.
func certificateSigner(file string, signers []ssh.Signer) (ssh.Signer, error) {
	key, err := readPublicKey(file)
	if err != nil {
		return nil, err
	}
	cert, ok := key.(*ssh.Certificate)
	if !ok {
		return nil, fmt.Errorf("%s: not a certificate", file)
	}
	s := findKey(signers, cert.Key)
	if s == nil {
		return nil, fmt.Errorf("%s: there is no private key for this certificate", file)
	}
	signer, err := ssh.NewCertSigner(cert, s)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return signer, nil
}

// encryptedKey is a private key that is decrypted when it first has to sign.
type encryptedKey struct {
	ctx    context.Context // of the connection attempt that signs
	shared *Shared
	file   string
	pem    []byte
	public ssh.PublicKey
	ask    func(context.Context, string) ([]byte, error)
}

func (k *encryptedKey) PublicKey() ssh.PublicKey { return k.public }

func (k *encryptedKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return k.SignWithAlgorithm(rand, data, "")
}

func (k *encryptedKey) SignWithAlgorithm(random io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	s, err := k.decrypt()
	if err != nil {
		return nil, err
	}
	if random == nil {
		random = rand.Reader
	}
	if as, ok := s.(ssh.AlgorithmSigner); ok {
		return as.SignWithAlgorithm(random, data, algorithm)
	}
	return s.Sign(random, data)
}

func (k *encryptedKey) decrypt() (ssh.Signer, error) {
	k.shared.promptMu.Lock()
	defer k.shared.promptMu.Unlock()
	k.shared.mu.Lock()
	held := k.shared.privateKeys[k.file]
	k.shared.mu.Unlock()
	if held != nil {
		return held, nil
	}
	passphrase, err := k.ask(k.ctx, k.file)
	if err != nil {
		return nil, err
	}
	s, err := ssh.ParsePrivateKeyWithPassphrase(k.pem, passphrase)
	clear(passphrase)
	if err != nil {
		return nil, fmt.Errorf("%s: cannot decrypt the key with this passphrase", k.file)
	}
	k.shared.mu.Lock()
	defer k.shared.mu.Unlock()
	if k.shared.privateKeys == nil {
		k.shared.privateKeys = make(map[string]ssh.Signer)
	}
	k.shared.privateKeys[k.file] = s
	return s, nil
}
