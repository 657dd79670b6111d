package schedulecmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// certificateTrialTime limits the request with which a new certificate is tried.
const certificateTrialTime = 20 * time.Second

// issueCertificate gives the service a client certificate of its own, so that it needs no SSH key. It returns nil if this
// machine cannot sign, or if the members do not accept the certificate.
func issueCertificate(ctx context.Context, ui *console.Console, op *operation.Binding, t *schedule.Target) pki.Chain {
	source := op.Program.Cluster.Certificates
	if source == nil || source.CAKeyFile == "" {
		return nil
	}
	// etcd takes the common name for the name of a user. No user has this one, so the certificate grants no role.
	chain, key, err := etcd.IssueClient(*source, "etcdplay-timer-"+strings.ToLower(rand.Text()))
	if err == nil {
		text := string(chain.Encode()) + string(signing.EncodeKey(key))
		if err = tryCertificate(ctx, op, source.CAFile, text); err == nil {
			t.Issued, t.IssuerFile = text, source.CAFile
			ui.Notice("schedule", "", "The service gets a new client certificate of its own, which is valid until "+pki.FormatDay(chain.Until())+".")
			return chain
		}
	}
	ui.Notice("schedule", "", "The service gets no client certificate of its own, and has to log in to the members. "+exit.Sentence(err))
	return nil
}

// tryCertificate reads a key with the certificate. That fails if the members allow only certain names, or if
// authentication is on and the inventory has no password.
func tryCertificate(ctx context.Context, op *operation.Binding, caFile, text string) (err error) {
	dir, err := os.MkdirTemp("", "etcdplay-") // which only this user can enter
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "client.pem")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}
	program, env := *op.Program, op.Env()
	program.Cluster.TLS = engine.TLS{CAFile: caFile, CertFile: file, KeyFile: file, ServerName: program.Cluster.TLS.ServerName}
	env.Kept = &engine.Kept{} // the connections of the plan have the hosts' certificate
	defer env.Kept.Close()
	ctx, cancel := context.WithTimeout(ctx, certificateTrialTime)
	defer cancel()
	session, err := etcd.OpenSession(ctx, runs.ReadOnlyLook(&program, env))
	if err == nil {
		err = session.Send(ctx, certificateTrialTime, func(ctx context.Context, cc *grpc.ClientConn) error {
			_, err := etcdserverpb.NewKVClient(cc).Range(ctx, &etcdserverpb.RangeRequest{Key: []byte("health"), CountOnly: true})
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("the members do not accept a new certificate from %s: %w", caFile, err)
	}
	return nil
}
