package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	commonpb "go.temporal.io/api/common/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/contrib/envconfig"
	"go.temporal.io/sdk/converter"
	sdklog "go.temporal.io/sdk/log"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// server is a connection to Temporal.
type server struct {
	client.Client
	fleet.Temporal // the settings, with defaults filled in
}

// connect connects to Temporal, with TLS and credentials from the SDK's configuration. identity may be "".
func connect(ctx context.Context, t fleet.Temporal, identity string, log *slog.Logger) (*server, error) {
	o, err := envconfig.LoadDefaultClientOptions()
	if err != nil {
		return nil, inputErrorf("the configuration of Temporal, in temporal.toml or in the variables TEMPORAL_*: %w", err)
	}
	if t.Address == fleet.FromEnvironment {
		t.Address = o.HostPort
	}
	if t.Address == "" || strings.HasPrefix(t.Address, "http://") || strings.HasPrefix(t.Address, "https://") {
		return nil, inputErrorf("the address of Temporal is %q; write HOST:PORT after --temporal, or in TEMPORAL_ADDRESS for --temporal env. TEMPORAL_TLS=true turns on TLS", t.Address)
	}
	if !strings.Contains(t.Address, ":") {
		t.Address = net.JoinHostPort(t.Address, "7233")
	}
	t.Namespace = cmp.Or(t.Namespace, o.Namespace, client.DefaultNamespace)
	o.HostPort, o.Namespace, o.Identity = t.Address, t.Namespace, identity
	o.Logger, o.DataConverter = sdklog.NewStructuredLogger(log), newConverter()
	// Reconnect quickly, because runs wait while the server is unavailable.
	o.ConnectionOptions.DialOptions = append(o.ConnectionOptions.DialOptions, grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: time.Second}, MinConnectTimeout: 5 * time.Second,
	}))
	s := &server{Temporal: t}
	s.Client, err = client.DialContext(ctx, o)
	if err != nil {
		return nil, s.explainError(engine.Tag(err, conn.ErrUnreachable))
	}
	if _, err := s.WorkflowService().DescribeNamespace(ctx, &workflowservice.DescribeNamespaceRequest{Namespace: t.Namespace}); err != nil {
		s.Close()
		return nil, s.explainError(err)
	}
	return s, nil
}

// explainError adds the server and the remedy to an error of the SDK.
func (s *server) explainError(err error) error {
	switch {
	case isError[*serviceerror.NamespaceNotFound](err):
		return inputErrorf("the Temporal server at %s has no namespace %s; name another one with --namespace", s.Address, s.Namespace)
	case isError[*serviceerror.PermissionDenied](err):
		return engine.Tag(fmt.Errorf("the Temporal server at %s refuses access to namespace %s (%w); check TEMPORAL_API_KEY or the client certificate", s.Address, s.Namespace, err), conn.ErrRefused)
	case isUnavailable(err), errors.Is(err, conn.ErrUnreachable):
		return engine.Tag(fmt.Errorf("cannot reach the Temporal server at %s (%w); check the address, and the variables TEMPORAL_TLS*", s.Address, err), conn.ErrUnreachable)
	}
	return err
}

func isError[T error](err error) bool {
	_, is := errors.AsType[T](err)
	return is
}

// isUnavailable reports whether the server could not answer.
func isUnavailable(err error) bool {
	return isError[*serviceerror.Unavailable](err) || isError[*serviceerror.DeadlineExceeded](err) ||
		isError[*serviceerror.ResourceExhausted](err) || errors.Is(err, context.DeadlineExceeded)
}

// maxPayload is what Temporal accepts by default, 2 MiB, less some room for what is added later.
const maxPayload = 3 << 19

func newConverter() converter.DataConverter {
	return converter.NewCodecDataConverter(converter.GetDefaultDataConverter(), largeCodec{converter.NewZlibCodec(converter.ZlibCodecOptions{})})
}

// largeCodec compresses only large JSON, so that Temporal's web interface can show the rest.
type largeCodec struct{ converter.PayloadCodec }

func (c largeCodec) Encode(payloads []*commonpb.Payload) ([]*commonpb.Payload, error) {
	for _, p := range payloads {
		if len(p.Data) > 32<<10 && string(p.Metadata[converter.MetadataEncoding]) == converter.MetadataEncodingJSON {
			return c.PayloadCodec.Encode(payloads)
		}
	}
	return payloads, nil
}
