package twin

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// installIssuers writes the stand-ins of the authorities that have issued the members' certificates, with their
// keys, so that a rehearsal can renew these: issuer-clients.pem, issuer-peers.pem, and each with -key.
func (c *installation) installIssuers(s *sandbox.Sandbox) error {
	for _, h := range c.Hosts {
		for _, o := range h.own {
			if len(o.chain) == 0 {
				continue
			}
			issuer, err := c.mint.issuerOf(o.chain[0])
			if err != nil {
				return err
			}
			above, chainErr := c.mint.chainPEM(o.chain[1:], use{})
			key := signing.EncodeKey(issuer.Key)
			err = errors.Join(chainErr)
			for side, isUsed := range map[string]bool{"clients": o.use.clients, "peers": o.use.peers} {
				if stem := filepath.Join(s.PKI(), "issuer-"+side); isUsed {
					err = errors.Join(err, os.WriteFile(stem+".pem", append(signing.Encode(issuer.Cert), above...), 0o644), os.WriteFile(stem+"-key.pem", key, 0o600))
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
