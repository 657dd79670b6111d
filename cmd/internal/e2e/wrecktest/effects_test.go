package wrecktest

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// effect is what holds after a fault on the first host.
type effect struct {
	members int  // if the effect needs more than the fault does
	stopped bool // etcd is stopped before the fault, since its start would hide the effect
	holds   []fact
}

func is(facts ...fact) effect { return effect{holds: facts} }

func ofThree(facts ...fact) effect { return effect{members: 3, holds: facts} }

func ofStopped(facts ...fact) effect { return effect{stopped: true, holds: facts} }

// anew says that etcd has founded its cluster a second time, since it found no log.
var anew = logs(`(?s)became follower at term 0.*became follower at term 0`)

var effects = map[string]effect{
	"data-damaged":          is(fails(`invalid database|failed to open database|cannot open database`)...),
	"data-missing":          is(anew),
	"data-emptied":          is(anew),
	"data-old":              is(answers(1, "^1 keys", keys)),
	"data-of-other-member":  is(sameID),
	"data-of-other-cluster": is(hasMembers(1), answers(2, "^3 members", members)),

	"database-page-zeroed":  is(fails(`panic|fatal error`)...),
	"database-garbage":      is(fails(`panic|fatal error`)...),
	"database-meta-damaged": is(fails(`invalid database`)...),
	"database-cut":          is(fails(`panic|fatal error|too small`)...),
	"database-empty":        ofStopped(hasFiles("snap/db", "^0 bytes$")),
	"database-missing":      ofStopped(hasFiles("snap/db", "^$")),
	"database-old":          is(answers(1, "^21 keys", keys)), // etcd repeats its log
	"database-root-stale":   is(fails(`panic|fatal`)...),
	"database-keys-stale":   is(answers(1, `^\d\d? keys`, keys)),
	"writes-lost":           is(answers(2, "^21 keys", keys), answers(1, "^1 keys", keys)),
	"value-changed":         is(differ(value)),

	"log-garbage": is(fails(`(?i)(read|verify|open).*wal|proto:`)...),
	"log-torn":    is(logs(`repair`), serves),
	"log-cut":     ofStopped(hasFiles("wal/*.wal", `^\d{3,4} bytes$`)),
	"log-empty":   is(fails(`panic|fatal`)...),
	"log-missing": is(anew),
	"log-old":     is(logLacks("/wreck/19")),

	"raft-snapshot-damaged":    is(hasFiles("snap/*.snap.broken", "bytes")),
	"raft-snapshot-missing":    is(logs(`saved snapshot`), hasFiles("snap/*.snap", "^$")),
	"database-behind-snapshot": is(fails(`snapshot file doesn't exist|failed to find`)...),

	"stopped":    is(unitIs("on inactive enabled|on failed enabled")),
	"masked":     is(unitIs("on (inactive|failed) masked")),
	"disabled":   is(serves, reboot, unitIs("on inactive disabled")),
	"frozen":     is(answers(1, "^error", status), unitIs("on active")),
	"port-taken": is(fails(`address already in use`)...),
	"host-off":   is(unitIs("off")),
	"host-lost":  is(unitIs("off")),

	"program-missing":        is(fails(`Failed to execute`)...),
	"program-not-executable": is(fails(`Failed to execute`)...),
	"program-damaged":        is(fails(`(?i)exec format error|cannot execute`)...),
	"program-older":          ofThree(fails(`downgrade|unsupported|newer|higher`)...),
	"program-newer":          ofThree(serves, reboot, differ(status)),
	"upgrade-half-done":      is(differ(status)),

	"flag-unknown":      is(fails(`flag provided but not defined`)...),
	"value-bad":         is(fails(`should be at least`)...),
	"force-new-cluster": is(hasMembers(3), settingsHave(`(?i)force.new.cluster`)),
	"data-dir-wrong":    is(anew),

	"address-changed":       ofThree(inFile("inventory.hcl", `\.5:\d+"`), answers(1, `demo-etcd-1 \S+ \S+\.1:`, members)),
	"all-addresses-changed": is(inFile("inventory.hcl", `\.3:\d+"`), answers(1, `demo-etcd-1 \S+ \S+\.1:`, members)),
	"peer-port-changed":     is(inFile("inventory.hcl", `2390"`), logs(`:\d?2390`), answers(1, `2380]`, members)),
	"peer-url-wrong":        is(answers(1, `2381]`, members)),

	"server-certificate-expired":       is(handshake("client", "expired")),
	"server-certificate-wrong-name":    is(handshake("client", "valid for 127.0.0.254")),
	"peer-certificate-expired":         is(handshake("peer", "expired")),
	"peer-certificate-wrong-name":      is(handshake("peer", "valid for 127.0.0.254")),
	"peer-certificate-wrong-authority": is(handshake("peer", "unknown authority")),
	"peer-certificate-wrong-use":       ofThree(serves, reboot, logs(`bad certificate`)),
	"member-certificates-expired":      is(handshake("peer", "expired")),
	"all-certificates-expired":         is(handshake("peer", "expired")),
	"renewal-killed":                   is(prints(`(interrupted|unknown) +renew-certificates`, "runs")),
	"rotation-killed":                  is(prints(`(interrupted|unknown) +rotate-ca`, "runs")),
	"peer-key-missing":                 is(fails(`peer-key.pem: no such file`)...),

	"alarm-nospace":     is(answers(1, "database space exceeded", put)),
	"alarm-corrupt":     is(answers(1, "corrupt cluster", put)),
	"database-full":     is(answers(1, "database space exceeded", put)),
	"downgrade-enabled": is(answers(1, "downgrade=true", status)),

	"member-removed":      is(answers(2, "^2 members", members), logs(`permanently removed`)),
	"learner-left":        is(answers(2, "demo-etcd-1 learner=true", members)),
	"voter-never-started": ofThree(answers(1, "^4 members.*;  learner=false", members)),
	"second-cluster":      is(answers(-1, "^1 members; demo-etcd-2", members), hasMembers(1)),

	"replace-killed":  is(answers(2, "^2 members", members), prints(`(interrupted|unknown) +replace-member`, "runs")),
	"replace-aborted": is(answers(2, "^2 members", members), prints(`aborted +replace-member`, "runs")),
	"move-killed":     is(answers(2, "^4 members", members), prints(`(interrupted|unknown) +move-cluster`, "runs")),
	"move-aborted":    is(answers(2, "^3 members.*demo-etcd-4", members), prints(`aborted +move-cluster`, "runs")),
	"restart-killed":  is(prints(`(interrupted|unknown) +rolling-restart`, "runs")),
	"tls-killed":      is(prints(`(interrupted|unknown) +enable-tls`, "runs")),
	"tls-aborted":     is(prints(`aborted +enable-tls`, "runs")),
}

func value(ctx context.Context, c *clientv3.Client) (any, error) {
	r, err := c.Get(ctx, "/wreck/0")
	if err != nil {
		return nil, err
	}
	return r.Kvs, nil
}

// sameID says that the first member has started with the ID of the second. The second is not asked: the
// first may take its messages, and then it accepts no login.
func sameID(ctx context.Context, b *box) error {
	start := regexp.MustCompile(`newRaft [0-9a-f]+ `).FindString(b.journal(ctx, "demo-etcd-2"))
	if start == "" {
		return errors.New("the second member has not logged its ID")
	}
	return logs(start)(ctx, b)
}

func (b *box) dataFiles(pattern string) []string {
	s := b.open()
	files, err := filepath.Glob(filepath.Join(s.HostRoot(first), s.DataDir(), "member", pattern))
	if err != nil {
		b.Fatal(err)
	}
	return files
}

// hasFiles looks at the sizes of files below the folder member: "20 bytes" for each.
func hasFiles(files, pattern string) fact {
	return matches(pattern, func(_ context.Context, b *box) (sizes string, err error) {
		for _, file := range b.dataFiles(files) {
			info, err := os.Stat(file)
			if err != nil {
				return "", err
			}
			sizes += fmt.Sprint(info.Size(), " bytes")
		}
		return sizes, nil
	})
}

func logLacks(key string) fact {
	return func(_ context.Context, b *box) error {
		f, err := os.Open(b.dataFiles("wal/*.wal")[0])
		if err != nil {
			return err
		}
		defer f.Close()
		log, err := io.ReadAll(io.LimitReader(f, 1<<20))
		if bytes.Contains(log, []byte(key)) || !bytes.Contains(log, []byte("/wreck/0")) {
			return fmt.Errorf("the log is not one from between /wreck/0 and %s", key)
		}
		return err
	}
}

// settingsHave looks at the file with the settings, in either layout.
func settingsHave(pattern string) fact {
	return func(ctx context.Context, b *box) error {
		if inFile("hosts/"+first+"/etc/default/etcd", pattern)(ctx, b) == nil {
			return nil
		}
		return inFile("hosts/"+first+"/etc/systemd/system/"+sandbox.Unit+".d/"+sandbox.DropIn, pattern)(ctx, b)
	}
}

// handshake looks at the error of a client that connects to the port for clients, or to that for peers.
func handshake(port, pattern string) fact {
	return matches(pattern, func(ctx context.Context, b *box) (string, error) {
		s := b.open()
		address := s.Hosts()[0].ClientURL()
		if port == "peer" {
			address = s.Hosts()[0].PeerURL()
		}
		config, err := programtest.ClientConfig(s, nil)
		if err != nil {
			return "", err
		}
		c, err := (&tls.Dialer{Config: config.TLS}).DialContext(ctx, "tcp", strings.TrimPrefix(address, "https://"))
		if err != nil {
			return err.Error(), nil
		}
		return "connected", c.Close()
	})
}
