package approval

import (
	"crypto/ed25519"
	"crypto/sha256"
	"io"
	"net"
	"strings"
	"testing"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// hardwareKey is an agent that has one key of the type sk-ssh-ed25519, and signs as the device of such
// a key does.
type hardwareKey struct {
	agent.Agent
	private ed25519.PrivateKey
	flags   byte // 1 if it was touched
}

const keyType, application = "sk-ssh-ed25519@openssh.com", "ssh:"

func (k hardwareKey) List() ([]*agent.Key, error) {
	public := gossh.Marshal(struct {
		Type        string
		Key         []byte
		Application string
	}{keyType, k.private.Public().(ed25519.PublicKey), application})
	return []*agent.Key{{Format: keyType, Blob: public}}, nil
}

func (k hardwareKey) Sign(_ gossh.PublicKey, data []byte) (*gossh.Signature, error) {
	state := []byte{k.flags, 0, 0, 0, 7} // with a counter
	app, text := sha256.Sum256([]byte(application)), sha256.Sum256(data)
	signed := append(append(app[:], state...), text[:]...)
	return &gossh.Signature{Format: keyType, Blob: ed25519.Sign(k.private, signed), Rest: state}, nil
}

// untouchedKey signs as a key with no-touch-required does.
type untouchedKey struct {
	gossh.Signer
	device hardwareKey
}

func (k untouchedKey) Sign(_ io.Reader, data []byte) (*gossh.Signature, error) {
	return k.device.Sign(nil, data)
}

func (k untouchedKey) SignWithAlgorithm(random io.Reader, data []byte, _ string) (*gossh.Signature, error) {
	return k.Sign(random, data)
}

func TestHardwareKey(t *testing.T) {
	f := newFolder(t)
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", f.path("agent"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _ = agent.ServeAgent(hardwareKey{agent.NewKeyring(), private, 1}, c) }() // it ends with the connection
		}
	}()
	key := f.signers(ssh.Config{AgentSocket: f.path("agent")})[0]
	public := strings.TrimSpace(string(gossh.MarshalAuthorizedKey(key.PublicKey())))
	f.both(keyType, "alice@example.com "+public, key)

	untouched, err := Sign(hash, untouchedKey{key, hardwareKey{private: private}})
	if err != nil {
		t.Fatal(err)
	}
	if got := f.check("alice@example.com "+public, untouched)[0]; !strings.Contains(got.Problem, "no-touch-required") {
		t.Errorf("without a touch: got %+v", got)
	}

	// Its files, as ssh-keygen has made them, only name the key.
	f.write("id_sk.pub", public+"\n")
	f.both("by its file", "alice@example.com "+public, f.signers(ssh.Config{AgentSocket: f.path("agent"), IdentityFiles: []string{f.path("id_sk")}})[0])
	if _, _, err := (ssh.Config{IdentityFiles: []string{f.path("id_sk")}}).SigningKeys(t.Context()); err == nil || !strings.Contains(err.Error(), "ssh-add") {
		t.Errorf("without an agent: got %v", err)
	}
}
