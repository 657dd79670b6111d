// Package approval signs plans and checks who has approved one, as ssh-keygen -Y sign and
// ssh-keygen -Y verify do. It must not know what a plan does, nor where keys come from.
//
// Begin reading at Sign, which makes an approval, and Signers.Check, which counts those of
// different people.
package approval

import (
	"errors"
	"fmt"
	"strings"

	"github.com/hiddeco/sshsig"
	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/planfile"
)

// Namespace keeps an approval from being taken for a signature of another purpose.
const Namespace = "etcdplay-plan"

// Text is what an approval signs. hash is that of the plan.
func Text(hash string) string { return "etcdplay plan " + hash + "\n" }

// Command is what a person can type to approve the plan without etcdplay.
func Command(hash string) string {
	return fmt.Sprintf(`printf 'etcdplay plan %s\n' | ssh-keygen -Y sign -n %s -f KEY >SIGNATURE`, hash, Namespace)
}

// Sign approves the plan with this hash. If key presents a certificate, the approval has it.
func Sign(hash string, key ssh.Signer) (planfile.Signature, error) {
	s, err := sshsig.Sign(strings.NewReader(Text(hash)), key, sshsig.HashSHA512, Namespace)
	if err != nil {
		return planfile.Signature{}, err
	}
	return newSignature(s), nil
}

// Read returns the approval that ssh-keygen -Y sign has written. The error says why it is none of
// the plan with this hash.
func Read(hash string, armored []byte) (planfile.Signature, error) {
	s, err := sshsig.Unarmor(armored)
	if err != nil {
		return planfile.Signature{}, fmt.Errorf("this is not a signature of ssh-keygen -Y sign: %w", err)
	}
	out := newSignature(s)
	_, err = Verify(hash, out)
	return out, err
}

// Verify checks that the approval was signed for the plan with this hash, and returns the key. It
// does not know whose key that is.
func Verify(hash string, a planfile.Signature) (ssh.PublicKey, error) {
	s, err := sshsig.Unarmor([]byte(a.Signature))
	if err != nil {
		return nil, fmt.Errorf("the signature is damaged: %w", err)
	}
	if key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(a.Key)); err != nil || !equal(key, s.PublicKey) {
		return nil, errors.New("the signature is damaged: it was made with a different key than the one stored with it")
	}
	if s.Namespace != Namespace {
		return nil, fmt.Errorf("the signature has the namespace %q, and not %s; sign with `%s`", s.Namespace, Namespace, Command(hash))
	}
	if err := sshsig.Verify(strings.NewReader(Text(hash)), s, s.PublicKey, s.HashAlgorithm, Namespace); err != nil {
		if strings.HasPrefix(s.Signature.Format, "sk-") {
			return nil, fmt.Errorf("the signature is not for this plan, or the hardware key was not touched (%w); a key with no-touch-required cannot approve. Sign with `%s`", err, Command(hash))
		}
		return nil, fmt.Errorf("the signature is not for this plan; sign with `%s`", Command(hash))
	}
	return s.PublicKey, nil
}

func newSignature(s *sshsig.Signature) planfile.Signature {
	return planfile.Signature{Key: strings.TrimSpace(string(ssh.MarshalAuthorizedKey(s.PublicKey))), Signature: string(sshsig.Armor(s))}
}

func withoutCertificate(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

func equal(a, b ssh.PublicKey) bool { return string(a.Marshal()) == string(b.Marshal()) }
